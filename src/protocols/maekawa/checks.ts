import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { latecomer, startOf } from '../latecomer.ts';
import * as entry from './index.ts';
import { Member } from './maekawa.ts';

const FOUR = ['a', 'b', 'c', 'd'];
const corners = Object.entries(entry.members(FOUR, 1)).filter(([name]) => name === 'a' || name === 'd');
const LateMember = latecomer(Member);

export const variants: Variants = checksOf(entry, {
  'two-turns': { nodes: entry.members(['a', 'b'], 2), check: entry.check },
  latecomer: {
    nodes: { ...entry.members(['a', 'b', 'c'], 1), a: () => new LateMember(1, [address('a'), address('b')]) },
    inputs: [startOf('a')],
    check: entry.check,
  },
  /** Four nodes form a grid, in which a and d share neither a row nor a column. */
  grid: { nodes: { ...entry.members(FOUR, 0), ...Object.fromEntries(corners) }, check: entry.check },
});
