import { LeaseLostError } from '../errors.ts';
import type { Store } from '../store.ts';
import type { Ending, HeldJob, Job } from './held-job.ts';
import type { JobKeys } from './job-keys.ts';
import { Shift } from './shift.ts';
import { isPassing } from './until-answered.ts';

/** Does the jobs of a queue, until it is closed. */
export interface Worker extends AsyncDisposable {
  /** Aborts when it takes no more jobs: because it was closed, or for an error, which is the reason then. */
  readonly signal: AbortSignal;
  /** Takes no more jobs, and resolves when those are over that it has. */
  close(): Promise<void>;
}

export interface Work<T> {
  readonly handler: (job: Job<T>) => Promise<void>;
  readonly concurrency: number;
  readonly ttlSeconds: number;
  readonly ending: Ending;
}

const PAUSE_MS = 100;

export class QueueWorker<T> implements Worker {
  readonly #store: Store;
  readonly #keys: JobKeys;
  readonly #work: Work<T>;
  readonly #closing: AbortController = new AbortController();
  readonly #over: AbortController = new AbortController();
  readonly #underway: Set<Promise<void>> = new Set();
  readonly #ended: Promise<void>;
  #shift: Shift<T> | null = null;

  constructor(store: Store, keys: JobKeys, work: Work<T>) {
    this.#store = store;
    this.#keys = keys;
    this.#work = work;
    this.#ended = this.#run();
  }

  get signal(): AbortSignal {
    return this.#over.signal;
  }

  close(): Promise<void> {
    this.#closing.abort();
    return this.#ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const { clock } = this.#store;
    const { signal } = this.#closing;
    const letProcessEnd = clock.keepProcess();
    while (!signal.aborted && !this.signal.aborted) {
      await this.#workUnderLease().catch((error: unknown) => {
        if (!signal.aborted && !(error instanceof LeaseLostError || isPassing(error))) this.#over.abort(error);
      });
      await clock.wait(PAUSE_MS, signal).catch(() => {});
    }
    this.#over.abort();
    await this.#idle();
    letProcessEnd();
  }

  /** Waits until no job is under way. A job that ends may still start the next. */
  async #idle(): Promise<void> {
    while (this.#underway.size > 0) await Promise.all(this.#underway);
  }

  async #workUnderLease(): Promise<void> {
    const closing = this.#closing.signal;
    const lease = await this.#store.lease(this.#work.ttlSeconds, { signal: closing });
    const room = (): number => this.#work.concurrency - this.#underway.size;
    try {
      this.#shift = new Shift(this.#store, this.#keys, lease, this.#work.ending, room, (job) => this.#begin(job));
      await this.#shift.run(AbortSignal.any([closing, lease.signal]));
    } finally {
      // Who closes a worker has it finish what it has, which the lease is for.
      if (closing.aborted) await this.#idle();
      await lease.close();
    }
  }

  #begin(job: HeldJob<T>): Promise<void> {
    const doing = this.#do(job).finally(() => {
      this.#underway.delete(doing);
      this.#shift?.wake();
    });
    this.#underway.add(doing);
    return doing;
  }

  async #do(job: HeldJob<T>): Promise<void> {
    const { ending, handler } = this.#work;
    try {
      if (job.attempt > ending.attempts) throw new Error(`its worker died at attempt ${ending.attempts}, the last`);
      await handler(job);
      if (!job.isOver) await this.#shift?.finish(job);
    } catch (error) {
      // If this can't be written, the job comes back when the lease ends; a lost job is somebody else's.
      if (!job.isOver) await job.failed(error).catch(() => {});
    }
  }
}
