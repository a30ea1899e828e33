/**
 * Measures the model checker's breadth-first search on one core. For each model, prints states per CPU second (best of
 * three), bytes per visited state, and the gain from symmetry and partial-order reduction.
 */
import { lockService } from '../examples/lock/lock.ts';
import { lockSpec } from '../examples/lock/spec.ts';
import { explore, type Model, type ProcessModelOptions, processModel } from '../src/exports/check.ts';
import { lock } from '../src/runtimes/check/testing/lock.fixture.ts';
import { singleDecree } from '../src/runtimes/check/testing/single-decree.fixture.ts';
import { clockMutex } from '../test/published/clock-mutex.ts';
import { twoPhase } from '../test/published/two-phase.ts';
import { ownCpuMicros } from '../test/support/process-usage.ts';
import { parseFlags } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const { quick } = parseFlags({ usage: 'check', options: {} });
const RUNS = quick ? 1 : 3;
const SEARCH = quick ? { limits: { states: 500 } } : {};

interface Row {
  readonly name: string;
  readonly states: number;
  readonly ms: number;
  readonly bytes: number;
  /** State counts without symmetry reduction and without partial-order reduction; null if not applicable. */
  readonly asymmetric: number | null;
  readonly unreduced: number | null;
}

function measure<S, A>(name: string, make: () => Model<S, A>): Row {
  let best = Number.POSITIVE_INFINITY;
  let result = explore(make(), SEARCH);
  for (let run = 0; run < RUNS; run += 1) {
    const model = make();
    const started = ownCpuMicros();
    result = explore(model, SEARCH);
    best = Math.min(best, (ownCpuMicros() - started) / 1_000);
  }
  const { states, bytes } = result;
  return { name, states, bytes, ms: best, asymmetric: null, unreduced: null };
}

function measureProcesses(name: string, options: ProcessModelOptions<null>): Row {
  const { symmetric, ...plain } = options;
  const asymmetric = symmetric === undefined ? null : explore(processModel(plain), SEARCH).states;
  const unreduced = explore(processModel({ ...options, reduce: false }), SEARCH).states;
  return { ...measure(name, () => processModel(options)), asymmetric, unreduced };
}

function cells({ name, states, ms, bytes, asymmetric, unreduced }: Row): string[] {
  const gain = (more: number | null): number => (more ?? Number.NaN) / states;
  return [name, ...[states, (1_000 * states) / ms, bytes / states, gain(asymmetric), gain(unreduced)].map(figure)];
}

const acceptors = { symmetric: [['a1', 'a2', 'a3']], unordered: ['acceptors', 'promises', 'votes'] };
const paxos = { ...singleDecree({ proposers: 2, acceptors: 3 }), ...acceptors };
const crash = { budgets: { crashes: 1 }, crashing: ['a1', 'a2', 'a3'] };
const slowDisk: ProcessModelOptions<null> = { ...paxos, crashing: ['a1'], disk: 'explicit' };
const repaired: ProcessModelOptions<null> = {
  ...lockSpec,
  nodes: new Map(Object.entries(lockService(1))),
  budgets: { timers: 4, crashes: 1, duplicates: 1, drops: 1 },
};

const rows = [
  measure('Two-phase commit with 7 managers, as a `Model`', () => twoPhase(7)),
  measure("Lamport's mutual exclusion, as a `Model`", () => clockMutex(3, 6)),
  measureProcesses('A lock with 6 clients', lock({ clients: 6, naive: false })),
  measureProcesses("The tutorial's lock, three processes with faults", repaired),
  measureProcesses('The same with symmetry', { ...repaired, symmetric: [['ann', 'bob']] }),
  measureProcesses('Paxos, 2 proposers and 3 acceptors', paxos),
  measureProcesses('Paxos with a crash', { ...paxos, ...crash }),
  measureProcesses('Paxos with slow disks', slowDisk),
];
printTable(
  ['Model', 'States', 'States/s', 'Bytes per state', 'Reduction by symmetry', 'By partial order'],
  rows.map(cells),
);
