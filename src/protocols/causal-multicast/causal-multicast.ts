/**
 * CBCAST, from "Lightweight Causal and Atomic Group Multicast" (Birman, Schiper and Stephenson, 1991). Each message
 * carries its sender's vector time VT(m). A member p delays a message from i until
 *   VT(m)[i] = VT(p)[i] + 1, and VT(m)[k] <= VT(p)[k] for every other k.
 * Members relay every message, so a crashed sender cannot leave a dependency that only some correct members have.
 */
import type { Address } from '../../kernel/address.ts';
import type { Post } from '../group.ts';
import { DiffusingMember } from '../reliable-multicast/reliable-multicast.ts';

interface Stamped extends Post {
  /** The sender's vector time just before it multicast this message. */
  readonly after: ReadonlyMap<Address, number>;
}

export class CausalMember extends DiffusingMember<Stamped> {
  /** Vector time: the number of messages delivered from each sender. */
  clock: Map<Address, number> = new Map();
  /** Messages received but not yet delivered: the paper's delay queue. */
  holdBack: Stamped[] = [];

  protected multicast(post: Post): void {
    this.broadcast({ ...post, after: new Map(this.clock) });
  }

  protected deliver(post: Stamped): void {
    this.holdBack.push(post);
    for (let next = this.takeNext(); next !== undefined; next = this.takeNext()) {
      this.shown.push({ from: next.from, number: next.number });
      this.clock.set(next.from, next.number);
    }
  }

  /** `after` includes the sender's own previous message, so one comparison covers both conditions. */
  protected isReady({ after }: Stamped): boolean {
    return [...after].every(([sender, count]) => count <= this.count(sender));
  }

  protected count(sender: Address): number {
    return this.clock.get(sender) ?? 0;
  }

  private takeNext(): Stamped | undefined {
    const index = this.holdBack.findIndex((post) => this.isReady(post));
    if (index === -1) return undefined;
    return this.holdBack.splice(index, 1)[0];
  }
}
