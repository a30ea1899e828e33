import { setDiskWaitDetector } from '../../kernel/disk-waits.ts';
import { processMajorFaults } from './page-faults.ts';
import { realNow } from './time.ts';

/** Work that is shorter than this makes no system call. Work that waits for the disk ends after two such periods. */
const PERIOD_MS = 0.5;
/**
 * Reading the clock at each check makes a page of cached rows several percent slower. So the number of checks from one
 * reading to the next doubles up to this, and starts again at 1 in each period. Cold rows that follow cached ones may
 * therefore wait this many times before it is noticed.
 */
const STRIDE_MAX = 8;

let periodEndMs = 0;
/** The count at the end of the last period, or null in the first. */
let faultsBefore: number | null = null;
let stride = 1;
/** The next check that reads the clock. */
let nextCheck = 1;

/**
 * A `DiskWaitDetector` that looks for major page faults, so that work on cached rows keeps its long steps. The faults of
 * other threads count too, which only ends a step sooner.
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

/** Runs one slice of work outside a process. */
export function runSlice<Result>(work: () => Result): Result {
  setDiskWaitDetector(detectDiskWait);
  try {
    return work();
  } finally {
    setDiskWaitDetector(undefined);
  }
}
