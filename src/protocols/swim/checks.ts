import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import { onlyTheTargetAnswers } from './spec.ts';
import { Member } from './swim.ts';

export const variants: Variants = checksOf(entry, {
  /** Both members may restart, and must be accepted again with a higher incarnation number. */
  'two-joiners': {
    nodes: entry.group(['a', 'b'], (others, life) => new Member(others, life, 1)),
    check: { ...entry.check, budgets: { crashes: 2 }, crashing: ['a', 'b'] },
  },
  /** An ack arrives in a later period, while another member is probed. */
  'late-ack': {
    nodes: crashStop(entry.nodes, ['c'], () => true),
    check: {
      budgets: { timers: 3 },
      invariants: {},
      eventually: {},
      steps: { onlyTheTargetAnswers: onlyTheTargetAnswers(address('c')) },
    },
  },
});
