import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import { service, TWO_APPENDS } from './nodes.ts';

export const variants: Variants = checksOf(entry, {
  /** Here a snapshot can be followed by an entry, and can arrive after a later entry. */
  'every-entry': {
    nodes: service(['b', 'c'], TWO_APPENDS, 1),
    check: { ...entry.check, eventually: undefined },
  },
  retries: {
    nodes: service(['b'], TWO_APPENDS, 1),
    check: { budgets: { timers: 1, crashes: 1, drops: 1 }, crashing: ['a', 'b'] },
  },
  'unsynced-writes': {
    nodes: service(['b'], TWO_APPENDS, 1),
    check: { disk: 'explicit', budgets: { timers: 0, crashes: 1 }, crashing: ['a', 'b'] },
  },
  termination: {
    nodes: crashStop(entry.nodes, ['c']),
    check: { timely: true, budgets: { timers: 2, crashes: 1 }, crashing: ['a', 'c'] },
  },
});
