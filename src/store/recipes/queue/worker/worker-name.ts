/**
 * A worker's name is `v11-LEASE.PID@HOST`, so its active jobs show where they run, also after it has died. Workers up to
 * 0.10 have no `v11-`. Their names start with a hexadecimal digit, and so sort before all later ones.
 */
import type { JobProgress } from '../../../api/calls/job-record.ts';
import type { Clock } from '../../../client/kv/clock.ts';

export const NAME_PREFIX = 'v11-';

export function workerName(clock: Clock, lease: bigint): string {
  const { host, pid } = clock.process;
  return `${NAME_PREFIX}${lease.toString(16)}.${pid}@${host.replaceAll(/[^\w.-]/g, '_')}`;
}

/** Returns null for a worker of 0.2 or 0.3, whose name is only its lease. */
export function parseWorkerName(name: string): { readonly host: string; readonly pid: number } | null {
  const [, pid, host] = /^[^.]+\.(\d+)@(.*)$/.exec(name) ?? [];
  return host === undefined ? null : { host, pid: Number(pid) };
}

/** Returns the name of the worker on which a job's last attempt has failed or stalled, or null. */
export function failedWorker({ worker, error, stalls, attempts }: JobProgress): string | null {
  return attempts > 0 && (error ?? stalls) !== undefined ? (worker ?? null) : null;
}

/** Returns 0 for two workers of one process, 1 for two processes of one host, and 2 for two hosts. */
export function distance(first: string, second: string): number {
  const [a, b] = [parseWorkerName(first), parseWorkerName(second)];
  return a === null || a.host !== b?.host ? 2 : Number(a.pid !== b.pid);
}
