/** Reads the head of a queue, and builds the operation that claims jobs from it. */
import type { Compare, Operation } from '../../../../api/kv_pb.ts';
import { rankOf } from '../../../../api/queue-keys.ts';
import type { Clock } from '../../../kv/clock.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead, type OperationResult, type TxnResult } from '../../../kv/results.ts';
import { sortableTimestamp } from '../../names.ts';
import type { Reservation } from '../../rate-limiter/permits.ts';
import { firstKeys, inChunks } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { isBlank } from '../records/job-body.ts';
import { isUnchanged, type JobKeys, type StateKey } from '../records/job-keys.ts';
import { hasCrashedForGood } from '../records/job-record.ts';
import type { ClaimedJob } from './held-job.ts';
import { dueMs } from './requeue.ts';

/**
 * A cron's worker claims its schedule straight from `delayed/`, this long before it is due. Otherwise an instance of
 * 0.2 with another pattern would claim it first, and delete it.
 */
const CRON_LEAD_MS = 25;

/** What a worker needs to know for one claim. It is dropped afterwards. */
export interface QueueHead {
  readonly revision: number;
  readonly isPaused: boolean;
  /** The first waiting jobs, in order. The store may have left out those of other workers' shares. */
  readonly waiting: readonly KeyValue[];
  /** After a read for a share, the first waiting jobs of any share. */
  readonly first: readonly KeyValue[];
  /** The monotonic time at which all of `waiting` is due. It is in the future only for a cron. */
  readonly startAtMs: number;
  /** Whether more jobs may be waiting. */
  readonly hasMore: boolean;
  /** Includes the first delayed job of a queue. */
  readonly delayed: readonly KeyValue[];
  /** The first page of the requests to check a group. */
  readonly requests: readonly KeyValue[];
  /** The keys of the live workers of a cron. */
  readonly workers: readonly KeyValue[];
}

/** The jobs whose id hashes to one of the workers. */
export interface Share {
  readonly workerIndex: number;
  readonly workerCount: number;
}

export interface HeadOptions {
  readonly limit: number;
  /** Lets Coterie leave out the other jobs; etcd returns them. */
  readonly share: Share | null;
}

export function headReads(keys: JobKeys, { limit, share }: HeadOptions): Operation[] {
  const { isQueue } = keys;
  return [
    op.get(keys.paused),
    isQueue ? firstKeys({ prefix: keys.groupRequests() }, LIMITS.pageKeys) : op.get({ prefix: keys.worker() }),
    ...keys.stateRanges('delayed').map((range) => firstKeys(range, isQueue ? 1 : limit, { keysOnly: isQueue })),
    ...keys.claimable.map((range) => ({ ...firstKeys(range, limit), ...share })),
    ...(share === null ? [] : keys.claimable.map((range) => firstKeys(range, 1))),
  ];
}

/** @param results  of `headReads` */
export function toHead(
  clock: Clock,
  keys: JobKeys,
  limit: number,
  results: readonly OperationResult[],
  revision: number,
): QueueHead {
  const { isQueue } = keys;
  const [paused = [], requestsOrWorkers = [], delayed = [], newerDelayed = [], waiting = [], newer = [], ...first] =
    results.map(keysRead);
  const position = ({ keyText }: KeyValue): string => keys.parse(keyText).ownerOrTime;
  const both =
    newer.length === 0 ? waiting : [...waiting, ...newer].sort((a, b) => (position(a) < position(b) ? -1 : 1));
  const nowMs = clock.date().getTime();
  const due = isQueue ? [] : delayed.filter((kv) => claimableAtMs(clock, keys, kv) <= nowMs);
  return {
    revision,
    isPaused: paused.length > 0,
    waiting: [...due, ...both.slice(0, limit)],
    first: first.flat(),
    startAtMs: clock.now() + Math.max(0, ...due.map((kv) => dueMs(keys, kv) - nowMs)),
    hasMore: both.length >= limit,
    delayed: isQueue ? [...delayed, ...newerDelayed] : [],
    requests: isQueue ? requestsOrWorkers : [],
    workers: isQueue ? [] : requestsOrWorkers,
  };
}

/** Returns the wall-clock time from which a worker acts on a delayed key. */
export function claimableAtMs(clock: Clock, keys: JobKeys, kv: KeyValue): number {
  // A test's fake timers may stop during the lead, and `close()` would then wait forever.
  return dueMs(keys, kv) - (keys.isQueue || clock.isFaked?.() ? 0 : CRON_LEAD_MS);
}

/** The conditions that no job written after `revision` must start before `job`: by its priority, or because it is due. */
export function isNotOvertaken(keys: JobKeys, job: StateKey, revision: number, nowMs: number): Compare[] {
  const hasNoNewKeyBefore =
    (position: string) =>
    ({ prefix }: { readonly prefix: string }) =>
      compare.modRevision({ from: prefix, to: prefix + position }).lessThan(revision + 1);
  return [
    ...keys.claimable.map(hasNoNewKeyBefore(rankOf(job.ownerOrTime) || sortableTimestamp(0))),
    ...keys.stateRanges('delayed').map(hasNoNewKeyBefore(sortableTimestamp(1_000 * nowMs))),
  ];
}

export interface Claim {
  readonly worker: string;
  /** The mod revision of the worker's key. Rewriting the key makes a late copy of the claim fail. */
  readonly registeredRevision: number;
  readonly jobs: readonly StateKey[];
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
  // The reads come last, because a read between writes costs more. A server of 0.2 reads all the earlier writes for it.
  const reads = jobs.map(({ id }) => op.get(keys.body(id)));
  return op.txn({
    compares,
    success: [...inChunks(success), ...inChunks(reads)],
    failure: [op.get(keys.worker(worker))],
  });
}

/** @param result  of a claim that succeeded at `revision` */
export function claimedJobs(keys: JobKeys, claim: Claim, result: TxnResult, revision: number): ClaimedJob[] {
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
