import { checksOf, peers, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { TimedMember } from './timestamp-multicast.ts';

export const variants: Variants = checksOf(entry, {
  'two-from-each-sender': { nodes: peers(['a', 'b'], (others) => new TimedMember(others, 2)), check: { timely: true } },
  'unsynced-writes': {
    nodes: peers(['a', 'b'], (others) => new TimedMember(others, 1)),
    check: { ...entry.check, disk: 'explicit' },
  },
});
