/** The election timeout and heartbeat interval of `coterie etcd`, `coterie serve` and `open()`. The limits are etcd's. */

import { DEFAULT_TIMING, type Timing } from '../../replication/options.ts';

const ELECTION_TIMEOUT_MS_MAX = 50_000;
const HEARTBEATS_PER_TIMEOUT_MIN = 5;
export const ETCD_ELECTION_TIMEOUT_MS = 1_000;
/** Maximum heartbeat interval. The leader checks for expired leases at each heartbeat, and etcd checks every 500 ms. */
const HEARTBEAT_MS_MAX = 500;

/** A setting's name, for error messages, and its value in milliseconds, or undefined if it was not given. */
interface Setting {
  readonly name: string;
  readonly ms: number | undefined;
}

/**
 * Validates the election timeout and heartbeat interval, and returns the resulting timing. Never changes the leader
 * lease.
 * @param Failure  the class of error to throw
 */
export function electionTiming(
  election: Setting,
  heartbeat: Setting,
  Failure: new (message: string) => Error,
): Partial<Timing> {
  if (election.ms === undefined && heartbeat.ms === undefined) return {};
  const check = ({ name, ms }: Setting, min: number, max: number): void => {
    if (ms === undefined || (Number.isInteger(ms) && ms >= min && ms <= max)) return;
    const given = typeof ms === 'number' ? ms : `a value of type ${typeof ms}`;
    throw new Failure(`${name} must be a whole number of milliseconds from ${min} to ${max}: got ${given}`);
  };
  check(election, HEARTBEATS_PER_TIMEOUT_MIN, ELECTION_TIMEOUT_MS_MAX);
  check(heartbeat, 1, ELECTION_TIMEOUT_MS_MAX / HEARTBEATS_PER_TIMEOUT_MIN);
  const timeoutMs = election.ms ?? Math.max(ETCD_ELECTION_TIMEOUT_MS, HEARTBEATS_PER_TIMEOUT_MIN * (heartbeat.ms ?? 0));
  const longestMs = Math.floor(timeoutMs / HEARTBEATS_PER_TIMEOUT_MIN);
  const heartbeatMs = heartbeat.ms ?? Math.min(DEFAULT_TIMING.heartbeatMs, longestMs);
  if (heartbeatMs > longestMs) {
    throw new Failure(
      `${election.name} must be at least ${HEARTBEATS_PER_TIMEOUT_MIN} times ${heartbeat.name}: got ${timeoutMs} ms and ${heartbeatMs} ms`,
    );
  }
  return {
    heartbeatMs: Math.min(heartbeatMs, HEARTBEAT_MS_MAX),
    electionMs: Math.min(timeoutMs, DEFAULT_TIMING.electionMs),
    toleratedStallMs: timeoutMs,
  };
}
