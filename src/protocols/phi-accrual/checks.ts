import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import * as entry from './index.ts';
import { PhiAccrual } from './phi-accrual.ts';
import { checkTimeouts } from './spec.ts';

const KEPT = 2;
const ObservedDetector = observed(PhiAccrual);

export const variants: Variants = checksOf(entry, {
  timeouts: {
    nodes: { ...entry.members(['a', 'b'], 1), a: () => new ObservedDetector([address('b')], KEPT) },
    check: { timely: true, clocks: 'byTimers', budgets: { timers: 6 }, eventually: {}, ...checkTimeouts('b', KEPT) },
  },
});
