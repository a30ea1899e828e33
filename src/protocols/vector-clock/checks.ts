import { checksOf, peers, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { Clock } from './vector-clock.ts';

export const variants: Variants = checksOf(entry, {
  /** The second message overtakes the first. */
  'two-from-one-sender': { nodes: peers(['a', 'b'], (others) => new Clock(others, 2)), check: {} },
});
