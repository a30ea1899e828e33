import type { Clock } from '../../../client/kv/clock.ts';
import { isTransient } from '../../retry.ts';
import { isFatal, isLeaseGone } from './worker-errors.ts';

export const NEVER: number = Number.POSITIVE_INFINITY;
/** How long a task waits after an error that may pass at any moment, and after any other. */
const RETRY_DELAY_MS = { transient: 100, lasting: 1_000 };

export type Task = 'checkClaims' | 'requeueStalled' | 'repairGroups' | 'requeueDue' | 'admit' | 'claim';

/** When each task of a worker's loop may run. Each backs off by itself after an error, and so holds up no other. */
export class TaskSchedule {
  /** On the monotonic clock. */
  readonly readyAtMs: Record<Task, number>;
  readonly #clock: Clock;
  readonly #onError: (error: unknown) => void;

  constructor(clock: Clock, onError: (error: unknown) => void) {
    const now = clock.now();
    this.readyAtMs = {
      checkClaims: now,
      requeueStalled: NEVER,
      repairGroups: NEVER,
      requeueDue: now,
      admit: now,
      claim: now,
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

  /** Resolves with null if the task is not ready, or if it fails in a way that the worker survives. */
  async runIfReady<R>(task: Task, run: () => Promise<R>, nextInMs: number = 0): Promise<R | null> {
    if (!this.isReady(task)) return null;
    this.schedule(task, nextInMs);
    try {
      return await run();
    } catch (error) {
      if (isFatal(error) || isLeaseGone(error)) throw error;
      this.backOff(task, error);
      return null;
    }
  }

  backOff(task: Task, error: unknown): void {
    this.#onError(error);
    this.schedule(task, RETRY_DELAY_MS[isTransient(error) ? 'transient' : 'lasting']);
  }
}
