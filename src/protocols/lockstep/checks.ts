import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** A repeated acknowledgement must not release the next output. */
  duplicates: { check: { timely: true, budgets: { duplicates: 1, timers: 0 } } },
  'unsynced-writes': { nodes: entry.table(0), check: { ...entry.check, disk: 'explicit', crashing: ['storage'] } },
});
