/** Checks whether a machine, and its network paths to a cluster's members, are fast enough to run a member. */
import type { ConnectOptions } from '../client/connect.ts';
import {
  checkCertificates,
  checkDisks,
  checkGroups,
  checkHistory,
  checkLeases,
  checkReachability,
  type Finding,
  problem,
  type Suggestions,
} from './findings.ts';
import { type Measurement, measureDisk, measureMember, measureSystem } from './measurements.ts';
import { clusterStatus } from './status.ts';

/** Measures the disk that holds `directory`, and then the CPU and system limits. */
export async function* examineMachine(directory: string): AsyncGenerator<Measurement | Finding> {
  yield* measureDisk(directory);
  yield* measureSystem();
}

/**
 * Measures the latency to each member, one at a time so that measurements do not disturb each other.
 * @throws UnavailableError  if no endpoint responds
 */
export async function* examineCluster(
  endpoints: readonly string[],
  options: ConnectOptions,
  suggest: Suggestions,
): AsyncGenerator<Measurement | Finding> {
  const members = await clusterStatus(endpoints, options);
  const statuses = members.flatMap(({ status }) => status ?? []);
  // A member that has not advertised a client address yet is measured only at its peer port.
  if (members.some(({ status, address }) => status === null && address !== ''))
    yield* checkReachability(members, suggest);
  yield* checkGroups(statuses, suggest);
  yield* checkLeases(statuses);
  yield* checkDisks(members, suggest);
  yield* checkCertificates(statuses);
  yield* checkHistory(statuses, suggest);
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
