/**
 * Waits for the results of a queue's jobs.
 *
 * In every release, a job ends in a transaction that deletes its body or its key under `active/`. So a call reads its job
 * once, and again at the revision of each such deletion. Calls share a watch on the queue's deletions, which carry no
 * values. Those with `onProgress` share another, and watch the active jobs too.
 *
 * A watch starts before the first read, and ends with the last call. After a compaction, a call starts over.
 */

import type { JobOutcome } from '../../../api/calls/job-record.ts';
import { untilAborted } from '../../../api/calls/until-aborted.ts';
import { rejectForCaller } from '../../../client/kv/caller-stack.ts';
import { type Change, DELETES_ONLY } from '../../../client/kv/change.ts';
import { JobError, RefusedError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import type { Selection } from '../../../client/kv/selection.ts';
import { inBackground } from '../../../client/kv/traces.ts';
import { retryTransient } from '../../retry.ts';
import { findJobAt } from '../admin/find-job.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { callListener } from '../worker/job-events.ts';

export interface ResultOptions extends CallOptions {
  /** Called with the job's current progress, if it has any, and with each later one that is stored. Default: none. */
  readonly onProgress?: (progress: unknown) => unknown;
}

/** The watch events for one job that a `result()` call has not handled yet, each list in revision order. */
interface Subscription {
  readonly deletions: Change[];
  /** Events on the job's keys under `active/`. They come from other watches, so they may lag or lead `deletions`. */
  readonly claims: Change[];
  wake(): void;
}

interface SharedWatch {
  readonly subscriptions: Map<string, Set<Subscription>>;
  /** Aborts with the error that ended the watch, or when its last subscription ends. */
  readonly ended: AbortController;
  readonly started: PromiseWithResolvers<void>;
}

type ProgressListener = (progress: unknown) => void;

export class JobResults {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  /** The shared watches, keyed by whether their subscribers want progress reports. */
  readonly #watches: Map<boolean, SharedWatch> = new Map();

  constructor(store: KeyValueStore, keys: JobKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  async wait(id: string, { signal, onProgress }: ResultOptions): Promise<unknown> {
    let lastReported: string | undefined;
    const report: ProgressListener = (progress) => {
      if (onProgress === undefined || progress === undefined || JSON.stringify(progress) === lastReported) return;
      lastReported = JSON.stringify(progress);
      callListener(`onProgress of job "${id}"`, () => onProgress(progress));
    };
    for (;;) {
      signal?.throwIfAborted();
      try {
        const outcome = await this.#subscribed(id, signal, onProgress === undefined ? null : report);
        report(outcome?.reported);
        return resultOf(id, outcome);
      } catch (error) {
        if (!(error instanceof RefusedError && error.code === 'compacted')) return rejectForCaller(error, signal);
      }
    }
  }

  async #subscribed(
    id: string,
    signal: AbortSignal | undefined,
    report: ProgressListener | null,
  ): Promise<JobOutcome | null> {
    const { subscriptions, ended, started } = this.#sharedWatch(report !== null);
    const subscription: Subscription = { deletions: [], claims: [], wake: () => {} };
    const ofJob = subscriptions.get(id) ?? new Set();
    subscriptions.set(id, ofJob.add(subscription));
    const stop = AbortSignal.any(signal === undefined ? [ended.signal] : [ended.signal, signal]);
    try {
      await untilAborted(started.promise, stop);
      return await this.#follow(id, subscription, report, stop);
    } finally {
      ofJob.delete(subscription);
      if (ofJob.size === 0) subscriptions.delete(id);
      if (subscriptions.size === 0) ended.abort();
    }
  }

  /** Resolves with the job's outcome, or with null if only its deduplication record shows that it has completed. */
  async #follow(
    id: string,
    subscription: Subscription,
    report: ProgressListener | null,
    signal: AbortSignal,
  ): Promise<JobOutcome | null> {
    const [store, keys] = [this.#store, this.#keys];
    const { deletions, claims } = subscription;
    const read = (revision: number) =>
      retryTransient(store.clock, signal, () => findJobAt(store, keys, id, { revision, signal }, ['failed']));
    /** Reports the progress of one attempt until `find` returns a change. */
    const until = async (after: number, find: () => Change | undefined): Promise<Change> => {
      for (;;) {
        for (const list of [deletions, claims]) while (list[0] !== undefined && list[0].revision <= after) list.shift();
        const found = find();
        if (found !== undefined) return found;
        const kv = claims[0]?.type === 'put' ? claims.shift()?.kv : null;
        if (kv) report?.(keys.readLeniently(kv).progress.reported);
        else await untilAborted(new Promise<void>((resolve) => Object.assign(subscription, { wake: resolve })), signal);
      }
    };
    for (let job = await read(0); ;) {
      if (job.type === 'removed') return job.outcome;
      if (job.type === 'missing') throw notFound(id);
      if (job.type === 'queued') {
        report?.(job.stateKey.progress.reported);
        if (job.stateKey.state === 'failed') throw failed(id, job.stateKey.progress);
      }
      const after = job.revision;
      const { revision } = await until(after, () => deletions[0]);
      job = await read(revision);
      const endsAttempt = (each: Change) => each.revision === revision && keys.identify(each.keyText).kind === 'active';
      if (report !== null && deletions.some(endsAttempt))
        await until(after, () => (claims[0]?.type === 'delete' ? claims[0] : undefined));
    }
  }

  #sharedWatch(hasProgress: boolean): SharedWatch {
    const running = this.#watches.get(hasProgress);
    if (running !== undefined && !running.ended.signal.aborted) return running;
    const watch: SharedWatch = {
      subscriptions: new Map(),
      ended: new AbortController(),
      started: Promise.withResolvers(),
    };
    this.#watches.set(hasProgress, watch);
    inBackground(() => this.#dispatch(watch, hasProgress)).catch((error: unknown) => watch.ended.abort(error));
    return watch;
  }

  async #dispatch({ subscriptions, ended: { signal }, started }: SharedWatch, hasProgress: boolean): Promise<void> {
    const [store, keys] = [this.#store, this.#keys];
    const { revision } = await retryTransient(store.clock, signal, () =>
      store.commit({ success: [op.count(keys.paused)] }, { signal }),
    );
    started.resolve();
    const forward = async (range: Selection, list: 'deletions' | 'claims'): Promise<void> => {
      const options = { revision: revision + 1, signal, [DELETES_ONLY]: list === 'deletions' };
      for await (const change of store.watch(range, options)) {
        const { kind, id } = keys.identify(change.keyText);
        if (kind !== 'active' && kind !== 'body') continue;
        for (const subscription of subscriptions.get(id) ?? []) {
          subscription[list].push(change);
          subscription.wake();
        }
      }
    };
    const active = hasProgress ? keys.stateRanges('active') : [];
    await Promise.all([forward(keys.resultRange, 'deletions'), ...active.map((range) => forward(range, 'claims'))]);
  }
}

function resultOf(id: string, outcome: JobOutcome | null): unknown {
  if (outcome?.state === 'cancelled') throw new JobError('jobCancelled', id, 'was cancelled');
  if (outcome?.state === 'discarded') throw failed(id, outcome);
  if (outcome?.error !== undefined)
    throw new JobError('resultNotStored', id, `completed, but its result was not stored: ${outcome.error}`);
  return outcome?.result;
}

function failed(id: string, { attempts, error }: Pick<JobOutcome, 'attempts' | 'error'>): JobError {
  return new JobError('jobFailed', id, `failed at attempt ${attempts}: ${error}`);
}

function notFound(id: string): JobError {
  const advice = 'check the id and the queue, or raise keepResultsMs';
  return new JobError('jobNotFound', id, `does not exist, or its outcome has expired or was not stored: ${advice}`);
}
