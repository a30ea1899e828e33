/** Checks whether a machine, and its network paths to a cluster's members, are fast enough to run a member. */
import type { ConnectOptions } from '../client/connection.ts';
import { viewOfAll } from '../health/cluster-view.ts';
import { type Finding, note, problem, type Suggestions } from '../health/finding.ts';
import { checkCluster } from '../health/rules.ts';
import { type Measurement, measureDisk, measureMember, measureSystem } from './measurements.ts';
import { clusterStatus } from './status.ts';

/**
 * Measures the disk that holds `directory`, and then the CPU and system limits.
 * @param mayHang  whether a member reports a stalled disk, which may be this one
 */
export async function* examineMachine(directory: string, mayHang: boolean): AsyncGenerator<Measurement | Finding> {
  if (mayHang)
    yield note(
      'diskNotMeasured',
      'the disk was not measured, because a write to a stalled disk may never end',
      'Run doctor again once the stall is over.',
    );
  else yield* measureDisk(directory);
  yield* measureSystem();
}

/**
 * Reports the cluster's findings. Then measures the latency to each member, one at a time so that measurements do not
 * disturb each other.
 * @throws UnavailableError  if no endpoint responds
 */
export async function* examineCluster(
  endpoints: readonly string[],
  options: ConnectOptions,
  suggest: Suggestions,
): AsyncGenerator<Measurement | Finding> {
  const members = await clusterStatus(endpoints, options);
  yield* checkCluster(viewOfAll(members, Date.now(), suggest));
  for (const member of members) yield* measureMember(member, options);
}

/** Returns a problem for each measurement that misses its limit. */
export function checkMeasurements(measurements: readonly Measurement[]): Finding[] {
  return measurements
    .filter((measurement) => !meetsLimit(measurement))
    .map((measurement) => {
      const { code, what, value, remedy } = measurement;
      return problem(
        code,
        `${what}: ${formatValue(value, measurement)}, but should be ${formatLimit(measurement)}`,
        remedy,
      );
    });
}

function meetsLimit({ value, unit, limit }: Measurement): boolean {
  return unit === 'ms' ? value <= limit : value >= limit;
}

export function formatLimit({ unit, limit }: Measurement): string {
  return `${unit === 'ms' ? '<=' : '>='} ${limit} ${unit}`;
}

export function formatValue(value: number | undefined, { unit }: Measurement): string {
  return value === undefined ? '' : `${value.toFixed(unit === 'ms' ? 2 : 0)} ${unit}`;
}
