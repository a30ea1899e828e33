import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member, type Style } from './gossip.ts';

export type { Message } from './gossip.ts';
export { Member, ROUND_MS, type Style } from './gossip.ts';

export const about: About = {
  what: 'all hear everything, by talking to one at a time',
  paper: 'Demers and others, "Epidemic Algorithms for Replicated Database Maintenance"',
  year: 1987,
  cost: 'about n log n messages, in log n rounds',
};

export const spec: Spec = {
  invariants: {
    nothingCountsTwice: (world) => {
      const wrong = world.all(Member).find(([, { sum, others }]) => sum > others.length + 1);
      return wrong === undefined ? null : `each has counted one, and ${wrong[0]} says ${wrong[1].sum}`;
    },
  },
  goals: { allKnow: (world) => world.all(Member).every(([, { sum, others }]) => sum === others.length + 1) },
};

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

/** Each has counted one. */
export function members(
  names: readonly NodeId[],
  style: Style,
  make: Make = (...given) => new Member(...given),
): Nodes {
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, at) => [name, () => make(all.toSpliced(at, 1), style)]));
}

export const nodes: Nodes = members(['a', 'b', 'c'], 'push');

export const check: Checked = { timely: true, budgets: { duplicates: 1 } };

export const larger: Larger = { nodes: members([...'abcdefghij'], 'both') };
