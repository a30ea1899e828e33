import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

export interface Message {
  readonly type: 'acquire' | 'granted';
  /** The time of the request, on the holder's clock. */
  readonly askedMs: number;
}

export const LEASE_MS = 1_000;
/** Maximum fraction by which a clock runs fast or slow. */
export const DRIFT_MAX = 0.1;

/**
 * Grants a lease (Gray and Cheriton, 1989): a lock that expires after a fixed term, so a crashed or unreachable holder
 * delays the others by at most that term. Clock drift must be bounded, but clocks need not be synchronized.
 *
 * Grants are not persisted. After a restart, the grantor waits for one term, until any earlier lease has expired.
 */
export class Grantor extends Process<Message, 'expired'> {
  holder: Address | null = null;
  grantedMs = 0;
  isRecovering = false;
  readonly speed: number;
  readonly hasRestarted: boolean;

  /** @param speed  the rate of this process's clock, relative to `now()` */
  constructor(speed: number, hasRestarted = false) {
    super();
    this.speed = speed;
    this.hasRestarted = hasRestarted;
  }

  override onStart(): void {
    if (this.hasRestarted) this.recover();
  }

  protected recover(): void {
    this.isRecovering = true;
    this.setTimer('expired', LEASE_MS / this.speed);
  }

  override onMessage(from: Address, { askedMs }: Message): void {
    if (this.holder !== null || this.isRecovering) return;
    this.holder = from;
    this.grantedMs = this.now();
    this.setTimer('expired', LEASE_MS / this.speed);
    this.send(from, { type: 'granted', askedMs });
  }

  override onTimer(): void {
    this.holder = null;
    this.isRecovering = false;
  }
}

/** Measures the term from the time of its request, which is never later than the grant. */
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

  /** The part of the term that ends on the slowest clock before the whole term ends on the fastest clock. */
  protected usableMs(): number {
    return Math.floor((LEASE_MS * (1 - DRIFT_MAX)) / (1 + DRIFT_MAX));
  }
}
