/**
 * Limits the rate of a long task. Other requests wait for a whole batch, so pauses alone would not improve their p99: the
 * batches shrink with the rate.
 */

import { untilAborted } from '../../api/calls/until-aborted.ts';
import { afterUnfaked } from '../../client/kv/after-unfaked.ts';
import type { Clock } from '../../client/kv/clock.ts';
import { positive } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';

const BATCHES_PER_SECOND = 50;

export interface ThrottleOptions extends CallOptions {
  /** Default: unlimited. */
  readonly entriesPerSecond?: number | undefined;
}

export class BatchThrottle {
  readonly batchEntriesMax: number;
  readonly #clock: Clock;
  readonly #signal: AbortSignal | undefined;
  readonly #entryMs: number;
  #batchStartMs: number;

  constructor(clock: Clock, { entriesPerSecond, signal }: ThrottleOptions) {
    const rate =
      entriesPerSecond === undefined ? Number.POSITIVE_INFINITY : positive(entriesPerSecond, 'entriesPerSecond');
    this.batchEntriesMax = Math.ceil(rate / BATCHES_PER_SECOND);
    this.#clock = clock;
    this.#signal = signal;
    this.#entryMs = 1_000 / rate;
    this.#batchStartMs = clock.now();
  }

  /** Resolves when the next batch may start. Lost time is not made up for, because that would cause a burst. */
  async afterBatch(entries: number): Promise<void> {
    const earlyMs = this.#batchStartMs + entries * this.#entryMs - this.#clock.now();
    if (earlyMs > 0) await this.#pause(earlyMs);
    this.#batchStartMs = this.#clock.now();
  }

  async #pause(ms: number): Promise<void> {
    const elapsed = Promise.withResolvers<void>();
    const stopTimer = afterUnfaked(this.#clock, ms, elapsed.resolve);
    const releaseProcess = this.#clock.keepProcess();
    try {
      await untilAborted(elapsed.promise, this.#signal);
    } finally {
      stopTimer();
      releaseProcess();
    }
  }
}
