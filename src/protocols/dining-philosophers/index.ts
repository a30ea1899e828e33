import { type Address, address, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Fork, Philosopher } from './dining-philosophers.ts';

export const about: About = {
  what: 'who needs two things at once gets them in the end',
  paper: 'Dijkstra, "Hierarchical Ordering of Sequential Processes"',
  year: 1971,
  cost: '6 messages a meal',
};

export const spec: Spec = {
  eventually: {
    allHaveEaten: (world) => {
      const philosophers = world.all(Philosopher);
      return philosophers.length > 0 && philosophers.every(([, { mealsLeft }]) => mealsLeft === 0);
    },
  },
};

export type Forks = readonly [left: Address, right: Address];

/** The last one's right fork is the first of all. */
export function table(seats: number, meals: number, inOrder: (forks: Forks, isLast: boolean) => Forks): Nodes {
  const fork = (at: number): Address => address(`fork${(at % seats) + 1}`);
  const all = Array.from({ length: seats }, (_, at) => at);
  return {
    ...Object.fromEntries(all.map((at) => [fork(at), () => new Fork()])),
    ...Object.fromEntries(
      all.map((at) => {
        const forks = inOrder([fork(at), fork(at + 1)], at === seats - 1);
        return [`philosopher${at + 1}`, () => new Philosopher(forks, meals)];
      }),
    ),
  };
}

const lowerFirst = ([left, right]: Forks, isLast: boolean): Forks => (isLast ? [right, left] : [left, right]);

export const nodes: Nodes = table(3, 1, lowerFirst);

export const check: Checked = {};

export const larger: Larger = { nodes: table(5, 100, lowerFirst) };

/** A fork that was taken has to come back. */
export const faults: readonly string[] = ['pauses', 'reordering', 'delays', 'disks', 'clocks'];
