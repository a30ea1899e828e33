/**
 * Waits for the results of a queue's jobs.
 *
 * A call reads the job once, and then follows one watch on the whole queue, which all calls share. The watch starts before
 * that read, and ends with the last call. If it falls behind compaction, it starts again and each call reads again.
 */

import { rejectForCaller } from '../../../kv/caller-stack.ts';
import type { Change } from '../../../kv/change.ts';
import { JobError, RefusedError } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { op } from '../../../kv/operations.ts';
import type { CallOptions } from '../../../kv/options/call-options.ts';
import { inBackground } from '../../../kv/traces.ts';
import { untilAborted } from '../../../kv/until-aborted.ts';
import { retryTransient } from '../../retry.ts';
import { findJob } from '../admin/find-job.ts';
import { isBlank } from '../records/job-body.ts';
import type { JobKeys, StateKey } from '../records/job-keys.ts';
import { type JobOutcome, outcomeFormat } from '../records/job-record.ts';
import { callListener } from '../worker/job-events.ts';

export interface ResultOptions extends CallOptions {
  /** Called with the job's current progress, if it has any, and with each later one that is stored. Default: none. */
  readonly onProgress?: (progress: unknown) => unknown;
}

type JobEvent =
  | { readonly type: 'state'; readonly revision: number; readonly stateKey: StateKey }
  | { readonly type: 'outcome'; readonly revision: number; readonly kv: KeyValue }
  | { readonly type: 'removed'; readonly revision: number; readonly isCompleted: boolean };

/** The events of one job that one call has not handled yet. */
interface Subscription {
  readonly events: JobEvent[];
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
  #watch: SharedWatch | null = null;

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
        const outcome = await this.#subscribed(id, signal, report);
        report(outcome?.reported);
        return resultOf(id, outcome);
      } catch (error) {
        if (!(error instanceof RefusedError && error.code === 'compacted')) return rejectForCaller(error, signal);
      }
    }
  }

  async #subscribed(id: string, signal: AbortSignal | undefined, report: ProgressListener): Promise<JobOutcome | null> {
    if (this.#watch === null || this.#watch.ended.signal.aborted) this.#watch = this.#startWatch();
    const { subscriptions, ended, started } = this.#watch;
    const subscription: Subscription = { events: [], wake: () => {} };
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
    report: ProgressListener,
    signal: AbortSignal,
  ): Promise<JobOutcome | null> {
    const { clock } = this.#store;
    const first = await retryTransient(clock, signal, () =>
      findJob(this.#store, this.#keys, id, { signal }, ['failed']),
    );
    if (first.type === 'removed') return first.outcome;
    if (first.type === 'missing') throw notFound(id);
    if (first.type === 'queued') observe(first.stateKey, report);
    for (;;) {
      const event = subscription.events.shift();
      if (event === undefined) {
        await untilAborted(new Promise<void>((resolve) => Object.assign(subscription, { wake: resolve })), signal);
      } else if (event.revision <= first.revision) {
        // The read has seen this change.
      } else if (event.type === 'state') {
        observe(event.stateKey, report);
      } else if (event.type === 'outcome') {
        return outcomeFormat.read(event.kv);
      } else {
        // An outcome is written together with the removal, but its event may come second.
        const at = { revision: event.revision, signal };
        const outcome = await retryTransient(clock, signal, () => this.#store.get(this.#keys.outcome(id), at));
        if (outcome?.modRevision === event.revision) return outcomeFormat.read(outcome);
        if (event.isCompleted) return null;
        throw notFound(id);
      }
    }
  }

  #startWatch(): SharedWatch {
    const watch: SharedWatch = {
      subscriptions: new Map(),
      ended: new AbortController(),
      started: Promise.withResolvers(),
    };
    inBackground(() => this.#dispatch(watch)).catch((error: unknown) => watch.ended.abort(error));
    return watch;
  }

  async #dispatch({ subscriptions, ended: { signal }, started }: SharedWatch): Promise<void> {
    const store = this.#store;
    const { revision } = await retryTransient(store.clock, signal, () =>
      store.commit({ success: [op.count(this.#keys.paused)] }, { signal }),
    );
    started.resolve();
    for await (const change of store.watch(this.#keys.resultRange, { revision: revision + 1, signal })) {
      const { kind, id } = this.#keys.identify(change.keyText);
      for (const subscription of subscriptions.get(id) ?? []) {
        const event = this.#toEvent(kind, change);
        if (event === null) break;
        subscription.events.push(event);
        subscription.wake();
      }
    }
  }

  #toEvent(kind: string, { kv, revision }: Change): JobEvent | null {
    if (kind === 'body')
      return kv === null || isBlank(kv) ? { type: 'removed', revision, isCompleted: kv !== null } : null;
    if (kv === null) return null;
    if (kind === 'completed') return { type: 'outcome', revision, kv };
    return kind === 'active' || kind === 'failed'
      ? { type: 'state', revision, stateKey: this.#keys.readLeniently(kv) }
      : null;
  }
}

/** @throws JobError if the job has failed */
function observe({ id, state, progress }: StateKey, report: ProgressListener): void {
  report(progress.reported);
  if (state === 'failed') throw failed(id, progress);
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
