import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { timeoutsAreLongEnough } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  'two-caches': { nodes: entry.system(['a', 'b'], entry.SMALL), check: { budgets: { timers: 2 } } },
  'two-writes': {
    nodes: entry.system(['a'], { ...entry.SMALL, update: 'data', writes: 2 }),
    check: { budgets: { timers: 4 } },
  },
  /** The term is finite. The checker's clocks stand still, so only the durations are judged. */
  term: {
    nodes: entry.system(['a'], { ...entry.SMALL, leaseMs: 1_000 }),
    check: { budgets: { timers: 1, crashes: 1 }, invariants: { timeoutsAreLongEnough }, steps: {} },
  },
  'unsynced-writes': { check: { disk: 'explicit', budgets: { timers: 2, crashes: 1 }, crashing: ['origin'] } },
});
