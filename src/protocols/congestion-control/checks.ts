import { checksOf, type Variants } from '../entry.ts';
import { Sender } from './congestion-control.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** Enough packets for the window to pass the threshold after a loss. */
  'long-transfer': {
    nodes: entry.link(1, ['a'], (...given) => new Sender(...given, 5)),
    check: { timely: true, budgets: { crashes: 1, timers: 8 }, crashing: ['receiver'] },
  },
});
