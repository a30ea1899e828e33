import type { Address } from '../../kernel/index.ts';
import { Contender } from '../contender.ts';

type Message = { readonly type: 'request'; readonly time: number } | { readonly type: 'reply' };

/**
 * "An Optimal Algorithm for Mutual Exclusion in Computer Networks" (Ricart and Agrawala, 1981): whoever wants to enter asks
 * all others, and enters when all have replied. One that asked earlier itself replies when it has left.
 */
export class Member extends Contender<Message> {
  /** It knows of no later time (Lamport, 1978). @internal */
  clock = 0;
  /** Its own request has this time; null while it does not want to enter. @internal */
  requested: number | null = null;
  /** @internal */
  awaited: Set<Address> = new Set();
  /** @internal */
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
      if (this.goesFirst(from, message.time)) this.deferred.push(from);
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
    for (const each of this.others) this.send(each, { type: 'request', time: this.clock });
  }

  protected leave(): void {
    this.requested = null;
    for (const each of this.deferred) this.send(each, { type: 'reply' });
    this.deferred = [];
  }

  /** The earlier of two requests goes first, or that of the lower name if they are of one time. */
  protected goesFirst(other: Address, time: number): boolean {
    if (this.requested === null) return false;
    return this.requested < time || (this.requested === time && this.self < other);
  }
}
