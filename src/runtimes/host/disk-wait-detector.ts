import { setDiskWaitDetector } from '../../kernel/disk-waits.ts';
import { processMajorFaults } from './page-faults.ts';
import { realNow } from './time.ts';

/**
 * Interval between reads of the page-fault count. Shorter work makes no system call. Work that waits for the disk is
 * stopped after two intervals.
 */
const PERIOD_MS = 0.5;
/**
 * Maximum number of checks between two clock reads. Reading the clock at every check makes a page of cached rows
 * several percent slower, so the stride doubles up to this limit, and resets to 1 in each period. Uncached rows that
 * follow cached ones may therefore wait for the disk this many times before it is detected.
 */
const STRIDE_MAX = 8;

let periodEndMs = 0;
/** The page-fault count at the end of the previous period, or null during the first period. */
let faultsBefore: number | null = null;
let stride = 1;
/** Number of the next check that reads the clock. */
let nextCheck = 1;

/**
 * A `DiskWaitDetector` based on major page faults, so that work on cached rows is not split into short steps. Other
 * threads' faults count too, which only ends a step sooner.
 */
export function detectDiskWait(check: number): boolean {
  if (check > 1 && check < nextCheck) return false;
  const nowMs = realNow();
  if (check > 1 && nowMs < periodEndMs) stride = Math.min(2 * stride, STRIDE_MAX);
  else {
    const faults = check === 1 ? null : processMajorFaults();
    if (faults !== null && faultsBefore !== null && faults > faultsBefore) return true;
    periodEndMs = nowMs + PERIOD_MS;
    faultsBefore = faults;
    stride = 1;
  }
  nextCheck = check + stride;
  return false;
}

/** Runs one time slice of work that belongs to no `Process`, with disk-wait detection enabled. */
export function runSlice<Result>(work: () => Result): Result {
  setDiskWaitDetector(detectDiskWait);
  try {
    return work();
  } finally {
    setDiskWaitDetector(undefined);
  }
}
