import { pluralize } from '../../../kernel/text/pluralize.ts';
import type { TrackedRun } from '../run-record.ts';
import type { FaultPoint, PointFault } from './calls.ts';
import { LEASE_MS_MAX } from './held-leases.ts';
import type { PointSettings } from './options.ts';
import { Untried } from './untried.ts';

const FAULT_NAMES: Readonly<Record<PointFault, string>> = {
  crashBefore: 'a crash',
  crashAfter: 'a crash',
  lostReply: 'a lost reply',
  lostCall: 'a lost call',
  pauseBefore: 'a pause',
  pauseAfter: 'a pause',
  lateCall: 'a late call',
  unansweredCall: 'an unanswered call',
  wrongClock: 'a wrong clock',
  overtakenCall: 'an overtaken call',
};

/** The faults after which a write times out. */
const LOSSES: readonly PointFault[] = ['lostReply', 'lostCall', 'lateCall'];

const NO_POINTS =
  "found no fault points: neither the setup nor the test's own calls have any, so put the code under test in start() or run()";
const NO_CALLS =
  'found no crash or pause points: no program wrote to the store or sent a request between setup and faultsUntilMs in the run without faults';

/** The limits that can stop a search from trying every fault point, each with the advice to print. */
const LIMITS = {
  runsMax: 'raise faultPoints.runsMax to try more',
  sample: 'set faultPoints.overtakenCalls to true to try all overtaken calls',
} as const;

/** Counts the fault points of a passing test, over all of its seeds. */
export class PointSummary {
  readonly untried: Untried = new Untried();
  /** The fault name of each fault point found. */
  readonly #found: string[] = [];
  readonly #survived: string[] = [];
  readonly #limits = new Set<keyof typeof LIMITS>();
  #callCount = 0;
  #lateCallCount = 0;
  #lateReplyCount = 0;
  #inMemoryCount = 0;
  #hasLongLease = false;
  /** Number of runs that ended before their fault could start. */
  #missedCount = 0;

  /** Records the fault-free run that listed a seed's calls. */
  addRun(run: TrackedRun): void {
    const { calls, lateCount, hasLongLease } = run;
    this.untried.addRun(run);
    this.#hasLongLease ||= hasLongLease;
    this.#callCount += calls.length;
    this.#lateCallCount += lateCount;
    this.#lateReplyCount += calls.filter(({ reply }) => reply === 'late').length;
    this.#inMemoryCount += calls.filter(({ timeoutMs }) => timeoutMs === null).length;
  }

  addPoints(found: readonly FaultPoint[]): void {
    for (const { fault } of found) this.#found.push(FAULT_NAMES[fault]);
  }

  addLimit(limit: keyof typeof LIMITS): void {
    this.#limits.add(limit);
  }

  addTrial({ fault }: FaultPoint, hasFaultStarted: boolean): void {
    if (hasFaultStarted) this.#survived.push(FAULT_NAMES[fault]);
    else this.#missedCount += 1;
  }

  /** Returns the clauses of the printed verdict that list the fault points that the test survived. */
  describe(settings: PointSettings): string[] {
    const omissions = this.#describeOmissions(settings);
    const isComplete = omissions.length === 0 && !this.#limits.has('runsMax');
    const shares = [...new Set(Object.values(FAULT_NAMES))].flatMap((name) => {
      const countIn = (names: readonly string[]): number => names.filter((each) => each === name).length;
      const found = countIn(this.#found);
      return found === 0 ? [] : `${name} at ${describeShare(countIn(this.#survived), found, isComplete)}`;
    });
    const list = shares.map((share, index) => (index > 0 && index === shares.length - 1 ? `and ${share}` : share));
    return [
      list.length === 0 ? NO_POINTS : `survived ${list.join(', ')}`,
      ...Array.from(this.#limits, (limit) => LIMITS[limit]),
      ...omissions,
    ];
  }

  /**
   * Returns a warning if no call was found and only wrong clocks were tried, which would otherwise look like a full
   * search.
   */
  describeLackOfCalls({ faults }: PointSettings): string[] {
    const needsCalls = faults.some((fault) => fault !== 'wrongClock');
    return needsCalls && this.#callCount === 0 && this.#found.length > 0 ? [NO_CALLS] : [];
  }

  /** Explains why some calls did not get the requested faults. */
  #describeOmissions({ faults }: PointSettings): string[] {
    const omissions: string[] = [];
    if (this.#missedCount > 0)
      omissions.push(`the test ended before ${pluralize(this.#missedCount, 'fault')} could start, so await healed()`);
    if (this.#lateCallCount > 0)
      omissions.push(`${pluralize(this.#lateCallCount, 'call')} after faultsUntilMs got no fault`);
    if (this.#lateReplyCount > 0)
      omissions.push(
        `the reply to ${pluralize(this.#lateReplyCount, 'call')} came after faultsUntilMs and got no fault`,
      );
    if (this.#inMemoryCount > 0 && faults.some((fault) => LOSSES.includes(fault)))
      omissions.push(`${pluralize(this.#inMemoryCount, 'write')} to a store in memory cannot be lost`);
    if (this.#hasLongLease && faults.includes('pauseBefore'))
      omissions.push(`no pause outlasts a lease of more than ${LEASE_MS_MAX / 1_000} seconds`);
    return omissions;
  }
}

/**
 * Formats how many fault points the test survived, such as `3 of 5 points`.
 * @param isComplete  whether every fault was tried at every call
 */
function describeShare(survived: number, found: number, isComplete: boolean): string {
  const points = pluralize(found, 'point');
  if (survived < found) return `${survived} of ${points}`;
  if (!isComplete) return points;
  return found === 1 ? 'the only point' : `all ${points}`;
}
