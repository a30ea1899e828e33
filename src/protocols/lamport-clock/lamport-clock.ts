/**
 * Logical clocks, from "Time, Clocks, and the Ordering of Events in a Distributed System" (Lamport, 1978).
 * The Clock Condition: if event a happened before event b, then C(a) < C(b). Two rules ensure it:
 *   IR1. A process increments its clock between any two events.
 *   IR2. A message carries the sender's clock, and the receiver advances its own clock beyond that timestamp.
 * A timestamp is durable before it is sent, so a restarted process never issues it again.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';

interface Stamped {
  readonly type: 'stamped';
  readonly time: number;
}

/** The timestamps of a message's send and receive events. */
interface Receipt {
  readonly from: Address;
  readonly sent: number;
  readonly received: number;
}

interface Saved {
  readonly time: number;
  readonly events: number;
}

export class Clock extends Process<Stamped, 'tick', Saved> {
  /** @internal */
  time = 0;
  /** Messages received since the last boot. Only the specification reads it. @internal */
  receipts: Receipt[] = [];
  /** Number of local and send events still to come. @internal */
  events: number;
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[], events: number) {
    super();
    requireCount('events', events, 0);
    this.others = others;
    this.events = events;
  }

  override onRecord({ time, events }: Saved): void {
    this.time = time;
    this.events = events;
  }

  override onStart(): void {
    this.scheduleEvent();
  }

  override onTimer(): void {
    this.events -= 1;
    this.time += 1;
    this.persist({ time: this.time, events: this.events });
    const to = this.choose([...this.others, null]);
    if (to !== null) this.send(to, { type: 'stamped', time: this.time });
    this.scheduleEvent();
  }

  override onMessage(from: Address, { time }: Stamped): void {
    this.time = this.timeOfReceipt(time);
    this.receipts.push({ from, sent: time, received: this.time });
  }

  protected timeOfReceipt(sent: number): number {
    return Math.max(this.time, sent) + 1;
  }

  private scheduleEvent(): void {
    if (this.events > 0) this.setTimer('tick', 1, 10);
  }
}
