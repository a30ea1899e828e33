/**
 * Looks for segments that the destination has acknowledged and then lost, as a server does that crashes before it has
 * synced. No later change can be restored across such a hole. Checking only the last segment would find nothing, because
 * the next upload hides a loss.
 */
import { posix } from 'node:path';
import type { Tail } from './attach.ts';
import type { UploaderContext } from './context.ts';

export const LISTING_INTERVAL_MS = 60_000;

export interface HoleSearch {
  /** The end of the chain when its segments were last listed. */
  readonly listed: Tail;
  readonly currentTail: () => Tail | null;
  /** First segment of the newest full backup. Earlier segments may be pruned. */
  readonly firstSegment: number;
  /** The time until the first listing. */
  readonly delayMs: number;
}

/** Lists the new segments once a minute, and resolves when one is missing. Rejects only if `signal` aborts. */
export async function untilHole({ changed }: UploaderContext, search: HoleSearch, signal: AbortSignal): Promise<void> {
  let { listed } = search;
  for (let { delayMs } = search; ; delayMs = LISTING_INTERVAL_MS) {
    await changed.pause(delayMs, signal);
    const tail = search.currentTail(); // read the tail first, because the listing may not show later uploads
    if (tail === null || tail === listed) continue;
    try {
      if (await hasHole(tail, listed.segment, search.firstSegment, signal)) return;
      listed = tail;
    } catch {
      // Ignore the error: the next listing covers these segments too, and uploads report a destination that is down.
    }
  }
}

/**
 * Returns whether a segment is missing. Checks every expected segment in the folders from the tail's back to that of
 * segment `since`.
 */
async function hasHole(tail: Tail, since: number, firstSegment: number, signal: AbortSignal): Promise<boolean> {
  const { folder } = tail.chain;
  let listing: { readonly dir: string; readonly names: ReadonlySet<string> } | null = null;
  for (let number = tail.segment; number >= firstSegment; number -= 1) {
    const { dir, base } = posix.parse(folder.segmentPath(number));
    if (listing === null || listing.dir !== dir) {
      if (listing !== null && number < since) break;
      listing = { dir, names: new Set(await folder.destination.list(dir, signal)) };
    }
    if (!listing.names.has(base)) return true;
  }
  return false;
}
