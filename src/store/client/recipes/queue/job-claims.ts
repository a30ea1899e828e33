/** Builds the operation with which a worker claims jobs. It can be part of any transaction. */
import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { compare, op } from '../../kv/operations.ts';
import { keysRead, type OperationResult } from '../../kv/results.ts';
import type { Reservation } from '../rate-limiter/permits.ts';
import type { ClaimedJob } from './held-job.ts';
import type { JobKeys, JobProgress, StateKey } from './job-keys.ts';

export interface Claim {
  readonly worker: string;
  readonly jobs: readonly StateKey[];
  /** If one of these fails, no job is claimed. */
  readonly conditions: readonly Compare[];
  /** Whether a single lost race fails the whole claim. That is cheaper, and must be so under a rate limit. */
  readonly isAllOrNone: boolean;
  /** One permit for each job, or null if the queue has no rate limit. */
  readonly permits: Reservation | null;
}

/** Moves each job to `active/` if its state key is unchanged. An active job can be claimed only if its worker's key is gone. */
export function claimOperation(keys: JobKeys, { worker, jobs, conditions, isAllOrNone, permits }: Claim): Operation {
  const compares = permits === null ? [...conditions] : [...conditions, permits.compare];
  const success: Operation[] = [];
  for (const job of jobs) {
    const isClaimable = [isUnchanged(job)];
    if (job.state === 'active') isClaimable.push(compare.version(keys.worker(job.ownerOrTime)).equals(0));
    const move = [op.delete(job.key), keys.put('active', worker, job.id, nextAttempt(job.progress))];
    if (isAllOrNone) {
      compares.push(...isClaimable);
      success.push(...move);
    } else {
      success.push(op.txn({ compares: isClaimable, success: move }));
    }
  }
  success.push(...(permits?.operations ?? []));
  // The reads come last, because a read between writes costs more. A server of 0.2 reads all the earlier writes for it.
  for (const { id } of jobs) success.push(op.get(keys.body(id)));
  return op.txn({ compares, success });
}

/** Returns the jobs that the claim won, or null if it failed as a whole. */
export function claimedJobs(
  keys: JobKeys,
  { worker, jobs, isAllOrNone }: Claim,
  result: OperationResult | undefined,
  revision: number,
): ClaimedJob[] | null {
  if (result?.type !== 'txn' || !result.succeeded) return null;
  const claimed: ClaimedJob[] = [];
  for (const [index, previous] of jobs.entries()) {
    const moved = isAllOrNone ? result : result.results[index];
    if (moved?.type !== 'txn' || !moved.succeeded) continue;
    const { id } = previous;
    const key = keys.stateKey('active', worker, id);
    const progress = nextAttempt(previous.progress);
    const body = keysRead(result.results.at(index - jobs.length))[0]?.valueText ?? '';
    claimed.push({ stateKey: { key, state: 'active', ownerOrTime: worker, id, progress, revision }, body, previous });
  }
  return claimed;
}

export function isUnchanged({ key, revision }: StateKey): Compare {
  return compare.modRevision(key).equals(revision);
}

function nextAttempt(progress: JobProgress): JobProgress {
  return { ...progress, attempts: progress.attempts + 1, reported: undefined };
}
