import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import { checkRecovery } from '../recovery.ts';
import * as entry from './index.ts';
import { Grantor, Holder } from './lease.ts';
import { exclusiveGrants, liveness } from './spec.ts';

const ObservedHolder = observed(Holder);

export const variants: Variants = checksOf(entry, {
  holders: {
    nodes: entry.office((...given) => new ObservedHolder(...given)),
    check: { ...entry.check, ...exclusiveGrants },
  },
  recovery: {
    nodes: { grantor: ({ life }) => new Grantor(1, life > 1), ann: () => new Holder(address('grantor'), 1) },
    check: {
      timely: true,
      budgets: { crashes: 1, drops: 1 },
      crashing: ['grantor', 'ann'],
      invariants: {},
      ...checkRecovery(liveness, 'ann'),
    },
  },
});
