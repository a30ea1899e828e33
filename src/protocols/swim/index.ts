import { type AnyProcess, address, type NodeId, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Member } from './swim.ts';

export const about: About = {
  what: 'who is up, known to all, at a cost that does not grow with their number',
  paper:
    'Das, Gupta and Motivala, "SWIM: Scalable Weakly-consistent Infection-style Process Group Membership Protocol"',
  year: 2002,
  cost: '2n messages a round',
};

export const spec: Spec = {
  invariants: {
    nobodyUpIsDead: (world) => {
      for (const [at, { news }] of world.all(Member)) {
        for (const [other, { incarnation }] of world.all(Member)) {
          const known = news.get(other);
          if (known?.state === 'dead' && known.incarnation === incarnation) return `${at} takes ${other} for dead`;
        }
      }
      return null;
    },
  },
  eventually: {
    allAreKnown: (world) =>
      world.all(Member).every(([, { news }]) => [...news.values()].every(({ incarnation }) => incarnation > 0)),
  },
};

export type Make = (...given: ConstructorParameters<typeof Member>) => AnyProcess;

export function group(names: readonly NodeId[], make: Make = (...given) => new Member(...given)): Nodes {
  const all = names.map((name) => address(name));
  return Object.fromEntries(names.map((name, at) => [name, ({ life }) => make(all.toSpliced(at, 1), life)]));
}

export const nodes: Nodes = group(['a', 'b', 'c']);

export const check: Checked = { timely: true, budgets: { drops: 1, timers: 4 } };

export const larger: Larger = { nodes: group(['a', 'b', 'c', 'd', 'e', 'f', 'g']) };

export const faults: readonly string[] = ['crashes', 'duplicates', 'reordering', 'clocks'];
