import type { FaultPoint } from './calls.ts';

/** Counts the fault points of a passing test, over all of its seeds. */
export class PointSummary {
  readonly #crashes = { found: 0, survived: 0 };
  readonly #lostReplies = { found: 0, survived: 0 };
  #lateCount = 0;
  /** Number of runs that ended before their fault could start. */
  #missedCount = 0;

  /** @param lateCount  number of calls after the end of the faults */
  addRun(found: readonly FaultPoint[], lateCount: number): void {
    for (const point of found) this.#countsOf(point).found += 1;
    this.#lateCount += lateCount;
  }

  addTrial(point: FaultPoint, hasFaultStarted: boolean): void {
    if (hasFaultStarted) this.#countsOf(point).survived += 1;
    else this.#missedCount += 1;
  }

  /** @param isReplay  whether the test has chosen one point */
  describe(isReplay: boolean): string {
    const faults = [
      { name: 'a crash', ...this.#crashes },
      { name: 'a lost reply', ...this.#lostReplies },
    ].filter(({ found }) => found > 0);
    const parts = faults.map(({ name, found, survived }) => `${name} at ${describeShare(survived, found)}`);
    const leftCount = faults.reduce((sum, { found, survived }) => sum + found - survived, 0);
    const isCapped = !isReplay && leftCount > this.#missedCount;
    const missed = this.#missedCount === 1 ? '1 fault' : `${this.#missedCount} faults`;
    const late = this.#lateCount === 1 ? '1 call' : `${this.#lateCount} calls`;
    return [
      parts.length === 0
        ? "found no fault points: neither the setup nor the test's own calls have any, so put the code under test in start() or run()"
        : `survived ${parts.join(', and ')}`,
      ...(isCapped ? ['raise faultPoints.runsMax to try more'] : []),
      ...(this.#missedCount > 0 ? [`the test ended before ${missed} could start, so await healed()`] : []),
      ...(this.#lateCount > 0 ? [`${late} after faultsUntilMs got no fault`] : []),
    ].join('; ');
  }

  #countsOf({ fault }: FaultPoint): { found: number; survived: number } {
    return fault === 'lostReply' ? this.#lostReplies : this.#crashes;
  }
}

function describeShare(survived: number, found: number): string {
  if (survived < found) return `${survived} of ${found} ${found === 1 ? 'point' : 'points'}`;
  return found === 1 ? 'the only point' : `all ${found} points`;
}
