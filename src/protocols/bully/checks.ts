import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** The coordinator may also lose a lower node in the middle of an election. */
  'lower-nodes-crash': {
    nodes: crashStop(entry.candidates(['n1', 'n2', 'n3']), ['n2']),
    check: { ...entry.check, budgets: { crashes: 1 }, crashing: ['n1', 'n2'] },
  },
});
