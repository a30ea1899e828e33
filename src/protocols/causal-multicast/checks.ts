import { checksOf, type Variants } from '../entry.ts';
import { group } from '../reliable-multicast/index.ts';
import { CausalMember } from './causal-multicast.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'two-from-one-sender': {
    nodes: group({ a: 2, b: 1, c: 0 }, (...given) => new CausalMember(...given)),
    check: { eventually: undefined },
  },
  /** A relay skips the sender and the previous member, so it takes three receivers to form a cycle. */
  'four-members': { nodes: group({ a: 1, b: 0, c: 0, d: 0 }, (...given) => new CausalMember(...given)), check: {} },
});
