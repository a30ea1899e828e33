/**
 * Evaluates a read-only transaction outside the log. If its compares need more than one step, the replica only fixes the
 * revision to read. The member that received the request then evaluates them from history, while commands go on.
 */
import type { Outcome } from '../../../replication/state-machine.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import type { Compare, Operation, RangeRequest, TxnRequest } from '../../api/kv_pb.ts';
import { spanOf } from '../../api/span.ts';
import type { Compaction } from '../mvcc/compaction.ts';
import { CompactedError, type Slices } from '../mvcc/history-reader.ts';
import type { Versions } from '../mvcc/versions.ts';
import { holdsForMissingKey } from './compare.ts';
import { type CompareScan, continueScan, type StepBudget, stepBudget } from './compare-scan.ts';
import { checkRange } from './transaction.ts';

/**
 * Stands in the place of an outcome's number of writes. A member of an earlier version refuses to build a response with
 * that many writes, so it never reports a wrong branch.
 */
const UNEVALUATED = Number.MAX_SAFE_INTEGER;

/** Returns the outcome of a read-only transaction whose compares are still to be evaluated at `revision`. */
export function unevaluatedOutcome(revision: number): Outcome {
  return [revision, UNEVALUATED];
}

export function isUnevaluated(outcome: Outcome): boolean {
  return outcome[1] === UNEVALUATED;
}

/**
 * Chooses the branches of a read-only transaction at `revision`, and returns its outcome.
 * @throws CompactedError if `revision` is compacted before the last step
 */
export function* evaluateReadOnly(
  request: TxnRequest,
  revision: number,
  { versions, compaction }: { readonly versions: Versions; readonly compaction: Compaction },
): Slices<Outcome | StoreRefusal> {
  const outcome = [revision, 0];
  const ranges: RangeRequest[] = [];
  let budget: StepBudget = stepBudget(versions);

  function* holds(compare: Compare): Slices<boolean> {
    const scan: CompareScan = { compare, rest: spanOf(compare), result: null };
    for (;;) {
      if (revision < compaction.revision) throw new CompactedError();
      if (continueScan(scan, versions, revision, budget)) return scan.result ?? holdsForMissingKey(compare);
      yield 0;
      budget = stepBudget(versions);
    }
  }

  function* follow(operation: Operation): Slices<void> {
    if (operation.type === 'range') ranges.push(operation);
    if (operation.type !== 'txn') return;
    let succeeded = true;
    for (const compare of operation.compares) succeeded &&= yield* holds(compare);
    outcome.push(Number(succeeded));
    for (const nested of succeeded ? operation.success : operation.failure) yield* follow(nested);
  }

  yield* follow(request);
  for (const range of ranges) {
    const refusal = checkRange(range, revision, compaction.revision);
    if (refusal !== null) return refusal;
  }
  return outcome;
}
