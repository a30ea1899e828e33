/** Retries and discards failed jobs, in batches. */

import { isRecord } from '../../../../kernel/is-object.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import { withAllAttempts } from '../../../api/calls/job-record.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import { InvalidArgumentError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { CALL_OPTIONS, type CallOptions } from '../../../client/kv/options/call-options.ts';
import { checkOptions, itemOptions } from '../../../client/kv/options/check-options.ts';
import { scan } from '../../../client/kv/scan.ts';
import { distinctMicros, wallMicros } from '../../names.ts';
import { commitEach, inBatches, yieldToEventLoop } from '../batches.ts';
import { isDebounceGroup } from '../records/debounce-keys.ts';
import { appendToGroup, hasNoLaterTime, LAST_LANE, lanePrefix } from '../records/groups.ts';
import { toId } from '../records/job-ids.ts';
import { type JobKeys, move, type StateKey, waitingPosition } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { findJob } from './find-job.ts';
import { discardJobs } from './remove-job.ts';

type Action = 'retry' | 'discard';

interface FailedJobSelection extends CallOptions {
  /** Id of the selected job, or null to select all failed jobs. */
  readonly id: string | null;
}

/**
 * Parses which failed jobs a call selects. Only a call with no arguments, or only `{ signal }`, selects all, so that an
 * unset or empty id cannot do so by accident.
 */
export function toSelection(call: string, given: readonly unknown[]): FailedJobSelection {
  if (given.length === 0) return { id: null };
  const [first, options = {}, surplus] = given;
  if (given.length === 1 && isRecord(first) && Object.hasOwn(first, 'signal')) {
    checkOptions(call, first, CALL_OPTIONS);
    return { id: null, signal: (first as CallOptions).signal };
  }
  if (isRecord(first)) {
    const forms = "a job's id, or for every failed job no argument or only { signal }";
    throw new InvalidArgumentError(`${call} takes ${forms}: got ${describe(first)}`);
  }
  const { signal } = itemOptions(call, options as CallOptions, surplus, CALL_OPTIONS);
  if (first !== undefined) return { id: toId(first), signal };
  throw new InvalidArgumentError(
    `${call} got undefined as the job's id: for every failed job, call it without an argument, or with only { signal }`,
  );
}

/**
 * Retries or discards failed jobs. Each method resolves with the number of jobs affected, and skips jobs that changed
 * concurrently.
 */
export class FailedJobChanges {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #outcomes: JobOutcomes;

  constructor(store: KeyValueStore, keys: JobKeys, outcomes: JobOutcomes) {
    this.#store = store;
    this.#keys = keys;
    this.#outcomes = outcomes;
  }

  async change(action: Action, { id, signal }: FailedJobSelection): Promise<number> {
    const [store, keys, options] = [this.#store, this.#keys, { signal }];
    if (id !== null) {
      const job = await findJob(store, keys, id, options, ['failed']);
      const isFailed = job.type === 'queued' && job.stateKey.state === 'failed';
      return isFailed ? await this.#changeBatch(action, [job.stateKey], options) : 0;
    }
    // Read the current revision, to exclude jobs that fail again during the scan.
    const { revision: maxCreateRevision } = await store.commit({ success: [op.count(keys.paused)] }, options);
    let changed = 0;
    for (const range of keys.stateRanges('failed'))
      changed += await this.changeScanned(action, scan(store, range, { maxCreateRevision, signal }), options);
    return changed;
  }

  /** @param stateKeys  in the order in which the jobs are to run */
  async changeScanned(action: Action, stateKeys: AsyncIterable<KeyValue>, options: CallOptions): Promise<number> {
    let changed = 0;
    for await (const batch of inBatches(stateKeys)) {
      const jobs = batch.map((kv) => this.#keys.readLeniently(kv)).filter(({ id }) => id !== '');
      // An id can fail twice if its body was deleted by hand, but a transaction may write each key only once.
      const areDistinct = new Set(jobs.map(({ id }) => id)).size === jobs.length;
      for (const part of areDistinct ? [jobs] : jobs.map((job) => [job]))
        changed += await this.#changeBatch(action, part, options);
      await yieldToEventLoop(this.#store);
    }
    return changed;
  }

  async #changeBatch(action: Action, jobs: readonly StateKey[], options: CallOptions): Promise<number> {
    const discard = (some: readonly StateKey[]) => discardJobs(this.#store, this.#keys, this.#outcomes, some, options);
    if (action === 'discard') return await discard(jobs);
    // Try only each group's first lane first, which usually suffices. Offering every lane repeats the job's record,
    // with its error, once per lane.
    const others = await this.#requeue(jobs, distinctMicros(this.#store.clock), options);
    const inGroups = others.filter(({ progress }) => progress.group !== undefined);
    const left = await this.#requeue(inGroups, null, options);
    // A job whose debounce key has a newer value must never run again.
    await discard(left.filter(({ progress }) => isDebounceGroup(progress.group)));
    return jobs.length - others.length + inGroups.length - left.length;
  }

  /**
   * Requeues jobs at the end of their queue or group, unless their debounce key has a newer value. Resolves with the
   * jobs that were not requeued.
   * @param firstLaneMicros  null to use any lane. Otherwise a grouped job is requeued only if its first lane has no job
   * at or after this time. All jobs use the same time, so that none overtakes an earlier job that is left over.
   */
  async #requeue(jobs: readonly StateKey[], firstLaneMicros: number | null, options: CallOptions): Promise<StateKey[]> {
    const [keys, { clock }] = [this.#keys, this.#store];
    const moves = jobs.map((job): Operation => {
      const progress = withAllAttempts(job.progress);
      const { group, priority } = progress;
      if (group === undefined)
        return move(job, keys.putIndexed('waiting', waitingPosition(wallMicros(clock), priority), job.id, progress));
      const conditions = isDebounceGroup(group) ? [compare.version(keys.outcome(job.id)).equals(0)] : [];
      if (firstLaneMicros !== null) conditions.push(hasNoLaterTime(lanePrefix(keys, group, 0), firstLaneMicros));
      const lastLane = firstLaneMicros === null ? LAST_LANE : 0;
      return move(job, appendToGroup(keys, group, job.id, progress, distinctMicros(clock), lastLane), ...conditions);
    });
    const results = await commitEach(this.#store, moves, options);
    const isMoved = results.map((result) => result.type === 'txn' && result.succeeded);
    return jobs.filter((_, index) => !isMoved[index]);
  }
}
