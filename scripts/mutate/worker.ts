/**
 * Runs the default `check` and `sim` of mutants. The engines are loaded once. Module hooks give the catalogue's files a
 * new URL for each job, so that they are evaluated again, and supply the mutated source from memory.
 */
import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parentPort } from 'node:worker_threads';
import { SEEDS_DEFAULT } from '../../src/cli/commands/lab/sim.ts';
import { type Checkable, checkableOf, loadCheckable } from '../../src/cli/modules/checkable.ts';
import { withoutTypes } from '../../src/cli/modules/import-module.ts';
import { protocolNamed } from '../../src/cli/modules/protocol-named.ts';
import { exploration, type Model, processModel } from '../../src/exports/check.ts';
import { neverReached, protocolTrial, runSeeds, settingOf } from '../../src/lab/scenarios/index.ts';
import type { Job, Size, Verdict, WorkerMessage } from './runner.ts';

const CATALOGUE = new URL('../../src/protocols/', import.meta.url).href;
/** `check` and `sim` take turns, because either may be the one that fails at once. */
const SEEDS_PER_TURN = 5;
/** Keeps the watchdog from mistaking a long seed for an endless loop. */
const STEPS_PER_REPORT = 500;
const STEP_BOUND = 'step bound of the mutation test';

/** A test in progress. It yields at the end of each turn. */
type Test = Generator<void, Verdict>;

let current: Job | null = null;
let generation = 0;
const stripped = new Map<string, string>();

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context);
    if (current === null) return resolved;
    const folders = [CATALOGUE, `${pathToFileURL(current.folder).href}/`];
    if (!folders.some((folder) => resolved.url.startsWith(folder))) return resolved;
    return { ...resolved, url: `${resolved.url.replace(/\?.*/, '')}?job=${generation}` };
  },
  load(url, context, nextLoad) {
    if (!url.includes('?job=')) return nextLoad(url, context);
    const file = fileURLToPath(url);
    if (current?.mutant?.file === file) {
      return { format: 'module', source: withoutTypes(current.mutant.source), shortCircuit: true };
    }
    const source = stripped.get(file) ?? withoutTypes(readFileSync(file, 'utf8'));
    stripped.set(file, source);
    return { format: 'module', source, shortCircuit: true };
  },
});

parentPort?.on('message', async (job: Job) => {
  current = job;
  generation += 1;
  const size = { states: 0, steps: 0 };
  const verdict = await run(job, size).catch((error): Verdict => ({ type: 'caught', by: `exception: ${error}` }));
  post({ type: 'done', verdict, size });
});

function post(message: WorkerMessage): void {
  parentPort?.postMessage(message);
}

async function run({ folder, bound, only }: Job, size: Size): Promise<Verdict> {
  const index = join(folder, 'index.ts');
  const tests = new Set<Test>();
  const isChosen = (name: string): boolean => name.startsWith(only ?? '');
  if (isChosen('sim')) tests.add(await simulation(index, bound, size));
  for (const [name, checkable] of await checksIn(folder)) {
    if (isChosen(name)) tests.add(modelCheck(name, checkable, bound, size));
  }
  let verdict: Verdict = { type: 'survived' };
  while (tests.size > 0) {
    for (const test of tests) {
      const turn = test.next();
      post({ type: 'progress' });
      if (!turn.done) continue;
      tests.delete(test);
      if (turn.value.type === 'caught') return turn.value;
      if (turn.value.type === 'unbounded') verdict = turn.value;
    }
  }
  return verdict;
}

/** Returns the entry's own check, and those of its `checks.ts`. */
async function checksIn(folder: string): Promise<Map<string, Checkable>> {
  const checks = new Map([['check', await loadCheckable(join(folder, 'index.ts'))]]);
  const file = join(folder, 'checks.ts');
  if (!existsSync(file)) return checks;
  const { variants } = await import(pathToFileURL(file).href);
  for (const [name, exports] of variants) checks.set(`checks/${name}`, checkableOf(exports, file));
  return checks;
}

function modelCheck(name: string, checkable: Checkable, bound: Size, size: Size): Test {
  if (checkable.type === 'model') return search(name, checkable.model, bound, size);
  return search(name, processModel(checkable.options), bound, size);
}

function* search<S, A>(name: string, model: Model<S, A>, bound: Size, size: Size): Test {
  const searching = exploration(model, { limits: { states: bound.states } });
  let next = searching.next();
  for (; !next.done; next = searching.next(true)) yield;
  const { states, violations, goals, cuts } = next.value;
  size.states = Math.max(size.states, states);
  const [violation] = violations;
  if (violation !== undefined) {
    return { type: 'caught', by: `${name}: ${'property' in violation ? violation.property : violation.reason}` };
  }
  if (cuts.some(({ by }) => by === 'states')) return { type: 'unbounded', by: `${name}: over ${bound.states} states` };
  const unreached = Object.keys(goals).find((goal) => goals[goal] === null);
  return unreached === undefined
    ? { type: 'survived' }
    : { type: 'caught', by: `${name}: ${unreached} is not reached` };
}

async function simulation(index: string, bound: Size, size: Size): Promise<Test> {
  const protocol = await protocolNamed(index);
  // The simulator evaluates invariants as it steps, so one more invariant can count the steps of a seed.
  let steps = 0;
  const countStep = (): string | null => {
    steps += 1;
    size.steps = Math.max(size.steps, steps);
    if (steps % STEPS_PER_REPORT === 0) post({ type: 'progress' });
    return steps > bound.steps ? 'exceeded' : null;
  };
  const spec = { ...protocol.spec, invariants: { ...protocol.spec.invariants, [STEP_BOUND]: countStep } };
  const trial = protocolTrial(
    { ...protocol, spec },
    protocol.scenario === null ? null : settingOf(protocol.scenario, index),
  );

  function* seeds(): Test {
    const running = runSeeds(trial, { first: 1, count: SEEDS_DEFAULT });
    let next = running.next();
    for (let seed = 1; !next.done; seed += 1) {
      if (seed % SEEDS_PER_TURN === 1) yield;
      steps = 0;
      next = running.next(true);
    }
    const { end, tally } = next.value;
    if (end.type === 'violated') {
      const { property } = end.failing.failure;
      if (property === STEP_BOUND) return { type: 'unbounded', by: `sim: over ${bound.steps} steps in one seed` };
      return { type: 'caught', by: `sim: ${property}, seed ${end.failing.plan.seed}` };
    }
    const [unreached] = neverReached(trial, tally);
    return unreached === undefined ? { type: 'survived' } : { type: 'caught', by: `sim: ${unreached} is not reached` };
  }
  return seeds();
}
