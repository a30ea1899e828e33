/**
 * Debounced jobs: a burst of values for one key runs once, and the latest value runs last.
 *
 * The jobs of a key form an internal group that runs one job at a time, and their ids share a prefix. An add is a
 * transaction that reads their keys under `_index/`, and then does one of three things:
 *
 * | The key has | The add |
 * | --- | --- |
 * | No unfinished job | Adds a job, and gives it the group's slot |
 * | A job that no worker holds | Replaces that job's value |
 * | Only an active job | Adds a blocked successor, which a dispatcher admits when the active job has ended |
 *
 * An older value must not come back from `failed/`. So an add discards the key's failed jobs, and marks the other older
 * jobs as superseded, which a retry checks. The mark is the job's outcome, written in advance.
 *
 * A key has no record of its own. A client that removes a job also deletes or overwrites all that is written here, even if its
 * release knows only groups.
 */

import { type JobProgress, progressFormat, withAllAttempts } from '../../../api/calls/job-record.ts';
import { untilAborted } from '../../../api/calls/until-aborted.ts';
import type { DeleteRequest, PutRequest } from '../../../api/kv_pb.ts';
import { rejectForCaller } from '../../../client/kv/caller-stack.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import { isTooLarge } from '../../../client/kv/transact/commit-if.ts';
import { type OpenTransaction, retryOnConflict } from '../../../client/kv/transact/transact.ts';
import { sortableTimestamp } from '../../names.ts';
import { discarding } from '../admin/remove-job.ts';
import { firstBlockedKey, keepGroupsChecked } from '../records/groups.ts';
import { largeBodyBytes } from '../records/job-body.ts';
import { type JobKeys, type StateKey, waitingPosition } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { UsedIds } from './used-ids.ts';

/** A value for a debounce key, and the job to add if no existing job can be updated with the value. */
export interface DebouncedJob {
  readonly json: string;
  readonly group: string;
  readonly idPrefix: string;
  readonly id: string;
  /** The job's position if it has no delay. */
  readonly micros: number;
  readonly progress: JobProgress;
}

/** The existing jobs of one debounce key. */
interface ExistingJobs {
  readonly activeIds: readonly string[];
  /** The waiting and delayed jobs, in the order in which they will run. */
  readonly unclaimed: readonly StateKey[];
  readonly failed: readonly StateKey[];
}

/** A call of `Queue.add`. */
interface Call extends PromiseWithResolvers<string> {
  readonly job: DebouncedJob;
  readonly signal: AbortSignal | undefined;
}

/** The state of one debounce key within a transaction: the latest value added, and the key's existing jobs. */
interface Burst {
  latest: DebouncedJob;
  readonly existing: Promise<ExistingJobs>;
}

/**
 * Pending adds by store, and then by the debounce key's slot prefix. Module-level, because one queue may have many
 * objects.
 */
const waitingCalls = new WeakMap<KeyValueStore, Map<string, Call[]>>();
const bursts = new WeakMap<OpenTransaction, Map<string, Burst>>();

/** Merges two adds for one debounce key: the first job, with the later value. */
export function withLaterValue(first: DebouncedJob, { json }: DebouncedJob): DebouncedJob {
  return { ...first, json };
}

export class Debouncer {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #outcomes: JobOutcomes;

  constructor(store: KeyValueStore, keys: JobKeys, outcomes: JobOutcomes) {
    this.#store = store;
    this.#keys = keys;
    this.#outcomes = outcomes;
  }

  /**
   * Adds a debounced value, and resolves with the id of the job that will run it. A client has one write in flight per
   * key, because conflict retries would reorder its calls. Calls that arrive meanwhile are coalesced into the next
   * write.
   */
  add(job: DebouncedJob, signal: AbortSignal | undefined): Promise<string> {
    const byKey = waitingCalls.get(this.#store) ?? new Map<string, Call[]>();
    waitingCalls.set(this.#store, byKey);
    const name = this.#keys.slots(job.group);
    const call = { job, signal, ...Promise.withResolvers<string>() };
    const waiting = byKey.get(name) ?? [];
    waiting.push(call);
    if (!byKey.has(name)) {
      byKey.set(name, waiting);
      void this.#writeAll(waiting, () => byKey.delete(name));
    }
    return untilAborted(call.promise, signal).catch((error) => rejectForCaller(error, signal));
  }

  /** Like `add`, as part of a transaction. */
  async addIn(transaction: OpenTransaction, job: DebouncedJob): Promise<string> {
    const byKey = bursts.get(transaction) ?? new Map<string, Burst>();
    bursts.set(transaction, byKey);
    const name = this.#keys.slots(job.group);
    const burst = byKey.get(name) ?? { latest: job, existing: this.#read(transaction, job) };
    byKey.set(name, burst);
    burst.latest = withLaterValue(burst.latest, job);
    const existing = await burst.existing;
    // Every add for this debounce key in a transaction writes the same keys, so the last add wins.
    return this.#write(transaction, burst.latest, existing);
  }

  async #writeAll(waiting: Call[], onEmpty: () => void): Promise<void> {
    await Promise.resolve(); // so that the calls of one synchronous loop share the first write too
    while (waiting.length > 0) {
      const calls = waiting.splice(0).filter(({ signal }) => !signal?.aborted);
      await this.#writeLatest(calls);
    }
    onEmpty();
  }

  /**
   * Writes the last call's value, and settles all the calls. A value that is too large, or whose call is aborted, fails
   * only its own call.
   */
  async #writeLatest(calls: Call[]): Promise<void> {
    for (let last = calls.at(-1); last !== undefined; last = calls.at(-1)) {
      const { signal } = last;
      const job = withLaterValue((calls[0] ?? last).job, last.job);
      const write = async (transaction: OpenTransaction): Promise<string> => {
        const id = await this.addIn(transaction, job);
        // Check for an abort after the reads. The caller may add a newer value after aborting, which conflicts with
        // this commit only if the reads came first.
        signal?.throwIfAborted();
        return id;
      };
      try {
        const id = await retryOnConflict(this.#store, write, {});
        for (const { resolve } of calls.splice(0)) resolve(id);
      } catch (error) {
        const concernsOnlyLast = isTooLarge(error) || error === signal?.reason;
        for (const { reject } of calls.splice(concernsOnlyLast ? -1 : 0)) reject(error);
      }
    }
  }

  /**
   * Reads a debounce key's jobs into the transaction's read set. A claim deletes a job's state key, and every other
   * move changes its index key, so either causes a conflict.
   */
  async #read(transaction: OpenTransaction, { group, idPrefix }: DebouncedJob): Promise<ExistingJobs> {
    const keys = this.#keys;
    const activeIds: string[] = [];
    const queued: (StateKey & { readonly createRevision: number })[] = [];
    for await (const index of transaction.range({ prefix: keys.index(idPrefix) })) {
      const id = index.keyText.slice(keys.index('').length);
      const [kv = null, slot = null] = await transaction.getMany([keys.indexed(index), keys.slots(group) + id]);
      if (kv !== null) queued.push({ ...keys.readLeniently(kv), createRevision: kv.createRevision });
      else if (slot !== null) activeIds.push(id);
    }
    // Filter by group, because a caller may have given an unrelated job an id with this prefix, as when a handler
    // reuses its job's id.
    const own = queued.filter(({ progress }) => progress.group === group);
    own.sort((a, b) => Number(a.isBlocked) - Number(b.isBlocked) || a.createRevision - b.createRevision);
    return {
      activeIds,
      unclaimed: own.filter(({ state }) => state !== 'failed'),
      failed: own.filter(({ state }) => state === 'failed'),
    };
  }

  #write(transaction: OpenTransaction, job: DebouncedJob, { activeIds, unclaimed, failed }: ExistingJobs): string {
    const [keys, outcomes] = [this.#keys, this.#outcomes];
    const taker = unclaimed.at(-1);
    const isSuccessor = taker === undefined && activeIds.length > 0;
    const id = taker?.id ?? job.id;
    const body = op.put(keys.body(id), job.json);
    const bodyBytes = largeBodyBytes(body.value);
    const olderIds = [...activeIds, ...unclaimed.slice(0, -1).map((older) => older.id)];
    const ids = [id, ...olderIds, ...failed.map((each) => each.id)];
    new UsedIds(transaction, keys).use(ids, 'add() with its debounceKey');
    buffer(transaction, [
      body,
      ...(taker === undefined ? this.#newJob(job, bodyBytes, isSuccessor) : this.#takeValue(taker, bodyBytes)),
      ...olderIds.map((older) => outcomes.supersede(older)),
    ]);
    if (isSuccessor) transaction.append(keys.groupsChecked, () => keepGroupsChecked(keys));
    for (const each of failed) transaction.append(keys.outcome(each.id), () => discarding(keys, outcomes, each));
    return id;
  }

  /**
   * Returns the writes that add a debounced job. A successor to an active job requests no check of its group, so that
   * no worker admits it early, whatever its `groupConcurrency`.
   */
  #newJob(job: DebouncedJob, bodyBytes: number | undefined, isSuccessor: boolean): Write[] {
    const keys = this.#keys;
    const { group, id, micros } = job;
    const progress = { ...job.progress, bodyBytes };
    if (isSuccessor)
      return keys.withIndex(id, op.put(firstBlockedKey(keys, group, id, micros), progressFormat.write(progress)));
    const { dueMicros, ...admitted } = progress;
    const enqueue =
      dueMicros === undefined
        ? keys.putIndexed('waiting', waitingPosition(micros, progress.priority), id, admitted)
        : keys.putIndexed('delayed', sortableTimestamp(dueMicros), id, admitted);
    return [op.put(keys.slots(group) + id, String(micros)), ...enqueue];
  }

  /**
   * Returns the state and index writes for an unclaimed job whose value is replaced. A claim reads the body itself, and
   * fails if the state key has changed, so the state key is rewritten only if necessary. Otherwise a steady stream of
   * values would keep the job from starting. The index key is written to fence a delayed duplicate of an earlier add.
   */
  #takeValue({ key, id, progress }: StateKey, bodyBytes: number = 0): Write[] {
    const keys = this.#keys;
    const isLarger = bodyBytes > (progress.bodyBytes ?? 0);
    const stateKey = op.put(
      key,
      progressFormat.write({
        ...withAllAttempts(progress),
        lastStall: undefined,
        bodyBytes: isLarger ? 2 * bodyBytes : progress.bodyBytes,
      }),
    );
    return [
      ...(isLarger || progress.attempts > 0 ? [stateKey] : []),
      keys.putIndex(id, stateKey.key),
      op.delete(keys.outcome(id)), // clears the superseded mark, in case the job's successor was cancelled
    ];
  }
}

type Write = PutRequest | DeleteRequest;

function buffer(transaction: OpenTransaction, writes: readonly Write[]): void {
  for (const write of writes) {
    if (write.type === 'put') transaction.put(write.key, write.value);
    else transaction.delete(write.key);
  }
}
