/**
 * Hybrid logical clocks, from "Logical Physical Clocks" (Kulkarni, Demirbas, Madappa, Avva and Leone, 2014).
 * A timestamp is a pair (l, c). On every event, a node takes the later of its own timestamp and that of the received
 * message, if any. If its physical clock is ahead of that l, the new timestamp is (physical time, 0). Otherwise it
 * increments c. Timestamps respect happened-before, and l differs from physical time by at most the clock skew.
 * A timestamp is durable before it is sent, so a restarted node never issues it again.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

export interface Hybrid {
  /** The paper's l: the highest physical time that the node has heard of. */
  readonly ms: number;
  /** The paper's c, which orders events with the same l. */
  readonly count: number;
}

interface Stamped {
  readonly type: 'stamped';
  readonly time: Hybrid;
}

interface Saved {
  readonly time: Hybrid;
  readonly physicalMs: number;
  readonly events: number;
}

export function isLater(a: Hybrid, b: Hybrid): boolean {
  return a.ms > b.ms || (a.ms === b.ms && a.count > b.count);
}

export class Clock extends Process<Stamped, 'tick', Saved> {
  /** @internal */
  time: Hybrid = { ms: 0, count: 0 };
  /** Highest reading of the physical clock at any event. Only the specification reads it. @internal */
  physicalMs = 0;
  /** Messages received since the last boot. Only the specification reads it. @internal */
  receipts: { readonly from: Address; readonly sent: Hybrid; readonly received: Hybrid }[] = [];
  /** Number of send events still to come. @internal */
  events: number;
  /** @internal */
  readonly others: readonly Address[];
  /** Offset of this node's physical clock. @internal */
  readonly aheadMs: number;

  constructor(others: readonly Address[], events: number, aheadMs: number) {
    super();
    this.others = others;
    this.events = events;
    this.aheadMs = aheadMs;
  }

  override onRecord({ time, physicalMs, events }: Saved): void {
    this.time = time;
    this.physicalMs = physicalMs;
    this.events = events;
  }

  override onStart(): void {
    this.scheduleEvent();
  }

  override onTimer(): void {
    this.events -= 1;
    this.advance(this.time);
    this.persist({ time: this.time, physicalMs: this.physicalMs, events: this.events });
    this.send(this.choose(this.others), { type: 'stamped', time: this.time });
    this.scheduleEvent();
  }

  override onMessage(from: Address, { time: sent }: Stamped): void {
    this.advance(isLater(sent, this.time) ? sent : this.time);
    this.receipts.push({ from, sent, received: this.time });
  }

  private advance(latest: Hybrid): void {
    const physicalMs = Math.floor(this.now()) + this.aheadMs;
    this.physicalMs = Math.max(this.physicalMs, physicalMs);
    this.time = this.next(physicalMs, latest);
  }

  protected next(physicalMs: number, { ms, count }: Hybrid): Hybrid {
    return physicalMs > ms ? { ms: physicalMs, count: 0 } : { ms, count: count + 1 };
  }

  private scheduleEvent(): void {
    if (this.events > 0) this.setTimer('tick', 10);
  }
}
