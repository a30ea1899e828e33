import type { World } from '../../kernel/spec.ts';
import { checksOf, type Variants } from '../entry.ts';
import { Commander, Lieutenant } from './byzantine-generals.ts';
import * as entry from './index.ts';
import { generals } from './nodes.ts';
import { areTooMany } from './spec.ts';

/** The lieutenants are interchangeable, so this instance needs only the runs in which a is the one traitor. */
function hasOtherTraitors(world: World): boolean {
  return [...world.all(Commander), ...world.all(Lieutenant)].some(([at, { isTraitor }]) => isTraitor !== (at === 'a'));
}

const { a } = generals(['a', 'b', 'c'], 1, 1);

export const variants: Variants = checksOf(entry, {
  /** The lieutenant a is a traitor that also replays or edits one message. */
  'forged-messages': {
    nodes: { ...entry.nodes, ...(a !== undefined && { a }) },
    check: {
      timely: true,
      network: 'fifo',
      unordered: ['heard', 'values', 'messages'],
      eventually: {},
      prune: hasOtherTraitors,
    },
  },
  /** The loyal lieutenants decide. */
  termination: { check: { timely: true, prune: areTooMany } },
});
