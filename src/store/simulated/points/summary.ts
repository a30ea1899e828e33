import { counted } from '../../../kernel/text/counted.ts';
import type { CallTracker, FaultPoint, PointFault } from './calls.ts';
import { LEASE_MS_MAX } from './held-leases.ts';
import type { PointSettings } from './options.ts';

const FAULT_NAMES: Readonly<Record<PointFault, string>> = {
  crashBefore: 'a crash',
  crashAfter: 'a crash',
  lostReply: 'a lost reply',
  lostCall: 'a lost call',
  pauseBefore: 'a pause',
  pauseAfter: 'a pause',
  lateCall: 'a late call',
  unansweredCall: 'an unanswered call',
};

/** The faults after which a write times out. */
const LOSSES: readonly PointFault[] = ['lostReply', 'lostCall', 'lateCall'];

const NO_POINTS =
  "found no fault points: neither the setup nor the test's own calls have any, so put the code under test in start() or run()";
const USE_ALL_FAULTS = 'use faultPoints: { allFaults: true }';
const NO_FAILED_READS = 'reads of the store are not fault points';

/** Counts the fault points of a passing test, over all of its seeds. */
export class PointSummary {
  /** The name of the fault of each point. */
  readonly #found: string[] = [];
  readonly #survived: string[] = [];
  #lateCallCount = 0;
  #lateReplyCount = 0;
  #inMemoryCount = 0;
  #hasReads = false;
  #hasLongLease = false;
  /** Number of runs that ended before their fault could start. */
  #missedCount = 0;

  addRun(
    found: readonly FaultPoint[],
    {
      calls,
      lateCount,
      hasReads,
      hasLongLease,
    }: Pick<CallTracker, 'calls' | 'lateCount' | 'hasReads' | 'hasLongLease'>,
  ): void {
    this.#hasReads ||= hasReads;
    this.#hasLongLease ||= hasLongLease;
    for (const { fault } of found) this.#found.push(FAULT_NAMES[fault]);
    this.#lateCallCount += lateCount;
    this.#lateReplyCount += calls.filter(({ reply }) => reply === 'late').length;
    this.#inMemoryCount += calls.filter(({ timeoutMs }) => timeoutMs === null).length;
  }

  addTrial({ fault }: FaultPoint, hasFaultStarted: boolean): void {
    if (hasFaultStarted) this.#survived.push(FAULT_NAMES[fault]);
    else this.#missedCount += 1;
  }

  describe(settings: PointSettings): string {
    const omissions = this.#describeOmissions(settings);
    const reads = this.#hasReads ? [NO_FAILED_READS] : [];
    if (this.#found.length === 0) return [NO_POINTS, ...omissions, ...reads, ...describeUntried(settings)].join('; ');
    const isComplete = omissions.length === 0 && this.#survived.length === this.#found.length;
    const shares = [...new Set(Object.values(FAULT_NAMES))].flatMap((name) => {
      const countIn = (names: readonly string[]): number => names.filter((each) => each === name).length;
      const found = countIn(this.#found);
      return found === 0 ? [] : `${name} at ${describeShare(countIn(this.#survived), found, isComplete)}`;
    });
    const list = shares.map((share, index) => (index > 0 && index === shares.length - 1 ? `and ${share}` : share));
    const advice = [...(settings.faults.includes('lostCall') ? reads : []), ...describeUntried(settings)];
    return [`survived ${list.join(', ')}`, ...omissions, ...advice].join('; ');
  }

  /** Says why some calls did not get the faults that were asked for. */
  #describeOmissions({ faults, only }: PointSettings): string[] {
    const omissions: string[] = [];
    if (only === undefined && this.#survived.length + this.#missedCount < this.#found.length)
      omissions.push('raise faultPoints.runsMax to try more');
    if (this.#missedCount > 0)
      omissions.push(`the test ended before ${counted(this.#missedCount, 'fault')} could start, so await healed()`);
    if (this.#lateCallCount > 0)
      omissions.push(`${counted(this.#lateCallCount, 'call')} after faultsUntilMs got no fault`);
    if (this.#lateReplyCount > 0)
      omissions.push(`the reply to ${counted(this.#lateReplyCount, 'call')} came after faultsUntilMs and got no fault`);
    if (this.#inMemoryCount > 0 && faults.some((fault) => LOSSES.includes(fault)))
      omissions.push(`${counted(this.#inMemoryCount, 'write')} to a store in memory cannot be lost`);
    if (this.#hasLongLease && faults.includes('pauseBefore'))
      omissions.push(`no pause outlasts a lease of more than ${LEASE_MS_MAX / 1_000} seconds`);
    return omissions;
  }
}

function describeUntried({ untried, allFaults }: PointSettings): string[] {
  if (untried.length === 0) return [];
  const kinds = `${new Intl.ListFormat('en').format(untried)} were not tried`;
  return [allFaults ? kinds : `${kinds}: ${USE_ALL_FAULTS}`];
}

/** @param isComplete  whether every call has had every fault */
function describeShare(survived: number, found: number, isComplete: boolean): string {
  const points = counted(found, 'point');
  if (isComplete) return found === 1 ? 'the only point' : `all ${points}`;
  return survived < found ? `${survived} of ${points}` : points;
}
