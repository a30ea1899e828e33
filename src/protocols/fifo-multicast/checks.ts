import { checksOf, type Variants } from '../entry.ts';
import { group } from '../reliable-multicast/index.ts';
import { FifoMember } from './fifo-multicast.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** A relay skips the sender and the previous member, so it takes three receivers to form a cycle. */
  'four-members': { nodes: group({ a: 1, b: 0, c: 0, d: 0 }, (...given) => new FifoMember(...given)), check: {} },
});
