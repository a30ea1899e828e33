import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** d and e join between the same two members, and either may fail permanently. */
  'two-joiners': {
    nodes: crashStop(entry.ring({ a: 5, b: 20, c: 40, d: 30, e: 35 }, [], 0, undefined, { successorCount: 2 }), [
      'd',
      'e',
    ]),
    check: { ...entry.check, crashing: ['d', 'e'] },
  },
  /** Both join across identifier 0, and the key that moves is the identifier of one of them. */
  'wrap-around': {
    nodes: entry.ring({ a: 20, b: 40, c: 60, d: 0 }, [0], 0, undefined, {
      successorCount: 1,
      values: new Map([[0, 'x']]),
      readers: ['a'],
    }),
    check: { timely: true },
  },
});
