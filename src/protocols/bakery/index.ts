import type { Spec } from '../../kernel/spec.ts';
import { spec as exclusion, overtaken } from '../contender.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Customer, NONE } from './bakery.ts';
import { customers } from './customers.ts';

export const about: About = {
  what: 'mutual exclusion: each customer takes a number, and the lowest number is served first',
  paper: 'Lamport, "A New Solution of Dijkstra\'s Concurrent Programming Problem"',
  year: 1974,
  cost: '4(n - 1) messages per critical section',
  simplified: [
    'Reads of shared memory are messages on reliable channels, and a delayed reply replaces each busy wait.',
    'Reads are atomic. The paper also allows a read that overlaps a write to return any value.',
    "The paper assumes that a failed customer's memory eventually reads as zero. Here that takes a restart.",
  ],
};

export const spec: Spec = {
  invariants: {
    ...exclusion.invariants,
    /** The paper's assertion 2: the customer in the critical section has the lowest number in the bakery. */
    lowestNumberIsServed: (world) => {
      const pending = world
        .all(Customer)
        .flatMap(([from, { number, isInside }]) => (number === NONE ? [] : [{ from, time: number, isInside }]));
      const granted = pending.filter(({ isInside }) => isInside);
      return overtaken(granted, pending);
    },
  },
  goals: {
    numbersTie: (world) => {
      const numbers = world.all(Customer).flatMap(([, { number }]) => (number === NONE ? [] : [number]));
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

export const nodes: Nodes = customers(['a', 'b'], 2);

export const check: Checked = { budgets: { crashes: 1 } };

export const larger: Larger = { nodes: customers(['a', 'b', 'c', 'd', 'e'], 3) };

export const faults: readonly string[] = ['crashes', 'pauses', 'reordering', 'delays', 'disks', 'clocks'];
