import { checksOf, type Variants } from '../entry.ts';
import { checkRecovery } from '../recovery.ts';
import * as entry from './index.ts';
import { noClockOvershoots, spec } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  /** The clocks agree again after every fault. */
  recovery: {
    nodes: entry.machines({ a: 0, b: 400 }),
    check: { timely: true, budgets: { crashes: 1, duplicates: 1 }, ...checkRecovery(spec.eventually ?? {}, 'a') },
  },
  'faulty-leader': { nodes: entry.machines({ a: -9_000, b: 0, c: 100 }), check: { timely: true } },
  /** A correction that arrives twice counts once. */
  duplicates: {
    nodes: entry.machines({ a: 0, b: 0, c: 300 }),
    check: { timely: true, budgets: { duplicates: 1 }, invariants: { noClockOvershoots } },
  },
});
