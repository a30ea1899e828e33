import { setDiskWaitDetector } from '../../kernel/disk-waits.ts';
import { processMajorFaults } from './page-faults.ts';
import { realNow } from './time.ts';

/** Work that is shorter than this makes no system call. Work that waits for the disk ends after two such periods. */
const PERIOD_MS = 0.5;

let periodEndMs = 0;
/** The count at the end of the last period, or null in the first. */
let faultsBefore: number | null = null;

/**
 * A `DiskWaitDetector` that looks for major page faults, so that work on cached rows keeps its long steps. The faults of
 * other threads count too, which only ends a step sooner.
 */
export function detectDiskWait(check: number): boolean {
  const nowMs = realNow();
  if (check === 1) [periodEndMs, faultsBefore] = [nowMs + PERIOD_MS, null];
  if (nowMs < periodEndMs) return false;
  const faults = processMajorFaults();
  if (faultsBefore !== null && faults > faultsBefore) return true;
  [periodEndMs, faultsBefore] = [nowMs + PERIOD_MS, faults];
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
