/** Web worker for the studio's long jobs: simulating, model checking and estimating failure probabilities. */
import { installTraps } from '../../kernel/determinism/guard.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import { type OddsAt, oddsUpTo } from '../analysis/likely.ts';
import { failingStart, type SearchOutcome, searchFrom } from '../analysis/search.ts';
import { tracedSeed } from '../analysis/simulate.ts';
import { findCounterexample, searchWhole } from '../lessons/lesson.ts';
import { workingTrace } from '../lessons/working-run.ts';
import { restrictionsOf } from '../load-sized.ts';
import { checkedModule, type Loader, trialOf } from '../loader.ts';
import { openTrace } from '../open.ts';
import type { Edit } from '../runs/run.ts';
import { loaderAt } from './files.ts';

export type Job =
  | { readonly type: 'simulate'; readonly name: string; readonly seed: number }
  | { readonly type: 'start'; readonly name: string }
  | { readonly type: 'search'; readonly trace: Trace; readonly at: number; readonly budgets: Budgets }
  | { readonly type: 'odds'; readonly trace: Trace; readonly at: number }
  /**
   * Jobs on the built-in protocol `name`: type `working` finds the run that its lesson starts with, type `mistake`
   * finds the counterexample of its buggy variant, and type `whole` model checks its correct variant.
   */
  | { readonly type: 'working'; readonly name: string }
  | { readonly type: 'mistake'; readonly name: string }
  | { readonly type: 'whole'; readonly name: string };

export interface WorkRequest {
  readonly job: Job;
  /** The modules that the user has agreed to run. */
  readonly allowedModules: readonly string[];
}

export type WorkerMessage =
  | { readonly type: 'progress'; readonly done: string; readonly fraction: number | null }
  | { readonly type: 'simulated'; readonly trace: Trace }
  | { readonly type: 'start'; readonly edits: readonly Edit[] }
  | { readonly type: 'states'; readonly states: number }
  | { readonly type: 'searched'; readonly result: SearchOutcome }
  | { readonly type: 'odds'; readonly odds: OddsAt }
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly why: string };

/** The site's root, three folders above this file. */
const SITE = new URL('../../../', import.meta.url).href;

addEventListener('message', ({ data: { job, allowedModules } }: MessageEvent<WorkRequest>) => {
  const loader = loaderAt(SITE, (name) => allowedModules.includes(name));
  const restore = installTraps(); // before the protocol is loaded, so that a copy of `Math.random` is trapped too
  work(job, loader)
    .finally(restore)
    .then(post, (error) => post({ type: 'failed', why: errorMessage(error) }));
});

function post(message: WorkerMessage): void {
  postMessage(message);
}

async function work(job: Job, loader: Loader): Promise<WorkerMessage> {
  if (job.type === 'simulate') {
    const onProgress = (done: string, fraction: number | null): void => post({ type: 'progress', done, fraction });
    const steps = tracedSeed(await trialOf(job.name, loader), job.seed, { onProgress });
    let next = steps.next();
    for (; !next.done; next = steps.next(true)) onProgress(next.value, null);
    return { type: 'simulated', trace: next.value };
  }
  if (job.type === 'working') {
    const { lesson = {} } = await checkedModule(`${job.name}/mistake`, loader);
    return { type: 'simulated', trace: workingTrace(job.name, await checkedModule(job.name, loader), lesson) };
  }
  if (job.type === 'mistake') {
    const subject = `${job.name}/mistake`;
    return { type: 'simulated', trace: findCounterexample(subject, await checkedModule(subject, loader)) };
  }
  if (job.type === 'whole') {
    const result = searchWhole(await checkedModule(job.name, loader));
    return { type: 'searched', result: { ...result, restrictions: await restrictionsOf(job.name, loader.module) } };
  }
  if (job.type === 'start')
    return { type: 'start', edits: failingStart(job.name, await checkedModule(job.name, loader)) };
  const run = await openTrace(job.trace, loader);
  run.goTo(job.at);
  if (job.type === 'odds') {
    for (const odds of oddsUpTo(run, job.at)) post({ type: 'odds', odds });
    return { type: 'done' };
  }
  const search = searchFrom(run, job.budgets);
  let next = search.next();
  for (; !next.done; next = search.next()) post({ type: 'states', states: next.value });
  return { type: 'searched', result: next.value };
}
