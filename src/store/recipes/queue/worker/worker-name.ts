/**
 * A worker's name is `v11-LEASE.PID@HOST`, so its active jobs show where they run, also after it has died. Workers up to
 * 0.10 have no `v11-`. Their names start with a hexadecimal digit, and so sort before all later ones.
 */
import type { Clock } from '../../../client/kv/clock.ts';

export function workerName(clock: Clock, lease: bigint): string {
  const { host, pid } = clock.process;
  return `v11-${lease.toString(16)}.${pid}@${host.replaceAll(/[^\w.-]/g, '_')}`;
}

/** Returns null for a worker of 0.2 or 0.3, whose name is only its lease. */
export function parseWorkerName(name: string): { readonly host: string; readonly pid: number } | null {
  const [, pid, host] = /^[^.]+\.(\d+)@(.*)$/.exec(name) ?? [];
  return host === undefined ? null : { host, pid: Number(pid) };
}
