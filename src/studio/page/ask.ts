import type { Trace } from '../../kernel/traces/trace.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import type { OddsAt } from '../analysis/likely.ts';
import type { SearchOutcome } from '../analysis/search.ts';
import type { NothingFound } from '../analysis/verdict.ts';
import type { Edit, Run } from '../runs/run.ts';
import { allowedModules } from './consent.ts';
import type { Job, WorkerMessage, WorkRequest } from './work.ts';

/** A job that runs in a web worker, so that the page stays responsive. */
export interface WorkerTask<T> {
  /** Rejects if the job fails. Never settles after `stop`. */
  readonly result: Promise<T>;
  readonly stop: () => void;
}

/** Simulates one seed of a protocol or scenario. A failing run is shrunk first. */
export function simulateSeed(
  name: string,
  seed: number,
  onProgress: (done: string, fraction: number | null) => void = () => {},
): WorkerTask<Trace> {
  return runInWorker({ type: 'simulate', name, seed }, (message) => {
    if (message.type === 'progress') onProgress(message.done, message.fraction);
    return message.type === 'simulated' ? message.trace : null;
  });
}

/** Finds the run that shows a built-in protocol working, or the shortest counterexample of its buggy variant. */
export function findLessonRun(name: string, type: 'working' | 'mistake'): WorkerTask<Trace> {
  return runInWorker({ type, name }, (message) => (message.type === 'simulated' ? message.trace : null));
}

/** Model checks the correct variant of a built-in protocol. */
export function searchProtocol(name: string): WorkerTask<NothingFound> {
  return runInWorker({ type: 'whole', name }, (message) =>
    message.type === 'searched' && message.result.type === 'nothing' ? message.result : null,
  );
}

/** Finds the initial state from which a module's shortest counterexample starts. */
export function findFailingStart(name: string): WorkerTask<readonly Edit[]> {
  return runInWorker({ type: 'start', name }, (message) => (message.type === 'start' ? message.edits : null));
}

/** Model checks from the current step. Pass the result's `choices` to `Run.take` to reach the violation. */
export function searchFromHere(
  run: Run,
  budgets: Budgets,
  onProgress: (states: number) => void = () => {},
): WorkerTask<SearchOutcome> {
  return runInWorker({ type: 'search', budgets, ...momentOf(run) }, (message) => {
    if (message.type === 'states') onProgress(message.states);
    return message.type === 'searched' ? message.result : null;
  });
}

/**
 * Estimates the probability of a violation at steps up to the position `at`. Calls `onOdds` with each estimate as it
 * arrives.
 */
export function findOdds(
  run: Pick<Run, 'branch' | 'at'>,
  onOdds: (odds: OddsAt) => void,
): WorkerTask<readonly OddsAt[]> {
  const all: OddsAt[] = [];
  return runInWorker({ type: 'odds', ...momentOf(run) }, (message) => {
    if (message.type === 'odds') {
      all.push(message.odds);
      onOdds(message.odds);
    }
    return message.type === 'done' ? all : null;
  });
}

/**
 * Runs a job in a new web worker.
 * @param read  called for each message from the worker. Returns the job's result, or null if the message only reports
 *   progress.
 */
function runInWorker<T>(job: Job, read: (message: WorkerMessage) => T | null): WorkerTask<T> {
  const worker = new Worker(new URL('./work.ts', import.meta.url), { type: 'module' });
  const result = new Promise<T>((resolve, reject) => {
    worker.onerror = ({ message }) => reject(new Error(message));
    worker.onmessage = ({ data }: MessageEvent<WorkerMessage>) => {
      const found = read(data);
      if (data.type === 'failed') reject(new Error(data.why));
      else if (found !== null) resolve(found);
      else return;
      worker.terminate();
    };
  });
  worker.postMessage({ job, allowedModules: allowedModules() } satisfies WorkRequest);
  return { result, stop: () => worker.terminate() };
}

/**
 * Returns the trace up to the current step. Later steps with the same timestamp are included, so that an action that
 * spans several steps is not cut in half.
 */
function momentOf({ branch, at }: Pick<Run, 'branch' | 'at'>): { readonly trace: Trace; readonly at: number } {
  const { header, steps } = branch.trace;
  let end = at;
  while (end < steps.length && steps[end]?.at === (steps[at - 1]?.at ?? 0)) end += 1;
  return { trace: { header, steps: steps.slice(0, end) }, at };
}
