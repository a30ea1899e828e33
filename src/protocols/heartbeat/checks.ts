import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import { Heartbeat } from './heartbeat.ts';
import * as entry from './index.ts';
import { checkTimeouts } from './spec.ts';

const ALARMS_MAX = 2;
const ObservedHeartbeat = observed(Heartbeat);

export const variants: Variants = checksOf(entry, {
  timeouts: {
    nodes: { ...entry.members(['a', 'b'], 0), a: () => new ObservedHeartbeat([address('b')], ALARMS_MAX) },
    check: { timely: true, eventually: {}, ...checkTimeouts('b', ALARMS_MAX) },
  },
});
