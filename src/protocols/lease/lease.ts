import { type Address, Process } from '../../kernel/index.ts';

interface Message {
  readonly type: 'acquire' | 'granted';
  /** The holder's clock showed this time when it asked. */
  readonly askedMs: number;
}

export const LEASE_MS = 1_000;
/** No clock gains or loses more than this part of the time. */
export const DRIFT_MAX = 0.1;

/**
 * "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency" (Gray and Cheriton, 1989): a lock that
 * ends by itself. Nobody has to hear that it has ended, as all clocks run about as fast; no two need to show the same time.
 */
export class Grantor extends Process<Message, 'expired'> {
  holder: Address | null = null;
  grantedMs = 0;
  readonly speed: number;

  /** Its clock runs so much faster than the time that `now` shows. */
  constructor(speed: number) {
    super();
    this.speed = speed;
  }

  override onMessage(from: Address, { askedMs }: Message): void {
    if (this.holder !== null) return;
    this.holder = from;
    this.grantedMs = this.now();
    this.setTimer('expired', LEASE_MS / this.speed);
    this.send(from, { type: 'granted', askedMs });
  }

  override onTimer(): void {
    this.holder = null;
  }
}

/** Counts its lease from when it asked. */
export class Holder extends Process<Message, 'ask'> {
  untilMs = 0;
  readonly grantor: Address;
  readonly speed: number;

  constructor(grantor: Address, speed: number) {
    super();
    this.grantor = grantor;
    this.speed = speed;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    this.send(this.grantor, { type: 'acquire', askedMs: this.now() });
    this.setTimer('ask', 2 * LEASE_MS, 4 * LEASE_MS);
  }

  override onMessage(_from: Address, { askedMs }: Message): void {
    this.untilMs = askedMs + this.usableMs() / this.speed;
  }

  /** On the slowest clock, it is over before the fastest has counted the whole lease. */
  protected usableMs(): number {
    return Math.floor((LEASE_MS * (1 - DRIFT_MAX)) / (1 + DRIFT_MAX));
  }
}
