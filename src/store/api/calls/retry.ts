/** The two loops that repeat something at a fixed interval: `retry` for an operation, and `until` for a condition. */
import { assert } from '../../../kernel/assert.ts';

/**
 * Decides whether a pause is in real or simulated time, whether it keeps the process alive, and whether a signal can abort
 * it. A member's `Environment` is such a clock.
 */
export interface RetryClock {
  /** Pauses between attempts. If it rejects, the loop fails with that error. */
  sleep(delayMs: number): Promise<void>;
  /** Monotonic time in milliseconds. Only `timeoutMs` needs it. */
  realNow?(): number;
}

interface Schedule {
  /** The pause after each attempt. */
  readonly intervalMs: number;
  /** Default: unlimited. */
  readonly attemptsMax?: number;
  /** Total timeout, measured from the call. It interrupts neither an attempt nor a pause. Default: unlimited. */
  readonly timeoutMs?: number;
}

interface RetryOptions extends Schedule {
  isRetryable(error: unknown): boolean;
}

interface UntilOptions extends Partial<Schedule> {
  isCancelled?(): boolean;
}

/** The default is short, because a condition on this process's own state is cheap to check. */
const DEFAULT_POLL_INTERVAL_MS = 10;

/**
 * Repeats an idempotent operation until it succeeds. The limits are checked after each failure, so it runs at least once.
 * @param operation  receives the number of earlier attempts, each of which may have been applied or may still be
 * @throws the operation's error, if that is not retryable or a limit has been reached
 */
export async function retry<T>(
  clock: RetryClock,
  operation: (earlierAttempts: number) => Promise<T>,
  options: RetryOptions,
): Promise<T> {
  const isAtLimit = startLimits(clock, options);
  for (let attempts = 0; ; attempts += 1) {
    try {
      return await operation(attempts);
    } catch (error) {
      if (!options.isRetryable(error) || isAtLimit(attempts + 1)) throw error;
    }
    await clock.sleep(options.intervalMs);
  }
}

/**
 * Polls until `poll` returns anything but false, and resolves with that. Resolves with false once it is cancelled or has
 * reached a limit. Both are checked before each poll, so `poll` never runs on something that has been closed.
 */
export async function until<T>(
  clock: RetryClock,
  poll: () => T | false | Promise<T | false>,
  options: UntilOptions = {},
): Promise<T | false> {
  const { intervalMs = DEFAULT_POLL_INTERVAL_MS, isCancelled } = options;
  const isAtLimit = startLimits(clock, options);
  for (let attempts = 0; !isCancelled?.() && !isAtLimit(attempts); attempts += 1) {
    const result = await poll();
    if (result !== false) return result;
    await clock.sleep(intervalMs);
  }
  return false;
}

/** Starts the timeout. The returned function takes the number of attempts so far, and returns whether to give up. */
function startLimits(clock: RetryClock, schedule: Partial<Schedule>): (attempts: number) => boolean {
  const { attemptsMax = Number.POSITIVE_INFINITY, timeoutMs } = schedule;
  if (timeoutMs === undefined) return (attempts) => attempts >= attemptsMax;
  const now = clock.realNow?.bind(clock);
  assert(now !== undefined, 'a timeout needs a clock with realNow()');
  const deadlineMs = now() + timeoutMs;
  return (attempts) => attempts >= attemptsMax || now() >= deadlineMs;
}
