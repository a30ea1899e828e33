import { readFileSync } from 'node:fs';
import { hostname, uptime } from 'node:os';
import { crc32 } from 'node:zlib';
import { realWallNow } from './time.ts';

/** Where the system does not name its boots, their times are compared to this precision. */
const BOOT_TIME_STEP_MS = 10_000;

/**
 * Returns a name that differs after a restart of this machine, and on another machine. While the name stays the same, no
 * write has been lost for lack of a sync. One boot may get two names, so a new name does not prove a restart.
 */
export function nameBoot(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    const bootedAtMs = realWallNow() - 1_000 * uptime();
    return `${crc32(hostname())}/${Math.round(bootedAtMs / BOOT_TIME_STEP_MS)}`;
  }
}
