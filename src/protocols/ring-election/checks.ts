import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import * as skipping from './skipping.ts';

export const variants: Variants = checksOf(entry, {
  descending: { nodes: entry.candidates(['a', 'b', 'c', 'd'], (index) => 3 - index), check: entry.check },
  /** The variant that skips dead nodes. The initiator of a message may be among them. */
  skipping: {
    nodes: crashStop(
      skipping.candidates(['a', 'b', 'c'], (index) => index),
      ['c'],
    ),
    check: { ...skipping.check, invariants: skipping.spec.invariants, budgets: { crashes: 1 } },
  },
});
