/** Opens the run that a link names, and reports the progress: a run of the store takes seconds. */
import type { Trace } from '../../../kernel/traces/trace.ts';
import { openLink } from '../../open.ts';
import type { RunLink } from '../../run-link.ts';
import type { Branches } from '../../runs/branches.ts';
import { SNAPSHOT_INTERVAL } from '../../runs/player.ts';
import { simulateSeed } from '../ask.ts';
import { loader } from '../consent.ts';
import { connectSolution } from '../lab/solution.ts';
import { painted } from '../loading.ts';

type OnProgress = (text: string, fraction?: number | null) => void;

export async function loadRun(link: RunLink, onProgress: OnProgress): Promise<Branches> {
  onProgress(`Loading ${link.run ?? 'the trace'}`);
  const run = await openLink(link, loader, (name, seed) => simulate(name, seed, onProgress), connectSolution);
  if (run.branch.length > SNAPSHOT_INTERVAL) await prepare(run, onProgress);
  return run;
}

async function simulate(name: string, seed: number, onProgress: OnProgress): Promise<Trace> {
  if (!name.endsWith('.jsonc')) await loader.module(name); // load here first: a web worker cannot ask for consent to run the module
  const title = `Simulating ${name.replace(/\.jsonc$/, '')}, seed ${seed}`;
  onProgress(title);
  return simulateSeed(name, seed, (done, fraction) => onProgress(`${title}: ${done}`, fraction)).result;
}

/** Replays a long run up to its opening step in parts. The first render would do that at once, and freeze the page. */
async function prepare({ branch, at, whyNotExecuted }: Branches, onProgress: OnProgress): Promise<void> {
  const count = (steps: number): string => steps.toLocaleString('en');
  for (let done = SNAPSHOT_INTERVAL; done < at && whyNotExecuted === null; done += SNAPSHOT_INTERVAL) {
    branch.sceneAt(done);
    onProgress(`Replaying step ${count(done)} of ${count(at)}`, done / at);
    await painted();
  }
  onProgress(`Drawing ${count(branch.length)} steps`);
  await painted();
}
