/**
 * Total order from a sequencer, the token site of "Reliable Broadcast Protocols" (Chang and Maxemchuk, 1984).
 *   1. A source sends its message to the sequencer, and retransmits it until it has delivered the message itself.
 *   2. The sequencer logs each new message under the next sequence number, and sends both to all members.
 *   3. Members deliver in sequence-number order, and ask the sequencer for whatever they are missing.
 * While the sequencer is down nothing is ordered. It recovers the sequence from its log.
 */
import { type Address, address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { isSame, Member, type Post } from '../group.ts';

type Message =
  | { readonly type: 'post'; readonly post: Post }
  | { readonly type: 'numbered'; readonly sequence: number; readonly post: Post }
  /** Requests all messages from this sequence number on. */
  | { readonly type: 'missing'; readonly sequence: number };

export const SEQUENCER: Address = address('sequencer');
const RETRY_MS = 100;

export class Sequencer extends Process<Message, never, Post> {
  /** The messages, indexed by sequence number. */
  log: Post[] = [];
  readonly members: readonly Address[];

  constructor(members: readonly Address[]) {
    super();
    this.members = members;
  }

  override onRecord(post: Post): void {
    this.log.push(post);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'post') this.append(message.post);
    if (message.type === 'missing') this.retransmit(from, message.sequence);
  }

  private append(post: Post): void {
    if (this.log.some((logged) => isSame(logged, post))) return;
    const sequence = this.log.length;
    this.log.push(post);
    this.persist(post);
    for (const member of this.members) this.send(member, { type: 'numbered', sequence, post });
  }

  private retransmit(to: Address, first: number): void {
    for (const [offset, post] of this.log.slice(first).entries()) {
      this.send(to, { type: 'numbered', sequence: first + offset, post });
    }
  }
}

export class OrderedMember extends Member<Message, 'retry', number> {
  /** Messages that arrived ahead of a gap, by sequence number. @internal */
  holdBack: Map<number, Post> = new Map();

  override onRecord(written: number): void {
    this.written = written;
  }

  override onStart(): void {
    this.writeNext();
    this.setTimer('retry', RETRY_MS);
  }

  override onTimer(timer: 'retry' | 'write'): void {
    if (timer === 'write') this.writeNext();
    else this.retry();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'numbered') this.onNumbered(message.sequence, message.post);
  }

  protected multicast(post: Post): void {
    this.persist(post.number);
    this.send(SEQUENCER, { type: 'post', post });
  }

  protected onNumbered(sequence: number, post: Post): void {
    if (sequence < this.shown.length) return;
    this.holdBack.set(sequence, post);
    for (let next = this.takeNext(); next !== undefined; next = this.takeNext()) this.shown.push(next);
  }

  private takeNext(): Post | undefined {
    const next = this.holdBack.get(this.shown.length);
    this.holdBack.delete(this.shown.length);
    return next;
  }

  /** Polls even when there is no gap, because the loss of the last message leaves none. */
  private retry(): void {
    for (let number = 1; number <= this.written; number += 1) {
      const post = { from: this.self, number };
      if (!this.shown.some((delivered) => isSame(delivered, post))) this.send(SEQUENCER, { type: 'post', post });
    }
    this.send(SEQUENCER, { type: 'missing', sequence: this.shown.length });
    this.setTimer('retry', RETRY_MS);
  }
}
