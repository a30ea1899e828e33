import type { Trace } from '../../kernel/index.ts';
import type { OddsAt } from '../likely.ts';
import type { Run } from '../run.ts';
import type { Searched } from '../search.ts';
import { allowedModules } from './consent.ts';
import type { Answer, Question, WorkRequest } from './work.ts';

/** A worker does this beside the page, which stays quick. */
export interface Work<T> {
  /** Rejects with an `Error` that says why. Never settles if the work is stopped. */
  readonly answer: Promise<T>;
  readonly stop: () => void;
}

/** Makes the run of a protocol or a scenario that a seed leads to. If it fails, it is made smaller first. */
export function simulateSeed(name: string, seed: number, onProgress: (done: string) => void = () => {}): Work<Trace> {
  return ask({ type: 'simulate', name, seed }, (answer) => {
    if (answer.type === 'progress') onProgress(answer.done);
    return answer.type === 'simulated' ? answer.trace : null;
  });
}

/** Finds the shortest run into the mistake of an entry of the catalogue. */
export function findMistake(name: string): Work<Trace> {
  return ask({ type: 'mistake', name }, (answer) => (answer.type === 'simulated' ? answer.trace : null));
}

/** Searches every order of events in an entry of the catalogue, without its mistake. */
export function searchProtocol(name: string): Work<Searched> {
  return ask({ type: 'whole', name }, (answer) => (answer.type === 'searched' ? answer.result : null));
}

/** Searches all that can follow the current moment. The `choices` of a result lead to it from here, by `Run.take`. */
export function searchFromHere(run: Run, onProgress: (states: number) => void = () => {}): Work<Searched> {
  return ask({ type: 'search', ...momentOf(run) }, (answer) => {
    if (answer.type === 'states') onProgress(answer.states);
    return answer.type === 'searched' ? answer.result : null;
  });
}

/** Finds out how likely it was at each moment up to here that something breaks; `onOdds` hears of one after another. */
export function findOdds(run: Run, onOdds: (odds: OddsAt) => void): Work<readonly OddsAt[]> {
  const all: OddsAt[] = [];
  return ask({ type: 'odds', ...momentOf(run) }, (answer) => {
    if (answer.type === 'odds') {
      all.push(answer.odds);
      onOdds(answer.odds);
    }
    return answer.type === 'done' ? all : null;
  });
}

/** @param read  returns what was asked for, or null while there is only progress */
function ask<T>(question: Question, read: (answer: Answer) => T | null): Work<T> {
  const worker = new Worker(new URL('./work.ts', import.meta.url), { type: 'module' });
  const answer = new Promise<T>((resolve, reject) => {
    worker.onerror = ({ message }) => reject(new Error(message));
    worker.onmessage = ({ data }: MessageEvent<Answer>) => {
      const found = read(data);
      if (data.type === 'failed') reject(new Error(data.why));
      else if (found !== null) resolve(found);
      else return;
      worker.terminate();
    };
  });
  worker.postMessage({ question, allowedModules: allowedModules() } satisfies WorkRequest);
  return { answer, stop: () => worker.terminate() };
}

/** Cuts a run down to its past, and to what happens at the same time. */
function momentOf({ branch, at }: Run): { readonly trace: Trace; readonly at: number } {
  const { header, steps } = branch.trace;
  let end = at;
  while (end < steps.length && steps[end]?.at === (steps[at - 1]?.at ?? 0)) end += 1;
  return { trace: { header, steps: steps.slice(0, end) }, at };
}
