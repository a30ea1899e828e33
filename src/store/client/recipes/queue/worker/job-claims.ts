/** Reads the head of a queue, and builds the operation that claims jobs from it. */
import type { Operation } from '../../../../api/kv_pb.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { compare, op } from '../../../kv/operations.ts';
import { keysRead, type TxnResult } from '../../../kv/results.ts';
import type { Permits, Reservation } from '../../rate-limiter/permits.ts';
import { firstKeys, inChunks } from '../batches.ts';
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
  readonly isPaused: boolean;
  /** The first waiting jobs, in order. The store may have left out those of other workers' shares. */
  readonly waiting: readonly KeyValue[];
  /** Includes the first waiting job of any share. */
  readonly first: readonly KeyValue[];
  /** The monotonic time at which all of `waiting` is due. It is in the future only for a cron. */
  readonly startAtMs: number;
  /** Whether more jobs are waiting. */
  readonly hasMore: boolean;
  /** The wall-clock time at which the first delayed job is due, or Infinity. */
  readonly dueMs: number;
  readonly hasGroupRequests: boolean;
  /** The keys of the live workers, if they were asked for. */
  readonly workers: readonly KeyValue[];
}

/** The jobs whose id hashes to one of the workers. */
export interface Share {
  readonly workerIndex: number;
  readonly workerCount: number;
}

export interface HeadOptions {
  readonly limit: number;
  /** Lets Coterie leave out the other jobs; etcd returns them. It needs `withWorkers`. */
  readonly share: Share | null;
  readonly withWorkers: boolean;
  /** Learns from the same read which permits are in use. */
  readonly permits: Permits | undefined;
}

export async function readHead(store: KeyValueStore, keys: JobKeys, options: HeadOptions): Promise<QueueHead> {
  const { limit, share, withWorkers, permits } = options;
  const success = [
    op.get(keys.paused),
    firstKeys({ prefix: keys.groupRequests() }, 1, { keysOnly: true }),
    ...keys
      .stateRanges('delayed')
      .map((range) => firstKeys(range, keys.isQueue ? 1 : limit, { keysOnly: keys.isQueue })),
    ...keys.claimable.map((range) => ({ ...firstKeys(range, limit), ...share })),
    ...(withWorkers ? [op.get({ prefix: keys.worker() })] : []),
    ...(share === null ? [] : keys.claimable.map((range) => firstKeys(range, 1))),
    ...(permits === undefined ? [] : [permits.query]),
  ];
  const pages = (await store.commit({ success })).results.map(keysRead);
  permits?.observe(pages.pop() ?? []);
  const [
    paused = [],
    requests = [],
    delayed = [],
    newerDelayed = [],
    waiting = [],
    newer = [],
    workers = [],
    ...first
  ] = pages;
  const position = ({ keyText }: KeyValue): string => keys.parse(keyText).ownerOrTime;
  const both =
    newer.length === 0 ? waiting : [...waiting, ...newer].sort((a, b) => (position(a) < position(b) ? -1 : 1));
  const leadMs = keys.isQueue ? 0 : CRON_LEAD_MS;
  const nowMs = store.clock.date().getTime();
  const due = keys.isQueue ? [] : delayed.filter((kv) => dueMs(keys, kv) <= nowMs + leadMs);
  return {
    isPaused: paused.length > 0,
    waiting: [...due, ...both.slice(0, limit)],
    first: share === null ? both.slice(0, 1) : first.flat(),
    startAtMs: store.clock.now() + Math.max(0, ...due.map((kv) => dueMs(keys, kv) - nowMs)),
    hasMore: both.length >= limit,
    dueMs: Math.min(...[...delayed.slice(due.length), ...newerDelayed].map((kv) => dueMs(keys, kv))) - leadMs,
    hasGroupRequests: requests.length > 0,
    workers,
  };
}

export interface Claim {
  readonly worker: string;
  /** The mod revision of the worker's key. Rewriting the key makes a late copy of the claim fail. */
  readonly registeredRevision: number;
  readonly jobs: readonly StateKey[];
  readonly startedAtMs: number;
  readonly attemptsMax: number;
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

function nextAttempt({ progress }: StateKey, { startedAtMs, attemptsMax }: Claim): StateKey['progress'] {
  const attempts = progress.attempts + 1;
  if (hasCrashedForGood(progress, attemptsMax)) return { ...progress, attempts };
  return { ...progress, attempts, startedAtMs, finishedAtMs: undefined, worker: undefined, reported: undefined };
}
