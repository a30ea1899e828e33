import { type Address, Process } from '../../kernel/index.ts';

/** A client has seen a transaction with this time, and now begins another one here. */
interface Begin {
  readonly type: 'begin';
  readonly seen: number;
}

/** Every clock is known to be off by no more than this. */
export const UNCERTAINTY_MS = 7;

/**
 * "Spanner: Google's Globally-Distributed Database" (Corbett and others, 2012): a transaction takes the latest time that it may
 * be now, and is not told to be done before it must be later than that everywhere. So whatever begins after it has a
 * greater time, also where a clock is slow, and nobody has to ask anybody.
 */
export class Site extends Process<Begin, 'it is past'> {
  /** @internal */
  seen = 0;
  /** @internal */
  time: number | null = null;
  /** @internal */
  isDone = false;
  /** @internal */
  readonly aheadMs: number;
  /** The client goes there next. @internal */
  readonly next: Address | null;

  constructor(aheadMs: number, next: Address | null) {
    super();
    this.aheadMs = aheadMs;
    this.next = next;
  }

  override onMessage(_from: Address, { seen }: Begin): void {
    this.seen = seen;
    this.time = this.clockMs() + UNCERTAINTY_MS;
    this.wait();
  }

  override onTimer(): void {
    this.isDone = true;
    if (this.next !== null && this.time !== null) this.send(this.next, { type: 'begin', seen: this.time });
  }

  protected wait(): void {
    this.setTimer('it is past', 2 * UNCERTAINTY_MS + 1);
  }

  private clockMs(): number {
    return this.now() + this.aheadMs;
  }
}
