import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { OrderedMember } from './sequencer-multicast.ts';

export const variants: Variants = checksOf(entry, {
  'two-from-one-sender': {
    nodes: entry.group(['a'], (others) => new OrderedMember(others, 2)),
    check: { timely: true, budgets: { crashes: 1, drops: 1, duplicates: 1 } },
  },
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
});
