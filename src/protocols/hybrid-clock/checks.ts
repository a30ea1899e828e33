import { checksOf, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import { stampedWhenSent } from '../stamps-spec.ts';
import { Clock } from './hybrid-clock.ts';
import * as entry from './index.ts';

const ObservedClock = observed(Clock);

export const variants: Variants = checksOf(entry, {
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
  stamps: {
    nodes: entry.clocks({ a: 15, b: 0 }, 2, (...given) => new ObservedClock(...given)),
    check: { clocks: 'byTimers', ...stampedWhenSent },
  },
});
