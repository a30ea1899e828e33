import { describe } from '../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { electionTiming } from '../../machine/election-settings.ts';
import type { StoreNodeOptions } from '../../machine/node.ts';

/** Validates the options of `open()` that concern reads, elections and the hash check. */
export function toTimingSettings(
  reads: StoreNodeOptions['reads'],
  electionTimeoutMs: number | undefined,
  heartbeatIntervalMs: number | undefined,
  hashCheckIntervalMs: number | undefined,
): Pick<StoreNodeOptions, 'reads' | 'timing'> & { readonly hashCheckIntervalMs: number | undefined } {
  if (hashCheckIntervalMs !== undefined && !(Number.isFinite(hashCheckIntervalMs) && hashCheckIntervalMs >= 0))
    throw new InvalidArgumentError(`hashCheckIntervalMs must be a number from 0: got ${describe(hashCheckIntervalMs)}`);
  const election = { name: 'electionTimeoutMs', ms: electionTimeoutMs };
  const heartbeat = { name: 'heartbeatIntervalMs', ms: heartbeatIntervalMs };
  return { reads, hashCheckIntervalMs, timing: electionTiming(election, heartbeat, InvalidArgumentError) };
}
