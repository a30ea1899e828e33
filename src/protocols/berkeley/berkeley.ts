import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'what time?' }
  | { readonly type: 'time'; readonly ms: number }
  | { readonly type: 'adjust'; readonly byMs: number };

/** A clock knows how far ahead its machine's is, and by how much it was adjusted. */
export class Clock extends Process<Message, 'poll' | 'enough'> {
  /** @internal */
  adjustedMs = 0;
  /** @internal */
  readonly aheadMs: number;

  constructor(aheadMs: number) {
    super();
    this.aheadMs = aheadMs;
  }

  /** Is zero for a clock that is right. */
  get errorMs(): number {
    return this.aheadMs + this.adjustedMs;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'what time?') this.send(from, { type: 'time', ms: this.now() + this.errorMs });
    if (message.type === 'adjust') this.adjustedMs += message.byMs;
  }
}

const POLL_EVERY_MS = 1_000;
const ANSWER_MS_MAX = 100;
/** A clock that is further off than this is broken, and does not count. */
export const OUTLIER_MS = 500;

/**
 * "The Accuracy of the Clock Synchronization Achieved by TEMPO in Berkeley UNIX 4.3BSD" (Gusella and Zatti, 1989): no clock is
 * right, so one node asks all, takes the average, and tells each by how much it is off. An answer is as old as half of
 * the time that it took.
 */
export class Leader extends Clock {
  /** @internal */
  askedMs = 0;
  /** @internal */
  differences: Map<Address, number> = new Map();
  /** @internal */
  readonly others: readonly Address[];

  constructor(aheadMs: number, others: readonly Address[]) {
    super(aheadMs);
    this.others = others;
  }

  override onStart(): void {
    this.poll();
  }

  override onTimer(timer: 'poll' | 'enough'): void {
    if (timer === 'poll') this.poll();
    else this.adjustAll();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'time') return super.onMessage(from, message);
    const sentMs = (this.askedMs + this.now()) / 2;
    this.differences.set(from, message.ms - (sentMs + this.errorMs));
  }

  protected counts(differenceMs: number): boolean {
    return Math.abs(differenceMs) <= OUTLIER_MS;
  }

  private poll(): void {
    this.askedMs = this.now();
    this.differences = new Map([[this.self, 0]]);
    for (const each of this.others) this.send(each, { type: 'what time?' });
    this.setTimer('enough', ANSWER_MS_MAX);
  }

  private adjustAll(): void {
    const counted = [...this.differences.values()].filter((difference) => this.counts(difference));
    const average = counted.reduce((sum, difference) => sum + difference, 0) / counted.length;
    for (const [clock, difference] of this.differences) {
      this.send(clock, { type: 'adjust', byMs: average - difference });
    }
    this.setTimer('poll', POLL_EVERY_MS);
  }
}
