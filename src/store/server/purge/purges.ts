import { address, type NodeId } from '../../../kernel/address.ts';
import type { Message } from '../../../kernel/process.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import { endsWithin } from './cleaning.ts';
import { type CoordinatorParts, PurgeCoordinator } from './coordinator.ts';
import { isPurgeMessage, PURGE, type PurgeMessage, type Step, type StepState } from './messages.ts';
import { type ParticipantParts, PurgeParticipant } from './participant.ts';

const REPLY_TIMEOUT_MS = 1_000;

type Parts = ParticipantParts & Omit<CoordinatorParts, 'ask'>;

/** Connects the purges that a member coordinates with the participants on all members. */
export class Purges {
  readonly #parts: Parts;
  readonly #participant: PurgeParticipant;
  /** Reply callbacks, by request id. */
  readonly #onReply = new Map<string, (state: StepState) => void>();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#participant = new PurgeParticipant(parts);
  }

  run(target: PurgeTarget): Promise<PurgeOutcome> {
    return new PurgeCoordinator({ ...this.#parts, ask: (member, step) => this.#ask(member, step) }).run(target);
  }

  onMessage(from: NodeId, message: Message): void {
    if (!isPurgeMessage(message)) return;
    const { requestId } = message;
    if (message.type === 'purgeReply') this.#onReply.get(requestId)?.(message.state);
    else this.#send(from, { type: 'purgeReply', requestId, state: this.#participant.poll(message.step) });
  }

  async #ask(member: NodeId, step: Step): Promise<StepState | null> {
    const { node, environment } = this.#parts;
    if (member === node.node) return this.#participant.poll(step);
    const requestId = environment.randomBytes(8).toString('hex');
    const reply = Promise.withResolvers<StepState>();
    this.#onReply.set(requestId, reply.resolve);
    this.#send(member, { type: 'purgeRequest', requestId, step });
    const hasReplied = await endsWithin(reply.promise, REPLY_TIMEOUT_MS, environment);
    this.#onReply.delete(requestId);
    return hasReplied ? reply.promise : null;
  }

  #send(member: NodeId, message: PurgeMessage): void {
    const { node, lifecycle } = this.#parts;
    if (!lifecycle.isClosing && lifecycle.failure === null) node.sendAsGuest?.(PURGE, address(member, PURGE), message);
  }
}
