import { Worker } from 'node:worker_threads';
import type { Mutant } from './mutants.ts';

/** The work that a job took, or may take: the states of the largest check, and the steps of the longest seed of `sim`. */
export interface Size {
  states: number;
  steps: number;
}

export interface Job {
  readonly folder: string;
  /** Null runs the entry as it is. */
  readonly mutant: Pick<Mutant, 'file' | 'source'> | null;
  readonly bound: Size;
  /** Runs only the tests whose names start with this. They are `sim`, `check` and `checks/NAME`. Default: all. */
  readonly only?: string;
}

/** `unbounded` is inconclusive: nothing failed, but `check` or `sim` did not end within its bound. */
export type Verdict = { readonly type: 'survived' } | { readonly type: 'caught' | 'unbounded'; readonly by: string };

export interface JobResult {
  readonly type: 'done';
  readonly verdict: Verdict;
  readonly size: Size;
}

export type WorkerMessage = JobResult | { readonly type: 'progress' };

const HEAP_MB_MAX = 1024;
const WATCHDOG_INTERVAL_MS = 250;
const STALL_CPU_MS_DEFAULT = 15_000;

/**
 * Runs one job at a time in a worker thread. A handler that loops forever never reaches the bounds on states and
 * steps, so a watchdog replaces a worker that makes no progress. It measures CPU time, which a busy machine does not
 * inflate.
 */
export class Runner {
  readonly #stallCpuMs: number;
  #worker: Worker | null = null;

  constructor(stallCpuMs: number = STALL_CPU_MS_DEFAULT) {
    this.#stallCpuMs = stallCpuMs;
  }

  async run(job: Job): Promise<JobResult> {
    this.#worker ??= new Worker(new URL('worker.ts', import.meta.url), {
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
    });
    const worker = this.#worker;
    const { promise, resolve, reject } = Promise.withResolvers<JobResult | string>();
    let progressAtMs = cpuMs();
    const watchdog = setInterval(() => {
      if (job.mutant !== null && cpuMs() - progressAtMs > this.#stallCpuMs) resolve('endless loop');
    }, WATCHDOG_INTERVAL_MS);
    const onMessage = (message: WorkerMessage): void => {
      progressAtMs = cpuMs();
      if (message.type === 'done') resolve(message);
    };
    const onError = (error: NodeJS.ErrnoException): void =>
      error.code === 'ERR_WORKER_OUT_OF_MEMORY' ? resolve('out of memory') : reject(error);
    worker.on('message', onMessage).on('error', onError).postMessage(job);
    try {
      const result = await promise;
      if (typeof result !== 'string') return result;
      await this.close();
      return { type: 'done', verdict: { type: 'unbounded', by: result }, size: job.bound };
    } finally {
      clearInterval(watchdog);
      worker.off('message', onMessage).off('error', onError);
    }
  }

  async close(): Promise<void> {
    await this.#worker?.terminate();
    this.#worker = null;
  }
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
