import { checksOf, peers, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import { stampedWhenSent } from '../stamps-spec.ts';
import * as entry from './index.ts';
import { Clock } from './lamport-clock.ts';

const ObservedClock = observed(Clock);

export const variants: Variants = checksOf(entry, {
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
  stamps: { nodes: peers(['a', 'b'], (others) => new ObservedClock(others, 2)), check: stampedWhenSent },
});
