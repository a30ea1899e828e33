import type { Address } from '../../kernel/address.ts';
import { requireCount } from '../bounds.ts';
import { BEAT_MS, Detector } from '../detector.ts';
import { deviationsAt } from './normal-tail.ts';

/** The threshold Φ. If intervals follow the estimated distribution, one in 10^8 causes a false suspicion. */
export const PHI = 8;
const DEVIATIONS_AT_PHI = deviationsAt(PHI);
/** Without a lower bound, the smallest delay after a run of regular heartbeats would cause a suspicion. */
const DEVIATION_MS_MIN = BEAT_MS;

/**
 * The φ accrual failure detector (Hayashibara, Défago, Yared and Katayama, 2004). It fits a normal distribution to a
 * window of heartbeat intervals. After a silence of t, φ = -log10 P(interval > t). A peer is suspected when φ reaches
 * the threshold, so the timeout adapts to the mean and the variance of the network.
 */
export class PhiAccrual extends Detector {
  /** Arrival time of each peer's latest heartbeat. */
  heardMs: Map<Address, number> = new Map();
  intervals: Map<Address, readonly number[]> = new Map();
  /** Size of the sampling window. */
  readonly kept: number;

  constructor(others: readonly Address[], kept: number) {
    super(others);
    requireCount('intervals in the sampling window', kept, 1);
    this.kept = kept;
  }

  protected override hear(from: Address): void {
    super.hear(from);
    const lastMs = this.heardMs.get(from);
    this.heardMs.set(from, this.now());
    if (lastMs === undefined) return;
    const intervals = [...(this.intervals.get(from) ?? []), this.now() - lastMs];
    this.intervals.set(from, intervals.slice(-this.kept));
  }

  /** Returns the silence after which φ reaches the threshold. */
  timeoutMs(peer: Address): number {
    const { meanMs, deviationMs } = this.distribution(peer);
    return meanMs + DEVIATIONS_AT_PHI * deviationMs;
  }

  /** Estimates the distribution of a peer's intervals. Until one is measured, it assumes the nominal interval. */
  distribution(peer: Address): { readonly meanMs: number; readonly deviationMs: number } {
    const intervals = this.intervals.get(peer) ?? [BEAT_MS];
    const meanMs = mean(intervals);
    const variance = mean(intervals.map((intervalMs) => (intervalMs - meanMs) * (intervalMs - meanMs)));
    return { meanMs, deviationMs: Math.max(Math.sqrt(variance), DEVIATION_MS_MIN) };
  }
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
