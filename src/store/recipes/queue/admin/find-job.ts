/** Finds a job by id. */

import { type JobOutcome, outcomeFormat } from '../../../api/calls/job-record.ts';
import type { Bytes } from '../../../client/kv/bytes.ts';
import { RefusedError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { keysRead } from '../../../client/kv/results.ts';
import type { Selection } from '../../../client/kv/selection.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import { sortableTimestamp } from '../../names.ts';
import { firstPosition, isBlank } from '../records/job-body.ts';
import { hasNotMoved, type JobKeys, type JobState, type StateKey, waitingPosition } from '../records/job-keys.ts';

/** The result of looking up a job at `revision`. */
export type FoundJob = { readonly revision: number } & (
  | { readonly type: 'queued'; readonly body: KeyValue; readonly stateKey: StateKey }
  /** The job is in the queue, in a state that was not searched. */
  | { readonly type: 'elsewhere' }
  /** `outcome` is null for a completed job that left only its deduplication record. */
  | { readonly type: 'removed'; readonly outcome: JobOutcome | null }
  | { readonly type: 'missing' }
);

type Snapshot = CallOptions & { readonly revision: number };

/** A queued job's body and index keys, which can be read from its id alone. */
interface QueuedJob {
  readonly id: string;
  readonly body: KeyValue;
  readonly index: KeyValue | null;
}

/** The reads that find a job's state key, all at one revision. */
interface JobReader {
  /** Reads candidate state keys that belong only to this job. None may be under `active/`. */
  getLikely(keys: readonly string[]): Promise<(KeyValue | null)[]>;
  keysIn(range: Selection): AsyncIterable<KeyValue>;
  /** Reads a key that `keysIn` has listed. */
  get(key: Bytes): Promise<KeyValue | null>;
}

const UNCLAIMED_STATES: readonly JobState[] = ['failed', 'delayed', 'waiting'];

/**
 * Finds a job by checking its original position, the position in its index key, and the active jobs. The states in
 * `scanned` are scanned only for a job that an older release moved, or that 0.2 added with an id or a delay.
 */
export async function findJob(
  store: KeyValueStore,
  keys: JobKeys,
  id: string,
  { signal }: CallOptions,
  scanned: readonly JobState[] = UNCLAIMED_STATES,
): Promise<FoundJob> {
  return await retryIfCompacted(() => findJobAt(store, keys, id, { revision: 0, signal }, scanned));
}

/** Retries a series of reads at one revision if that revision is compacted before they finish. */
export async function retryIfCompacted<Result>(read: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
  }
}

/** Like `findJob`, but reads at a revision at which the job changed. Revision 0 means the latest. */
export async function findJobAt(
  store: KeyValueStore,
  keys: JobKeys,
  id: string,
  { revision: changedAt, signal }: Snapshot,
  scanned: readonly JobState[],
): Promise<FoundJob> {
  const success = [keys.body(id), keys.outcome(id), keys.index(id)].map((key) => op.get(key, { revision: changedAt }));
  const read = await store.commit({ success }, { signal });
  const revision = changedAt || read.revision;
  const [[body] = [], [outcome] = [], [index = null] = []] = read.results.map(keysRead);
  if (body === undefined || isBlank(body)) {
    // An outcome that is older than the job's removal belongs to an earlier job with the same id.
    if (outcome !== undefined && outcome.modRevision >= (body?.modRevision ?? changedAt))
      return { type: 'removed', outcome: outcomeFormat.read(outcome), revision };
    const shared = changedAt === 0 ? null : await store.get(keys.outcome(''), { revision, signal });
    if (shared?.modRevision === revision) return { type: 'removed', outcome: outcomeFormat.read(shared), revision };
    return body?.valueText === '' ? { type: 'removed', outcome: null, revision } : { type: 'missing', revision };
  }
  const stateKey = await findStateKey(readerAt(store, { revision, signal }), keys, { id, body, index }, scanned);
  return stateKey === null ? { type: 'elsewhere', revision } : { type: 'queued', body, stateKey, revision };
}

/**
 * Returns the state key of a job in a transaction's snapshot, or null if the job is not in the queue. The transaction
 * then conflicts if that job is added, moved or removed. Progress reports, and changes to other jobs seen in the
 * search, cause no conflict.
 */
export async function findJobIn(transaction: OpenTransaction, keys: JobKeys, id: string): Promise<StateKey | null> {
  const [body = null, index = null] = await transaction.getMany([keys.body(id), keys.index(id)]);
  if (body === null || isBlank(body)) return null;
  const reader: JobReader = {
    getLikely: (likely) => transaction.getMany(likely),
    keysIn: (range) => transaction.peek(range, { keysOnly: true }),
    get: (key) => peekKey(transaction, key),
  };
  const job = await findStateKey(reader, keys, { id, body, index }, UNCLAIMED_STATES);
  if (job !== null) transaction.dependOn(hasNotMoved(job));
  return job;
}

/** Reads a key from a transaction's snapshot without adding it to the read set. */
export async function peekKey(transaction: OpenTransaction, key: Bytes): Promise<KeyValue | null> {
  for await (const kv of transaction.peek({ key })) return kv;
  return null;
}

function readerAt(store: KeyValueStore, at: Snapshot): JobReader {
  return {
    getLikely: (likely) => store.getMany(likely, at),
    keysIn: (range) => store.range(range, { ...at, keysOnly: true }),
    get: (key) => store.get(key, at),
  };
}

async function findStateKey(
  reader: JobReader,
  keys: JobKeys,
  job: QueuedJob,
  scanned: readonly JobState[],
): Promise<StateKey | null> {
  const likely = await reader.getLikely(likelyKeys(keys, job));
  const kv = likely.find((each) => each !== null) ?? (await search(reader, keys, job.id, ['active', ...scanned]));
  if (kv === null) return null;
  const stateKey = keys.readLeniently(kv);
  return stateKey.state === 'active' ? { ...stateKey, revision: kv.createRevision } : stateKey;
}

function likelyKeys(keys: JobKeys, { id, body, index }: QueuedJob): string[] {
  const likely = index === null ? [] : [keys.indexed(index)];
  const first = firstPosition(id, body);
  if (first === null) return likely;
  const waiting = keys.stateKey('waiting', waitingPosition(first.micros, first.priority), id);
  return [...likely, waiting, keys.stateKey('delayed', sortableTimestamp(first.micros), id)];
}

async function search(
  reader: JobReader,
  keys: JobKeys,
  id: string,
  states: readonly JobState[],
): Promise<KeyValue | null> {
  for (const range of states.flatMap((state) => keys.stateRanges(state))) {
    for await (const { key, keyText } of reader.keysIn(range)) {
      if (keyText.endsWith(id) && keys.parse(keyText).id === id) return reader.get(key);
    }
  }
  return null;
}
