import { electionTiming } from '../../machine/election-settings.ts';
import type { StoreNodeOptions } from '../../machine/node.ts';
import { describe } from '../kv/bytes.ts';
import { InvalidArgumentError } from '../kv/errors.ts';

/** Validates the options of `open()` that concern reads and elections. */
export function toTimingSettings(
  reads: StoreNodeOptions['reads'],
  electionTimeoutMs: number | undefined,
  heartbeatIntervalMs: number | undefined,
): Pick<StoreNodeOptions, 'reads' | 'timing'> {
  if (reads !== undefined && reads !== 'lease' && reads !== 'quorum')
    throw new InvalidArgumentError(`reads must be 'lease' or 'quorum': got ${describe(reads)}`);
  const election = { name: 'electionTimeoutMs', ms: electionTimeoutMs };
  const heartbeat = { name: 'heartbeatIntervalMs', ms: heartbeatIntervalMs };
  return { reads, timing: electionTiming(election, heartbeat, InvalidArgumentError) };
}
