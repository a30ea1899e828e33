/** The operation that claims jobs, and its result. */

import { hasCrashedForGood } from '../../../../api/calls/job-record.ts';
import type { Compare, Operation } from '../../../../api/kv_pb.ts';
import { rankOf } from '../../../../api/queue-keys.ts';
import type { KeyValue } from '../../../../client/kv/key-value.ts';
import { compare, op } from '../../../../client/kv/operations.ts';
import { keysRead, type TxnResult } from '../../../../client/kv/results.ts';
import type { Selection } from '../../../../client/kv/selection.ts';
import { sortableTimestamp } from '../../../names.ts';
import type { Reservation } from '../../../rate-limiter/permits.ts';
import { inChunks } from '../../batches.ts';
import { isBlank } from '../../records/job-body.ts';
import { isUnchanged, type JobKeys, type StateKey } from '../../records/job-keys.ts';
import type { ClaimedJob } from '../attempt/held-job.ts';
import type { QueueHead } from './queue-head.ts';

/**
 * The conditions that no job written after `head` must start before `job`: by its priority, or because it is due.
 *
 * A claim from the watch also requires that no group has asked for a check, because the job that the check admits may be
 * more urgent. A busy worker's claim does not: it would lose to every job of a group that is added or ends.
 */
export function isNotOvertaken(keys: JobKeys, job: StateKey, head: QueueHead, nowMs: number): Compare[] {
  const hasNoNewKey = (range: Selection) => compare.modRevision(range).lessThan(head.revision + 1);
  const hasNoNewKeyBefore =
    (position: string) =>
    ({ prefix }: { readonly prefix: string }) =>
      hasNoNewKey({ from: prefix, to: prefix + position });
  return [
    ...keys.claimable.map(hasNoNewKeyBefore(rankOf(job.ownerOrTime) || sortableTimestamp(0))),
    ...keys.stateRanges('delayed').map(hasNoNewKeyBefore(sortableTimestamp(1_000 * nowMs))),
    ...(head.isWatched ? [hasNoNewKey({ prefix: keys.groupRequests() })] : []),
  ];
}

export interface Claim {
  readonly worker: string;
  /** The mod revision of the worker's key. Rewriting the key makes a late copy of the claim fail. */
  readonly registeredRevision: number;
  readonly jobs: readonly StateKey[];
  /** On the wall clock. */
  readonly startedAtMs: number;
  readonly attemptsMax: number;
  readonly graceMs: number;
  readonly conditions: readonly Compare[];
  /** One permit for each job, or null if the queue has no rate limit. */
  readonly permits: Reservation | null;
}

/** Moves all the jobs to `active/` and reads their values. If a condition fails, it reads the worker's key instead. */
export function claimOperation(keys: JobKeys, claim: Claim): Operation {
  const { worker, registeredRevision, jobs, permits } = claim;
  const compares = [
    compare.modRevision(keys.worker(worker)).equals(registeredRevision),
    compare.version(keys.paused).equals(0),
    ...(permits === null ? [] : [permits.compare]),
    ...jobs.map(isUnchanged),
    ...claim.conditions,
  ];
  const success: Operation[] = [...(permits?.operations ?? [])];
  for (const job of jobs) {
    const put = keys.put('active', worker, job.id, nextAttempt(job, claim));
    success.push(op.delete(job.key), put);
  }
  // The reads come last, because a read between writes costs more.
  const reads = jobs.map(({ id }) => op.get(keys.body(id)));
  return op.txn({
    compares,
    success: [...inChunks(success), ...inChunks(reads)],
    failure: [op.get(keys.worker(worker))],
  });
}

/** @param result  of a claim that succeeded */
export function claimedJobs(keys: JobKeys, claim: Claim, result: TxnResult): ClaimedJob[] {
  const { revision } = result;
  const { worker, jobs } = claim;
  const results = result.results.flatMap((each) => (each.type === 'txn' ? each.results : [each]));
  return jobs.map((job, index) => {
    const { id } = job;
    const progress = nextAttempt(job, claim);
    const key = keys.stateKey('active', worker, id, progress);
    const stateKey: StateKey = { key, state: 'active', isBlocked: false, ownerOrTime: worker, id, progress, revision };
    return { stateKey, body: valueIn(keysRead(results.at(index - jobs.length))[0]) };
  });
}

/** Returns null if the job has no value, because someone has deleted it. */
export function valueIn(body: KeyValue | undefined): string | null {
  return body === undefined || isBlank(body) ? null : body.valueText;
}

function nextAttempt({ progress }: StateKey, claim: Claim): StateKey['progress'] {
  const { startedAtMs, attemptsMax } = claim;
  const attempts = progress.attempts + 1;
  const graceMs = attempts >= attemptsMax ? claim.graceMs : undefined;
  if (hasCrashedForGood(progress, attemptsMax)) return { ...progress, attempts, graceMs };
  return {
    ...progress,
    attempts,
    graceMs,
    startedAtMs,
    finishedAtMs: undefined,
    worker: undefined,
    reported: undefined,
    firstWorker: undefined,
  };
}
