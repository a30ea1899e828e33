import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { Member } from './swim.ts';

export const variants: Variants = checksOf(entry, {
  /** Both members may restart, and must be accepted again with a higher incarnation number. */
  'two-joiners': {
    nodes: entry.group(['a', 'b'], (others, life) => new Member(others, life, 1)),
    check: { ...entry.check, budgets: { crashes: 2 }, crashing: ['a', 'b'] },
  },
});
