/**
 * ABCAST, Skeen's algorithm, from "Reliable Communication in the Presence of Failures" (Birman and Joseph, 1987).
 *   1. The sender sends its message to all members.
 *   2. Each member queues it as undeliverable, and proposes a timestamp (the paper's priority) above all it has seen.
 *   3. The sender takes the highest proposal as the final timestamp, and sends it to all members.
 *   4. A member delivers from the head of its queue while the head's timestamp is final.
 * An undeliverable message blocks those behind it, because its final timestamp may still be lower than theirs.
 * Members log proposals and final timestamps, and retransmit until they have an answer, so a crash only delays delivery.
 */
import type { Address } from '../../kernel/address.ts';
import { isSame, Member, type Post } from '../group.ts';

type Message =
  | { readonly type: 'post'; readonly post: Post }
  | { readonly type: 'proposed'; readonly post: Post; readonly time: number }
  | { readonly type: 'agreed'; readonly post: Post; readonly time: number };

/** A message with its proposed or final timestamp. This is also the log record. */
interface Stamped {
  readonly post: Post;
  readonly time: number;
  readonly isAgreed: boolean;
}

const RETRY_MS = 100;

export class TimedMember extends Member<Message, 'retry', Stamped> {
  /** The highest timestamp proposed or learned. */
  clock = 0;
  /** Undelivered messages in timestamp order. */
  held: Stamped[] = [];
  /** The final timestamps known here, kept to answer retransmissions. */
  agreed: Stamped[] = [];
  /** The proposals for this member's own messages that have no final timestamp yet, by message number. */
  proposals: Map<number, Map<Address, number>> = new Map();

  override onRecord(record: Stamped): void {
    this.apply(record);
  }

  override onStart(): void {
    this.retransmit();
    this.writeNext();
  }

  override onTimer(timer: 'retry' | 'write'): void {
    if (timer === 'write') this.writeNext();
    else this.retransmit();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'post') this.onPost(message.post);
    if (message.type === 'proposed') this.onProposed(from, message.post, message.time);
    if (message.type === 'agreed') this.onAgreed(message.post, message.time);
  }

  protected multicast(post: Post): void {
    this.sendProposal(this.propose(post));
    this.sendAll({ type: 'post', post });
  }

  /** Returns the index in `held` of the message to deliver now, or -1. */
  protected nextDeliverable(): number {
    return this.held[0]?.isAgreed ? 0 : -1;
  }

  private onPost(post: Post): void {
    if (find(this.agreed, post) !== undefined) return;
    this.sendProposal(find(this.held, post) ?? this.propose(post));
  }

  private onProposed(from: Address, post: Post, time: number): void {
    const final = find(this.agreed, post);
    if (final === undefined) this.collect(from, post, time);
    else this.send(from, { type: 'agreed', post, time: final.time });
  }

  private onAgreed(post: Post, time: number): void {
    if (find(this.agreed, post) === undefined) this.log({ post, time, isAgreed: true });
  }

  private propose(post: Post): Stamped {
    const proposal = { post, time: this.clock + 1, isAgreed: false };
    this.log(proposal);
    return proposal;
  }

  private sendProposal({ post, time }: Stamped): void {
    this.setTimer('retry', RETRY_MS);
    if (post.from === this.self) this.collect(this.self, post, time);
    else this.send(post.from, { type: 'proposed', post, time });
  }

  private collect(from: Address, post: Post, time: number): void {
    const proposals = this.proposals.get(post.number) ?? new Map<Address, number>();
    this.proposals.set(post.number, proposals.set(from, time));
    if (proposals.size <= this.others.length) return;
    this.proposals.delete(post.number);
    const final = Math.max(...proposals.values());
    this.log({ post, time: final, isAgreed: true });
    this.sendAll({ type: 'agreed', post, time: final });
  }

  /** Repeats this member's part for every message that still lacks a final timestamp. */
  private retransmit(): void {
    for (const pending of this.held.filter(({ isAgreed }) => !isAgreed)) {
      this.sendProposal(pending);
      if (pending.post.from === this.self) this.sendAll({ type: 'post', post: pending.post });
    }
  }

  private log(record: Stamped): void {
    this.persist(record);
    this.apply(record);
  }

  private apply(record: Stamped): void {
    const { post, time, isAgreed } = record;
    this.clock = Math.max(this.clock, time);
    if (post.from === this.self) this.written = Math.max(this.written, post.number);
    if (isAgreed) this.agreed.push(record);
    this.held = [...this.held.filter((other) => !isSame(other.post, post)), record].sort(byTime);
    for (let index = this.nextDeliverable(); index !== -1; index = this.nextDeliverable()) {
      this.shown.push(...this.held.splice(index, 1).map((message) => message.post));
    }
  }
}

function find(messages: readonly Stamped[], post: Post): Stamped | undefined {
  return messages.find((message) => isSame(message.post, post));
}

/** Orders by timestamp, and breaks ties by sender and then by the sender's message number. */
function byTime(a: Stamped, b: Stamped): number {
  const bySender = Number(a.post.from > b.post.from) - Number(a.post.from < b.post.from);
  return a.time - b.time || bySender || a.post.number - b.post.number;
}
