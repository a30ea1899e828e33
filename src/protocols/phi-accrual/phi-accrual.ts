import { type Address, logarithm } from '../../kernel/index.ts';
import { BEAT_MS, Detector } from '../detector.ts';

/** A suspicion of 8 is wrong once in a hundred million intervals, if they go on as they were. */
const PHI = 8;

/**
 * "The φ Accrual Failure Detector" (Hayashibara, Défago, Yared and Katayama, 2004): φ says how unlikely a silence is after the
 * intervals so far, as the power of ten. They are taken to be exponential, as Cassandra does: so φ is reached after a
 * number of average intervals, and a slow network makes it patient by itself.
 */
export class PhiAccrual extends Detector {
  heardMs: Map<Address, number> = new Map();
  intervals: Map<Address, readonly number[]> = new Map();
  /** It judges by this many of the latest intervals. */
  readonly kept: number;

  constructor(others: readonly Address[], kept: number) {
    super(others);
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

  protected patienceMs(of: Address): number {
    // Nothing is known at first: it begins as if one usual interval had been seen.
    const intervals = [BEAT_MS, ...(this.intervals.get(of) ?? [])];
    const meanMs = intervals.reduce((sum, interval) => sum + interval, 0) / intervals.length;
    return PHI * logarithm(10) * meanMs;
  }
}
