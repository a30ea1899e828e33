import type { Clock } from '../../../client/kv/clock.ts';
import { isUnanswered } from '../../../client/kv/outage-errors.ts';
import { NEVER } from '../wake-up.ts';
import { isFatal, retryDelayMs } from '../worker/worker-errors.ts';

export type Task = 'requeueStalled' | 'repairGroups' | 'requeueDue' | 'returnPaused' | 'readGroups' | 'look' | 'commit';

/**
 * Tracks when each task of a dispatcher may next run. Each task backs off independently after an error, so it blocks no
 * other.
 */
export class TaskSchedule {
  /** Earliest time at which each task may run, on the monotonic clock. */
  readonly readyAtMs: Record<Task, number>;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;

  constructor(clock: Clock, onError: (error: unknown) => void) {
    const now = clock.now();
    this.readyAtMs = {
      requeueStalled: NEVER,
      repairGroups: NEVER,
      requeueDue: now,
      returnPaused: now,
      readGroups: now,
      look: now,
      commit: now,
    };
    this.#clock = clock;
    this.#onError = onError;
  }

  isReady(task: Task): boolean {
    return this.readyAtMs[task] <= this.#clock.now();
  }

  schedule(task: Task, delayMs: number = 0): void {
    this.readyAtMs[task] = this.#clock.now() + delayMs;
  }

  /** Runs a task if it is due. Resolves with null if it is not due, or fails with a non-fatal error. */
  async runIfReady<R>(task: Task, run: () => Promise<R>, nextInMs: number = 0): Promise<R | null> {
    if (!this.isReady(task)) return null;
    this.schedule(task, nextInMs);
    try {
      return await run();
    } catch (error) {
      // Rethrow if the store did not respond, so that the workers can try a dispatcher on another member.
      if (isFatal(error) || isUnanswered(error)) throw error;
      this.backOff(task, error);
      return null;
    }
  }

  backOff(task: Task, error: unknown): void {
    this.#onError(error);
    this.schedule(task, retryDelayMs(error));
  }
}
