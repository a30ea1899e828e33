import type { FaultPoint } from './calls.ts';

/** Counts the fault points of a passing test, over all of its seeds. */
export class PointSummary {
  readonly #crashes = { found: 0, tried: 0 };
  readonly #lostReplies = { found: 0, tried: 0 };
  #lateCount = 0;

  /** @param lateCount  number of calls after the end of the faults */
  add(found: readonly FaultPoint[], tried: readonly FaultPoint[], lateCount: number): void {
    const countsOf = ({ fault }: FaultPoint) => (fault === 'lostReply' ? this.#lostReplies : this.#crashes);
    for (const point of found) countsOf(point).found += 1;
    for (const point of tried) countsOf(point).tried += 1;
    this.#lateCount += lateCount;
  }

  /** @param isReplay  whether the test has chosen one point */
  describe(isReplay: boolean): string {
    const faults = [
      { name: 'a crash', ...this.#crashes },
      { name: 'a lost reply', ...this.#lostReplies },
    ].filter(({ found }) => found > 0);
    const parts = faults.map(({ name, found, tried }) => `${name} at ${describeShare(tried, found)}`);
    const isCapped = !isReplay && faults.some(({ found, tried }) => tried < found);
    const late = this.#lateCount === 1 ? '1 call' : `${this.#lateCount} calls`;
    return [
      parts.length === 0
        ? "found no fault points: neither the setup nor the test's own calls have any, so put the code under test in start() or run()"
        : `survived ${parts.join(', and ')}`,
      ...(isCapped ? ['raise faultPoints.runsMax to try more'] : []),
      ...(this.#lateCount > 0 ? [`${late} after faultsUntilMs got no fault`] : []),
    ].join('; ');
  }
}

function describeShare(tried: number, found: number): string {
  if (tried < found) return `${tried} of ${found} ${found === 1 ? 'point' : 'points'}`;
  return found === 1 ? 'the only point' : `all ${found} points`;
}
