import type { Address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { type Message, Server } from './raft.ts';

/**
 * The server for the model checker. It behaves as if every rejection of an earlier term were lost, so that the checker
 * can discard the messages of earlier terms. It sends one entry at a time, so that short logs are replicated in parts.
 */
export class BoundedServer extends Server {
  constructor(others: readonly Address[]) {
    super(others, 1);
  }

  protected override rejectStale(): void {}
}

/** Whether the receiver has left the message's term, or the message is a reply that can no longer matter. */
export function isObsolete(message: Message, receiver: AnyProcess): boolean {
  if (!(receiver instanceof BoundedServer && 'term' in message)) return false;
  if (message.term !== receiver.currentTerm) return message.term < receiver.currentTerm;
  if (message.type === 'vote') return !message.voteGranted || receiver.role !== 'candidate';
  return message.type === 'appended' && receiver.role !== 'leader';
}
