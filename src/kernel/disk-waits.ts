/**
 * Lets synchronous work end early when the storage is not in memory.
 *
 * A step is limited to some rows or bytes, which take about a millisecond if they are cached. If they are not, each row
 * may wait that long for the disk. So a loop over rows also asks `hasWaitedForDisk`, and leaves the rest to a later step.
 *
 * The answer comes from the runtime, and differs between replicas. It may decide where work pauses, but never its result.
 */

/**
 * Returns whether the running work has waited for the disk for long enough.
 * @param check  number of this question within the work, from 1
 */
export type DiskWaitDetector = (check: number) => boolean;

let detector: DiskWaitDetector | undefined;
let checks = 0;
let hasWaited = false;

/** Once true, it stays so until the step or slice ends. Ask only after some progress, or the work may never end. */
export function hasWaitedForDisk(): boolean {
  if (detector === undefined || hasWaited) return hasWaited;
  checks += 1;
  hasWaited = detector(checks);
  return hasWaited;
}

/** A page for another process costs a round trip, and often a write to a log. It is worth this many waits. */
export const REMOTE_PAGE_ROWS_MIN = 16;

/** Like `hasWaitedForDisk`, for a page that is sent to another process, and for which `rows` have been read. */
export function shouldEndRemotePage(rows: number): boolean {
  return rows >= REMOTE_PAGE_ROWS_MIN && hasWaitedForDisk();
}

/** Called before a step or a slice, and with undefined after it. Without a detector, no work ends early. */
export function setDiskWaitDetector(next: DiskWaitDetector | undefined): void {
  detector = next;
  checks = 0;
  hasWaited = false;
}

/** A trace lists the first check of a step that was answered with true among the step's choices, as a negative number. */
export function diskWaitAsChoice(check: number): number {
  return -check;
}
