import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'two-caches': {
    nodes: entry.system(['a', 'b'], { ...entry.SMALL, update: 'operation', writes: 2 }),
    check: { timely: true, budgets: { timers: 6 } },
  },
  'two-writes': {
    nodes: entry.system(['a'], { ...entry.SMALL, update: 'data', writes: 2 }),
    check: { budgets: { timers: 4 } },
  },
});
