import type { Spec } from '../../kernel/spec.ts';
import { spec as exclusion, overtaken } from '../contender-spec.ts';
import { Customer } from './bakery.ts';

export const spec: Spec = {
  invariants: {
    ...exclusion.invariants,
    /** The paper's assertion 2: the customer in the critical section has the lowest number in the bakery. */
    lowestNumberIsServed: (world) => {
      const pending = world
        .all(Customer)
        .flatMap(([from, { number, isInside }]) => (number === 0 ? [] : [{ from, time: number, isInside }]));
      const granted = pending.filter(({ isInside }) => isInside);
      return overtaken(granted, pending);
    },
  },
  goals: {
    numbersTie: (world) => {
      const numbers = world.all(Customer).flatMap(([, { number }]) => (number === 0 ? [] : [number]));
      return new Set(numbers).size < numbers.length;
    },
    waitsForChoosing: (world) => world.all(Customer).some(([, each]) => each.isChoosing && each.waiting.length > 0),
    entersAfterRestart: (world) => world.all(Customer).some(([, each]) => each.incarnation > 1 && each.isInside),
  },
  eventually: {
    /** A customer that is down does not count as finished. */
    allHadTheirTurns: (world) => {
      const finished = world.all(Customer).filter(([, { turnsLeft, isInside }]) => turnsLeft === 0 && !isInside);
      return finished.some(([, { others }]) => finished.length === others.length + 1);
    },
  },
};
