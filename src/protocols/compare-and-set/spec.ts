import type { Spec } from '../../kernel/spec.ts';
import { Adder, Cell } from './compare-and-set.ts';

export const spec: Spec = {
  invariants: {
    noUpdateIsLost: (world) => {
      const added = world.all(Adder).reduce((sum, [, adder]) => sum + adder.added, 0);
      const value = world.all(Cell)[0]?.[1].value ?? added;
      return value < added ? `${added} increments were acknowledged, but the counter is ${value}` : null;
    },
  },
  steps: {
    countsUpByOne: (before, after) => {
      const old = before.all(Cell)[0]?.[1].value;
      const value = after.all(Cell)[0]?.[1].value;
      if (old === undefined || value === undefined || value === old || value === old + 1) return null;
      return `the counter went from ${old} to ${value}`;
    },
  },
  goals: { comparisonFails: (world) => world.all(Adder).some(([, { hasConflicted }]) => hasConflicted) },
  eventually: {
    /** Every running adder finishes, whether or not others have crashed. */
    allIsAdded: (world) => {
      const running = world.all(Adder);
      return running.length > 0 && running.every(([, { added, additions }]) => added >= additions);
    },
  },
};
