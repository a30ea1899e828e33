import { checksOf, peers, type Variants } from '../entry.ts';
import { Bank } from './chandy-lamport.ts';
import * as entry from './index.ts';
import { BALANCE } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  'two-initiators': {
    nodes: peers(['a', 'b'], (others) => new Bank(others, { balance: BALANCE, payments: 2, begins: true })),
    check: entry.check,
  },
});
