/**
 * "An Optimal Algorithm for Mutual Exclusion in Computer Networks" (Ricart and Agrawala, 1981).
 *   1. A node picks a sequence number above any that it has seen, and sends `request` to all others.
 *   2. A receiver replies at once, unless its own request has priority. It then defers the reply until it has left.
 *   3. The node enters the critical section when all others have replied.
 * Messages may be reordered. Every node must reply, so one crash or lost message blocks the others.
 */
import type { Address } from '../../kernel/address.ts';
import { Contender, precedes } from '../contender.ts';

type Message = { readonly type: 'request'; readonly time: number } | { readonly type: 'reply' };

export class Member extends Contender<Message> {
  /** Highest sequence number sent or received. @internal */
  clock = 0;
  /** Sequence number of this node's request, or null if it is not requesting. @internal */
  requested: number | null = null;
  /** Nodes whose reply is outstanding. @internal */
  awaited: Set<Address> = new Set();
  /** Nodes to reply to after leaving the critical section. @internal */
  deferred: Address[] = [];
  /** @internal */
  readonly others: readonly Address[];

  constructor(turns: number, others: readonly Address[]) {
    super(turns);
    this.others = others;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'request') {
      this.clock = Math.max(this.clock, message.time);
      if (this.hasPriority(from, message.time)) this.deferred.push(from);
      else this.send(from, { type: 'reply' });
    } else {
      this.awaited.delete(from);
      if (this.awaited.size === 0) this.enter();
    }
  }

  protected ask(): void {
    this.clock += 1;
    this.requested = this.clock;
    this.awaited = new Set(this.others);
    for (const other of this.others) this.send(other, { type: 'request', time: this.clock });
  }

  protected leave(): void {
    this.requested = null;
    for (const other of this.deferred) this.send(other, { type: 'reply' });
    this.deferred = [];
  }

  protected hasPriority(from: Address, time: number): boolean {
    return this.requested !== null && precedes({ from: this.self, time: this.requested }, { from, time });
  }
}
