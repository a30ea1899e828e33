import type { Spec } from '../../kernel/spec.ts';
import { Fork, Philosopher } from './dining-philosophers.ts';

export const spec: Spec = {
  invariants: {
    /** No fork is held twice, so neighbours never eat at the same time. */
    forksAreExclusive: (world) => {
      const held = world.all(Philosopher).flatMap(([, philosopher]) => philosopher.forks.slice(0, philosopher.held));
      const shared = held.find((fork, index) => held.indexOf(fork) !== index);
      return shared === undefined ? null : `two philosophers hold ${shared}`;
    },
  },
  goals: {
    holdsOneForkAndWaits: (world) => {
      const waiting = world.all(Fork).flatMap(([, fork]) => fork.waiting);
      return world.all(Philosopher).some(([at, { held }]) => held === 1 && waiting.includes(at));
    },
  },
  eventually: {
    allHaveEaten: (world) => {
      const philosophers = world.all(Philosopher);
      return philosophers.length > 0 && philosophers.every(([, { mealsLeft }]) => mealsLeft === 0);
    },
  },
};
