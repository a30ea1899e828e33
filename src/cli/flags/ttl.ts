import { TTL_MS_MAX } from '../../store/api/lease-limit.ts';
import type { Arguments } from '../arguments.ts';
import { SECOND_MS, wholeUnits } from '../values/duration.ts';

const TTL_SECONDS_DEFAULT = 10;

/** Parses `--ttl` for commands that hold a lease. Lease TTLs are whole seconds. */
export function parseTtlSeconds(given: Arguments): number {
  const ms = given.duration('ttl', wholeUnits(SECOND_MS, 2, 1_000_000));
  return ms === undefined ? TTL_SECONDS_DEFAULT : ms / SECOND_MS;
}

/** Parses `--ttl` for commands that write a key. */
export function parseKeyTtlMs(given: Arguments): number | undefined {
  return given.duration('ttl', { bareMs: SECOND_MS, minMs: 1, maxMs: TTL_MS_MAX });
}
