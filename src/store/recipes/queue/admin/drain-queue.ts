/**
 * Removes the jobs of a queue, or of one group, that were waiting or delayed at a revision.
 *
 * A pass reads the blocked, then the delayed, then the claimable jobs. Jobs move only in that direction unless a worker
 * runs them, so none escapes, and a group's slot is freed only when no old job is left to take it. Each range is read
 * from a snapshot, so producers cannot prolong a pass. Passes repeat until one removes nothing, which catches the jobs
 * whose attempt has failed meanwhile. There are at least two, because a job of a paused group can move back once.
 */
import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import { prefixEnd, toKey } from '../../../client/kv/bytes.ts';
import { RefusedError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { scan } from '../../../client/kv/scan.ts';
import { commitEach, inBatches, yieldToEventLoop } from '../batches.ts';
import type { JobKeys, StateKey } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { findJobAt } from './find-job.ts';
import { readAdmittedJobs } from './group-jobs.ts';
import { cancelUnclaimed } from './remove-job.ts';

/**
 * Number of drained jobs that get their own outcome record. Beyond it, each batch shares one record, because outcomes
 * take more space than small jobs.
 */
const OWN_OUTCOMES_MAX = 1_000;

/** The state from which a later request resumes a drain. */
export interface DrainCursor {
  readonly revision: number;
  /** The key at which the pass continues, as a byte string, or '' at its start. */
  readonly start: string;
  readonly removed: number;
  /** Value of `removed` when the current pass began, or null during the first pass. */
  readonly removedBeforePass: number | null;
}

/** Drains a queue or group, and yields a resume cursor after each batch. */
export async function* drainQueue(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  { revision, start, removed, removedBeforePass }: DrainCursor,
  options: CallOptions,
  group?: string,
): AsyncGenerator<DrainCursor> {
  const admitted = group === undefined ? [...keys.stateRanges('delayed'), ...keys.claimable] : [];
  const requests = keys.groupRequests(group);
  const prefixes = [keys.blocked(group), ...admitted.map(({ prefix }) => prefix), requests];
  /** Cancels a batch of jobs. Resolves with false if a job changed state before it could be removed. */
  const remove = async (batch: readonly KeyValue[]): Promise<boolean> => {
    const jobs = await unclaimedAt(store, keys, batch, revision, options);
    const count = await cancelUnclaimed(store, keys, outcomes, jobs, removed >= OWN_OUTCOMES_MAX, options);
    removed += count;
    return count === jobs.length;
  };
  const removeAdmitted = async (name: string): Promise<void> => {
    const { waiting, delayed } = await readAdmittedJobs(store, keys, name, options);
    for await (const batch of inBatches([...delayed, ...waiting]))
      if (!(await remove(batch))) return removeAdmitted(name);
  };
  for (;;) {
    const current = prefixes.findIndex((prefix) => start.startsWith(prefix));
    for (const prefix of prefixes.slice(Math.max(0, current))) {
      if (prefix === requests && group !== undefined && !start.startsWith(prefix)) {
        await removeAdmitted(group);
        yield { revision, start: prefix, removed, removedBeforePass };
      }
      const range = { from: fromByteString(start.startsWith(prefix) ? start : prefix), to: prefixEnd(toKey(prefix)) };
      for await (const batch of inBatches(scan(store, range, options))) {
        if (prefix === requests) await forgetEmptyGroups(store, keys, batch, options);
        else await remove(batch);
        await yieldToEventLoop(store);
        yield { revision, start: toByteString(batch.at(-1)?.key ?? range.from), removed, removedBeforePass };
      }
    }
    if (removed === removedBeforePass) return;
    [start, removedBeforePass] = ['', removed];
  }
}

/**
 * Returns the jobs of a batch that existed and were unclaimed at `revision`. Each state change creates a new state key,
 * so only the body's revision distinguishes a moved job from a new one.
 */
async function unclaimedAt(
  store: KeyValueStore,
  keys: JobKeys,
  batch: readonly KeyValue[],
  revision: number,
  options: CallOptions,
): Promise<StateKey[]> {
  const jobs = batch.map((kv) => keys.readLeniently(kv)).filter(({ id }) => id !== '');
  const reads = jobs
    .filter((job) => job.revision > revision)
    .map(({ id }) => op.get(keys.body(id), { keysOnly: true }));
  const bodies = (await commitEach(store, reads, options)).flatMap(keysRead);
  const old = new Set(bodies.filter((body) => body.modRevision <= revision).map(({ keyText }) => keyText));
  const wasUnclaimed = async ({ id, progress }: StateKey): Promise<boolean> => {
    if (progress.attempts === 0 && progress.startedAtMs === undefined && progress.error === undefined) return true;
    try {
      const found = await findJobAt(store, keys, id, { ...options, revision }, ['failed']);
      return found.type !== 'queued' || !['active', 'failed'].includes(found.stateKey.state);
    } catch (error) {
      // unknown after a compaction, so keep the job
      if (error instanceof RefusedError && error.code === 'compacted') return false;
      throw error;
    }
  };
  const unclaimed: StateKey[] = [];
  for (const job of jobs) {
    if (job.revision <= revision || (old.has(keys.body(job.id)) && (await wasUnclaimed(job)))) unclaimed.push(job);
  }
  return unclaimed;
}

/**
 * Deletes the pending check requests of groups that have no blocked job. Otherwise workers would process them all
 * before reaching a new group.
 */
async function forgetEmptyGroups(
  store: KeyValueStore,
  keys: JobKeys,
  requests: readonly KeyValue[],
  options: CallOptions,
): Promise<void> {
  const deletes = requests.map(({ key, keyText }) => {
    const group = decodeURIComponent(keys.parse(keyText).ownerOrTime);
    return op.txn({
      compares: [compare.version({ prefix: keys.blocked(group) }).equals(0)],
      success: [op.delete(key)],
    });
  });
  await commitEach(store, deletes, options);
}
