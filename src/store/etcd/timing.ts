import { ETCD_ELECTION_TIMEOUT_MS, electionTiming } from '../machine/election-settings.ts';
import { EtcdConfigError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';

/** Reads `--election-timeout` and `--heartbeat-interval`. If neither is given, the member keeps Coterie's faster failover. */
export function parseTiming(values: FlagValues): ReturnType<typeof electionTiming> {
  const heartbeatMs = values.integer('heartbeat-interval');
  const electionMs =
    values.integer('election-timeout') ?? (heartbeatMs === undefined ? undefined : ETCD_ELECTION_TIMEOUT_MS);
  return electionTiming(
    { name: values.sourceOf('election-timeout'), ms: electionMs },
    { name: values.sourceOf('heartbeat-interval'), ms: heartbeatMs },
    EtcdConfigError,
  );
}
