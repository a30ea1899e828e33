import type { ReadMode } from '../../replication/options.ts';
import { electionTiming } from '../../store/machine/election-settings.ts';
import type { MemberOptions } from '../../store/server/index.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { DAY_MS, type DurationRule } from '../values/duration.ts';

export const READ_MODES: readonly ReadMode[] = ['lease', 'quorum'];
/**
 * Requires a unit, because a bare number means milliseconds in etcd and seconds here. `electionTiming` checks the real
 * limits.
 */
const WITH_UNIT: DurationRule = { minMs: 0, maxMs: DAY_MS };

export const TIMING_FLAGS: Readonly<Record<string, Flag>> = {
  reads: {
    value: 'MODE',
    help: 'Confirm linearizable reads by quorum, or by lease, which trusts clocks (default: quorum)',
  },
  'election-timeout': {
    value: 'TIME',
    help: 'Keep a silent or disconnected leader for this long (default: adaptive, from 250ms)',
  },
  'heartbeat-interval': { value: 'TIME', help: "Interval between the leader's heartbeats (default: 50ms)" },
};

export function parseTiming(given: Arguments): Pick<MemberOptions, 'reads' | 'timing'> {
  const setting = (flag: string) => ({ name: `--${flag}`, ms: given.duration(flag, WITH_UNIT) });
  return {
    reads: given.oneOf('reads', READ_MODES),
    timing: electionTiming(setting('election-timeout'), setting('heartbeat-interval'), UsageError),
  };
}
