import { type Address, Process } from '../../kernel/index.ts';

/** A hybrid time is the greatest physical time that was heard of, and a count of the events at that time. */
export interface Hybrid {
  readonly ms: number;
  readonly count: number;
}

interface Stamped {
  readonly type: 'stamped';
  readonly time: Hybrid;
}

export function isLater(a: Hybrid, b: Hybrid): boolean {
  return a.ms > b.ms || (a.ms === b.ms && a.count > b.count);
}

/**
 * "Logical Physical Clocks" (Kulkarni, Demirbas, Madappa, Avva and Leone, 2014): causes come before their effects, as with
 * Lamport's clocks, and yet the time is close to that of a wall clock: it is never ahead of the fastest clock of all.
 */
export class Clock extends Process<Stamped, 'tick'> {
  /** @internal */
  time: Hybrid = { ms: 0, count: 0 };
  /** @internal */
  receipts: { readonly sent: Hybrid; readonly received: Hybrid }[] = [];
  /** @internal */
  events: number;
  /** @internal */
  readonly others: readonly Address[];
  /** Its hardware clock is so far ahead of the others'. @internal */
  readonly aheadMs: number;

  constructor(others: readonly Address[], events: number, aheadMs: number) {
    super();
    this.others = others;
    this.events = events;
    this.aheadMs = aheadMs;
  }

  override onStart(): void {
    this.setTimer('tick', 10);
  }

  override onTimer(): void {
    this.events -= 1;
    this.time = this.next(this.time);
    this.send(this.choose(this.others), { type: 'stamped', time: this.time });
    if (this.events > 0) this.setTimer('tick', 10);
  }

  override onMessage(_from: Address, { time: sent }: Stamped): void {
    this.time = this.next(isLater(sent, this.time) ? sent : this.time);
    this.receipts.push({ sent, received: this.time });
  }

  protected wallMs(): number {
    return Math.floor(this.now()) + this.aheadMs;
  }

  protected next({ ms, count }: Hybrid): Hybrid {
    const wallMs = this.wallMs();
    return wallMs > ms ? { ms: wallMs, count: 0 } : { ms, count: count + 1 };
  }
}
