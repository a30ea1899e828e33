import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { latecomer, startOf } from '../latecomer.ts';
import { Customer } from './bakery.ts';
import { customers } from './customers.ts';
import * as entry from './index.ts';

const LateCustomer = latecomer(Customer);

export const variants: Variants = checksOf(entry, {
  'three-customers': {
    nodes: { ...customers(['a', 'b', 'c'], 1), a: () => new LateCustomer(1, [address('b'), address('c')], 1) },
    inputs: [startOf('a')],
    check: {},
  },
});
