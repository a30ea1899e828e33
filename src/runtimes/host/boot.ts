import { readFileSync } from 'node:fs';
import { hostname, uptime } from 'node:os';
import { crc32 } from 'node:zlib';
import { realWallNow } from './time.ts';

/** Precision to which boot times are compared on systems without a boot id. */
const BOOT_TIME_STEP_MS = 10_000;

/**
 * Returns an id of the current boot, which differs after a reboot and on another machine. While the id stays the same,
 * no unsynced write has been lost. One boot may get two ids, so a new id does not prove a reboot.
 */
export function nameBoot(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  } catch {
    const bootedAtMs = realWallNow() - 1_000 * uptime();
    return `${crc32(hostname())}/${Math.round(bootedAtMs / BOOT_TIME_STEP_MS)}`;
  }
}
