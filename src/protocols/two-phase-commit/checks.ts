import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'two-transactions': {
    nodes: entry.participants(['a', 'b'], 2),
    check: { timely: true, budgets: { crashes: 1 }, crashing: ['a'] },
  },
  'unsynced-writes': { check: { timely: true, budgets: { crashes: 1 }, disk: 'explicit' } },
});
