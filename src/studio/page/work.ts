/** Works beside the page: simulates, searches, and finds out when something became likely. */
import type { Trace } from '../../kernel/index.ts';
import { runIntoMistake, searchWhole } from '../lesson.ts';
import { type OddsAt, oddsUpTo } from '../likely.ts';
import { checkedModule, type Loader, trialOf } from '../loader.ts';
import { openTrace } from '../open.ts';
import { type Searched, searchOn } from '../search.ts';
import { tracedSeed } from '../simulate.ts';
import { loaderAt } from './files.ts';

export type Question =
  | { readonly type: 'simulate'; readonly name: string; readonly seed: number }
  | { readonly type: 'search' | 'odds'; readonly trace: Trace; readonly at: number }
  /** Names an entry of the catalogue. */
  | { readonly type: 'mistake'; readonly name: string }
  | { readonly type: 'whole'; readonly name: string };

export interface WorkRequest {
  readonly question: Question;
  /** The modules that the user has agreed to run. */
  readonly allowedModules: readonly string[];
}

export type Answer =
  | { readonly type: 'progress'; readonly done: string }
  | { readonly type: 'simulated'; readonly trace: Trace }
  | { readonly type: 'states'; readonly states: number }
  | { readonly type: 'searched'; readonly result: Searched }
  | { readonly type: 'odds'; readonly odds: OddsAt }
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly why: string };

/** The page is three folders above this file. */
const SITE = new URL('../../../', import.meta.url).href;

addEventListener('message', ({ data: { question, allowedModules } }: MessageEvent<WorkRequest>) => {
  const loader = loaderAt(SITE, (name) => allowedModules.includes(name));
  work(question, loader).then(post, (error) =>
    post({ type: 'failed', why: error instanceof Error ? error.message : String(error) }),
  );
});

function post(answer: Answer): void {
  postMessage(answer);
}

async function work(question: Question, loader: Loader): Promise<Answer> {
  if (question.type === 'simulate') {
    const steps = tracedSeed(await trialOf(question.name, loader), question.seed);
    let next = steps.next();
    for (; !next.done; next = steps.next(true)) post({ type: 'progress', done: next.value });
    return { type: 'simulated', trace: next.value };
  }
  if (question.type === 'mistake') {
    const subject = `${question.name}/mistake`;
    return { type: 'simulated', trace: runIntoMistake(subject, await checkedModule(subject, loader)) };
  }
  if (question.type === 'whole') {
    return { type: 'searched', result: searchWhole(await checkedModule(question.name, loader)) };
  }
  const run = await openTrace(question.trace, loader);
  run.goTo(question.at);
  if (question.type === 'odds') {
    for (const odds of oddsUpTo(run, question.at)) post({ type: 'odds', odds });
    return { type: 'done' };
  }
  const search = searchOn(run);
  let next = search.next();
  for (; !next.done; next = search.next()) post({ type: 'states', states: next.value });
  return { type: 'searched', result: next.value };
}
