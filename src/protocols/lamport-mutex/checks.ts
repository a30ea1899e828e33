import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { latecomer, startOf } from '../latecomer.ts';
import * as entry from './index.ts';
import { Member } from './lamport-mutex.ts';

const LateMember = latecomer(Member);

export const variants: Variants = checksOf(entry, {
  'three-turns': { nodes: entry.members(['a', 'b'], 3), check: entry.check },
  latecomer: {
    nodes: { ...entry.members(['a', 'b'], 2), b: () => new LateMember(1, [address('a')]) },
    inputs: [startOf('b')],
    check: entry.check,
  },
});
