/**
 * FIFO broadcast on top of reliable broadcast, from "Fault-Tolerant Broadcasts and Related Problems" (Hadzilacos and
 * Toueg, 1993). A member holds a message back until it has delivered all earlier messages of the same sender.
 * If a crashed sender leaves a gap, every correct member stops at that same gap.
 */
import type { Address } from '../../kernel/address.ts';
import type { Post } from '../group.ts';
import { DiffusingMember } from '../reliable-multicast/reliable-multicast.ts';

export class FifoMember extends DiffusingMember<Post> {
  /** Number of messages delivered from each sender. */
  counts: Map<Address, number> = new Map();
  /** Messages received but not yet delivered: the paper's `msgBag`. */
  holdBack: Post[] = [];

  protected multicast(post: Post): void {
    this.broadcast(post);
  }

  protected deliver(post: Post): void {
    this.holdBack.push(post);
    for (let next = this.takeNext(); next !== undefined; next = this.takeNext()) {
      this.shown.push(next);
      this.counts.set(next.from, next.number);
    }
  }

  protected isNext({ from, number }: Post): boolean {
    return number === (this.counts.get(from) ?? 0) + 1;
  }

  private takeNext(): Post | undefined {
    const index = this.holdBack.findIndex((post) => this.isNext(post));
    if (index === -1) return undefined;
    return this.holdBack.splice(index, 1)[0];
  }
}
