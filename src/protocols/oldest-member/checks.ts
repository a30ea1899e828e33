import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { joinersHaveDistinctRanks } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  /** The two oldest members crash, and join again in either order. One may do so twice. */
  'two-joiners': {
    nodes: entry.group(['a', 'b', 'c']),
    check: {
      ...entry.check,
      budgets: { crashes: 3 },
      crashing: ['a', 'b'],
      invariants: { ...entry.spec.invariants, joinersHaveDistinctRanks },
    },
  },
});
