import type { Address } from '../../kernel/address.ts';
import { BEAT_MS, Detector } from '../detector.ts';

const INITIAL_TIMEOUT_MS = 3 * BEAT_MS;

/**
 * Chandra and Toueg's eventually perfect failure detector for partial synchrony (1996). A peer is suspected after a
 * timeout. Each false suspicion increases that peer's timeout, which eventually exceeds the unknown bound on delays.
 */
export class Heartbeat extends Detector {
  /** Number of false suspicions of each peer, up to `alarmsMax`. */
  alarms: Map<Address, number> = new Map();
  readonly alarmsMax: number;

  /** @param alarmsMax  maximum number of times that a timeout grows, each time by one heartbeat interval */
  constructor(others: readonly Address[], alarmsMax: number) {
    super(others);
    if (!(alarmsMax >= 0)) throw new RangeError(`alarmsMax must be at least 0: got ${alarmsMax}`);
    this.alarmsMax = alarmsMax;
  }

  protected override hear(from: Address): void {
    const alarms = this.alarms.get(from) ?? 0;
    if (this.opinions.get(from) === 'suspected') this.alarms.set(from, Math.min(alarms + 1, this.alarmsMax));
    super.hear(from);
  }

  timeoutMs(peer: Address): number {
    return INITIAL_TIMEOUT_MS + BEAT_MS * (this.alarms.get(peer) ?? 0);
  }
}
