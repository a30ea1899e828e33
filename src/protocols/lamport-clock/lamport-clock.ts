import { type Address, Process } from '../../kernel/index.ts';

interface Stamped {
  readonly type: 'stamped';
  readonly time: number;
}

/** Says when a message was received, by the sender's clock and by the receiver's own. */
interface Receipt {
  readonly sent: number;
  readonly received: number;
}

/**
 * "Time, Clocks, and the Ordering of Events in a Distributed System" (Lamport, 1978): a counter that goes on with every event,
 * and with each message beyond that of its sender. So what causes something has a smaller time.
 */
export class Clock extends Process<Stamped, 'tick'> {
  /** @internal */
  time = 0;
  /** @internal */
  receipts: Receipt[] = [];
  /** @internal */
  events: number;
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[], events: number) {
    super();
    this.others = others;
    this.events = events;
  }

  override onStart(): void {
    this.setTimer('tick', 1, 10);
  }

  override onTimer(): void {
    this.events -= 1;
    this.time += 1;
    if (this.choose([true, false])) this.send(this.choose(this.others), { type: 'stamped', time: this.time });
    if (this.events > 0) this.setTimer('tick', 1, 10);
  }

  override onMessage(_from: Address, { time }: Stamped): void {
    this.time = this.after(time);
    this.receipts.push({ sent: time, received: this.time });
  }

  protected after(sent: number): number {
    return Math.max(this.time, sent) + 1;
  }
}
