/** Recognizes a program that throws while loading at every start, which `restart: true` would otherwise hide. */

/** One start of a program. Its times are virtual. */
export interface Start {
  readonly atMs: number;
  /** Virtual time at which the program ended, or null while it runs. */
  endedAtMs: number | null;
  /**
   * Whether the start succeeded: the program survived its entry file and its first thread-pool work, or exited cleanly
   * or as the test expected.
   */
  hasLoaded: boolean;
  /** The uncaught error that has ended the program, unless the test expected it or a fault was stopping the program. */
  error?: unknown;
}

const LIFETIME_MARGIN_MS = 1_000;
/** Upper limit on the time that a program can take to load. A TCP connect times out after about 2 minutes. */
const LOADING_MS_MAX = 180_000;

/**
 * Returns the last error while loading, or undefined if there is none or if any start has succeeded. A worker may loop
 * at a top-level `await` for ever, so a start has also succeeded once it has clearly outlived one that failed.
 */
export function crashLoopError(starts: readonly Start[], nowMs: number): unknown {
  const lifetimeMs = ({ atMs, endedAtMs }: Start): number => (endedAtMs ?? nowMs) - atMs;
  const failed = starts.filter(({ error, hasLoaded }) => error !== undefined && !hasLoaded);
  const limitMs = Math.min(LOADING_MS_MAX, ...failed.map((start) => 2 * lifetimeMs(start) + LIFETIME_MARGIN_MS));
  const hasSucceeded = (start: Start): boolean => start.hasLoaded || lifetimeMs(start) > limitMs;
  return starts.some(hasSucceeded) ? undefined : failed.at(-1)?.error;
}
