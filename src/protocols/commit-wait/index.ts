import { type AnyProcess, address, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Input, Larger, Nodes } from '../entry.ts';
import { Site, UNCERTAINTY_MS } from './commit-wait.ts';

export const about: About = {
  what: 'transactions in the order of their times, on clocks whose error has a bound',
  paper: 'Corbett and others, "Spanner: Google\'s Globally-Distributed Database"',
  year: 2012,
  cost: 'no message, and twice the uncertainty of the clocks',
};

export const spec: Spec = {
  invariants: {
    laterIsGreater: (world) => {
      const wrong = world.all(Site).find(([, { time, seen }]) => time !== null && time <= seen);
      if (wrong === undefined) return null;
      return `at ${wrong[0]} a transaction has time ${wrong[1].time}, and began after one of time ${wrong[1].seen} was done`;
    },
  },
  eventually: { allDone: (world) => world.all(Site).every(([, { isDone }]) => isDone) },
};

export type Make = (...given: ConstructorParameters<typeof Site>) => AnyProcess;

const make: Make = (...given) => new Site(...given);

const FAST = UNCERTAINTY_MS;
const SLOW = -UNCERTAINTY_MS;

/** Two sites see one true time, as processes of one node do; their own clocks are as wrong as they may be. */
export function pair(site: Make): Nodes {
  const second = address('earth', 'second');
  const sites = (): ReadonlyMap<string, AnyProcess> =>
    new Map([
      ['first', site(FAST, second)],
      ['second', site(SLOW, null)],
    ]);
  return { earth: sites };
}

export const nodes: Nodes = pair(make);

const begin = { type: 'begin', seen: 0 } as const;

export const inputs: readonly Input[] = [{ to: address('earth', 'first'), message: begin }];

export const check: Checked = { clocks: 'byTimers' };

export const larger: Larger = {
  nodes: {
    paris: () => make(FAST, address('tokio')),
    tokio: () => make(SLOW, address('quito')),
    quito: () => make(FAST, address('cairo')),
    cairo: () => make(SLOW, null),
  },
  inputs: [{ to: address('paris'), message: begin, atMs: 0 }],
};

/** The protocol relies on the bound on the clocks' error. */
export const faults: readonly string[] = ['pauses', 'reordering', 'delays'];
