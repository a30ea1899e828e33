/**
 * A heartbeat file that shows that the integrity check of a large file is making progress, so that processes waiting
 * for a shared directory do not time out. It is an empty file in the storage directory, and only its modification time
 * matters. So the marker soon expires if the check was killed, is suspended or waits for a hung disk.
 */
import { closeSync, openSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { tryRemove } from '../disk.ts';
import { realWallNow } from '../time.ts';

const MARKER = 'checking';
export const MARKER_RENEWAL_MS = 1_000;
const MARKER_TTL_MS = 10_000;

/** Creates or touches the marker file. Failures are ignored, because a full disk must not prevent a start. */
export function renewCheckMarker(storageDirectory: string): void {
  const path = join(storageDirectory, MARKER);
  const nowSeconds = realWallNow() / 1_000;
  try {
    closeSync(openSync(path, 'a', 0o600));
    utimesSync(path, nowSeconds, nowSeconds);
  } catch {
    // Without the marker, waiting processes use their usual timeout.
  }
}

export function removeCheckMarker(storageDirectory: string): void {
  tryRemove(join(storageDirectory, MARKER));
}

export function isBeingChecked(dataDirectory: string): boolean {
  try {
    return Math.abs(realWallNow() - statSync(join(dataDirectory, 'storage', MARKER)).mtimeMs) < MARKER_TTL_MS;
  } catch {
    return false;
  }
}
