import { ETCD_ELECTION_TIMEOUT_MS, electionTiming } from '../machine/election-settings.ts';
import type { RequestLimits } from '../machine/validate.ts';
import { EtcdConfigError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';

type ChosenTiming = ReturnType<typeof electionTiming>;

const TIMEOUTS_PER_TTL_MIN = 1.5;

/** Reads `--election-timeout` and `--heartbeat-interval`. If neither is given, the member keeps Coterie's faster failover. */
export function parseTiming(values: FlagValues): ChosenTiming {
  const heartbeatMs = values.integer('heartbeat-interval');
  const electionMs =
    values.integer('election-timeout') ?? (heartbeatMs === undefined ? undefined : ETCD_ELECTION_TIMEOUT_MS);
  return electionTiming(
    { name: values.sourceOf('election-timeout'), ms: electionMs },
    { name: values.sourceOf('heartbeat-interval'), ms: heartbeatMs },
    EtcdConfigError,
  );
}

/** Returns etcd's minimum TTL for this timing. Keep-alives wait during a stall, so a shorter lease might not outlast one. */
export function leaseLimitOf({ toleratedStallMs }: ChosenTiming): Pick<RequestLimits, 'leaseTtlSecondsMin'> {
  if (toleratedStallMs === undefined) return {};
  return { leaseTtlSecondsMin: Math.ceil((TIMEOUTS_PER_TTL_MIN * toleratedStallMs) / 1000) };
}
