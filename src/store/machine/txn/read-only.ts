/**
 * Evaluates a read-only transaction outside the log. If its compares need more than one step, the replica only fixes the
 * revision to read. The member that received the request then evaluates them from history, while commands go on.
 */
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import type { Compare, RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import { spanOf } from '../../api/span.ts';
import type { Compaction } from '../mvcc/compaction.ts';
import { CompactedError, type Slices } from '../mvcc/history-reader.ts';
import type { Versions } from '../mvcc/versions.ts';
import { holdsForMissingKey } from './compare.ts';
import { type CompareScan, continueScan, type StepBudget, stepBudget } from './compare-scan.ts';
import { checkRange } from './transaction.ts';

/**
 * Sentinel for an outcome's number of writes, which marks the compares as not yet evaluated. A member of an earlier
 * version refuses to build a response with that many writes, so it never reports a wrong branch.
 */
const UNEVALUATED = Number.MAX_SAFE_INTEGER;

/** Returns the outcome of a read-only transaction whose compares are still to be evaluated at `revision`. */
export function unevaluatedOutcome(revision: number): Outcome {
  return [revision, UNEVALUATED];
}

export function isUnevaluated(outcome: Outcome): boolean {
  return outcome[1] === UNEVALUATED;
}

interface ReadState {
  readonly versions: Versions;
  readonly compaction: Compaction;
}

interface Evaluation extends ReadState {
  readonly revision: number;
  readonly outcome: number[];
  /** The ranges of the branches chosen so far. */
  readonly ranges: RangeRequest[];
  budget: StepBudget;
}

/**
 * Chooses the branches of a read-only transaction at `revision`, and returns its outcome.
 * @throws CompactedError if `revision` is compacted before the last step
 */
export function* evaluateReadOnly(
  request: TxnRequest,
  revision: number,
  { versions, compaction }: ReadState,
): Slices<Outcome | StoreRefusal> {
  const outcome = [revision, 0];
  const ranges: RangeRequest[] = [];
  yield* chooseBranches(request, { versions, compaction, revision, outcome, ranges, budget: stepBudget(versions) });
  for (const range of ranges) {
    const refusal = checkRange(range, revision, compaction.revision);
    if (refusal !== null) return refusal;
  }
  return outcome;
}

function* chooseBranches({ compares, success, failure }: TxnRequest, evaluation: Evaluation): Slices<void> {
  let succeeded = true;
  for (const compare of compares) {
    if (evaluation.budget.keysLeft < evaluation.versions.limits.keysPerStep && hasWaitedForDisk()) yield 0;
    succeeded &&= yield* holds(compare, evaluation);
  }
  evaluation.outcome.push(Number(succeeded));
  for (const operation of succeeded ? success : failure) {
    if (operation.type === 'range') evaluation.ranges.push(operation);
    else if (operation.type === 'txn') yield* chooseBranches(operation, evaluation);
  }
}

function* holds(compare: Compare, evaluation: Evaluation): Slices<boolean> {
  const { versions, compaction, revision } = evaluation;
  const scan: CompareScan = { compare, rest: spanOf(compare), result: null };
  for (;;) {
    if (revision < compaction.revision) throw new CompactedError();
    if (continueScan(scan, versions, revision, evaluation.budget)) return scan.result ?? holdsForMissingKey(compare);
    yield 0;
    evaluation.budget = stepBudget(versions);
  }
}
