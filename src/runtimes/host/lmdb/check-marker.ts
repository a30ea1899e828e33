/**
 * Shows other processes that the check of a large file is making progress, so that those which wait for a shared
 * directory do not give up on its owner. The marker is an empty file in the storage directory, of which only the time
 * counts. So the marker of a check that was killed, is suspended or waits for a hung disk soon means nothing.
 */
import { closeSync, openSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { tryRemove } from '../disk.ts';
import { realWallNow } from '../time.ts';

const MARKER = 'checking';
export const MARKER_RENEWAL_MS = 1_000;
const MARKER_TTL_MS = 10_000;

/** Ignores a failure, because a full disk must not prevent a start. */
export function renewCheckMarker(storageDirectory: string): void {
  const path = join(storageDirectory, MARKER);
  const nowSeconds = realWallNow() / 1_000;
  try {
    closeSync(openSync(path, 'a', 0o600));
    utimesSync(path, nowSeconds, nowSeconds);
  } catch {
    // Those who wait then keep their usual timeout.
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
