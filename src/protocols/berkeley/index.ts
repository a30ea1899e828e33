import { type AnyProcess, address, type Spec, type World } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Clock, Leader, OUTLIER_MS } from './berkeley.ts';

export const about: About = {
  what: 'clocks that agree, though none is right',
  paper: 'Gusella and Zatti, "The Accuracy of the Clock Synchronization Achieved by TEMPO in Berkeley UNIX 4.3BSD"',
  year: 1989,
  cost: '3(n - 1) messages a round',
};

/** Clocks end up at most as far apart as a message takes: an answer may have spent all of its time on one way. */
const TOGETHER_MS = 10;

const clocks = (world: World): readonly Clock[] => world.all(Clock).map(([, clock]) => clock);

export const spec: Spec = {
  invariants: {
    /** No clock that works is moved so far that it would count as broken. */
    aBrokenOneMovesNobody: (world) => {
      const working = world.all(Clock).filter(([, { aheadMs }]) => Math.abs(aheadMs) <= OUTLIER_MS);
      const moved = working.find(([, { errorMs }]) => Math.abs(errorMs) > OUTLIER_MS);
      return moved === undefined ? null : `${moved[0]} is off by ${Math.round(moved[1].errorMs)} ms now`;
    },
  },
  eventually: {
    together: (world) => {
      const errors = clocks(world).map(({ errorMs }) => errorMs);
      return Math.max(...errors) - Math.min(...errors) <= TOGETHER_MS;
    },
  },
};

/** The first of them polls the others; each clock is ahead by so much. */
export function machines(
  aheadMs: Readonly<Record<string, number>>,
  lead: (ahead: number, others: Leader['others']) => AnyProcess = (...given) => new Leader(...given),
): Nodes {
  const [first = '', ...others] = Object.keys(aheadMs);
  const all = others.map((name) => address(name));
  return {
    [first]: () => lead(aheadMs[first] ?? 0, all),
    ...Object.fromEntries(others.map((name) => [name, () => new Clock(aheadMs[name] ?? 0)])),
  };
}

export const nodes: Nodes = machines({ a: 0, b: 100, c: 9_000 });

export const check: Checked = { timely: true };

export const larger: Larger = { nodes: machines({ a: 0, b: 100, c: -70, d: 250, e: -7_000, f: 10, g: 45 }) };

export const faults: readonly string[] = ['reordering'];
