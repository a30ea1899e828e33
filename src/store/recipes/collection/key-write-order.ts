/**
 * Sends the puts and deletes of one key in the order of the calls. Validation is asynchronous, and takes longer for some
 * values than for others, so a later write could otherwise overtake an earlier one.
 *
 * Writes that take the same steps before their request are pipelined. Any other write waits for the earlier results. If the
 * guard of a pipelined write fails, it also fails for the later ones, and each is sent again after the earlier results.
 */

import { untilAborted } from '../../api/calls/until-aborted.ts';
import { isUnavailableOrUnknown } from '../../client/kv/errors.ts';
import type { WriteGuard } from './write-guard.ts';

export interface OrderedWrite {
  /**
   * Compares that let the write commit without a read. Null if it must read first and may be retried, as with indexes.
   */
  readonly guard: WriteGuard | null;
  /** A write with a TTL may wait for a lease, which it shares with the writes that have the same TTL. */
  readonly ttlMs: number | undefined;
  readonly signal: AbortSignal | undefined;
}

/** The writes of one key that are in progress. */
interface KeyWrites {
  latest?: {
    readonly guard: WriteGuard | null;
    readonly ttlMs: number | undefined;
    /** Resolves when this write, and all earlier writes of the key, have been sent. */
    readonly sent: Promise<void>;
    /** Resolves when this write and all earlier writes have completed, or later writes need not wait for them. */
    readonly ended: Promise<void>;
  };
  /** Number of writes that failed because the store was unavailable or the outcome is unknown. */
  timeouts: number;
}

export class KeyWriteOrder {
  readonly #byKey = new Map<string, KeyWrites>();

  /**
   * Calls `send` once `prepared` has resolved, and the earlier writes of `key` cannot be overtaken.
   * @param prepared  null if there is nothing to prepare
   * @param send  must await `earlierWrites` before any request that follows a failed guard
   */
  async run<Prepared, Result>(
    key: string,
    prepared: Promise<Prepared> | null,
    send: (prepared: Prepared | null, earlierWrites: () => Promise<void>) => Promise<Result>,
    { guard, ttlMs, signal }: OrderedWrite,
  ): Promise<Result> {
    const writes = this.#byKey.get(key) ?? { timeouts: 0 };
    const { latest: earlier, timeouts: timeoutsAtCall } = writes;
    const [sent, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const latest = {
      guard,
      ttlMs,
      sent: after(earlier?.sent, sent.promise),
      ended: after(earlier?.ended, ended.promise),
    };
    writes.latest = latest;
    this.#byKey.set(key, writes);
    void latest.ended.then(() => writes.latest === latest && this.#byKey.delete(key));
    const earlierWrites = async (): Promise<void> => earlier && (await untilAborted(earlier.ended, signal));
    try {
      const value = prepared && (await prepared);
      const isPipelined = guard !== null && earlier?.guard === guard && earlier.ttlMs === ttlMs;
      if (earlier !== undefined) await untilAborted(isPipelined ? earlier.sent : earlier.ended, signal);
      const result = send(value, earlierWrites);
      sent.resolve();
      // Unblock later writes. In an outage, the queued writes would otherwise time out one after another.
      if (writes.timeouts > timeoutsAtCall) ended.resolve();
      return await result;
    } catch (error) {
      if (isUnavailableOrUnknown(error)) writes.timeouts += 1;
      throw error;
    } finally {
      // If this write was never sent, the next write must still wait for the earlier writes.
      if (earlier === undefined) sent.resolve();
      else void earlier.ended.then(sent.resolve);
      ended.resolve();
    }
  }
}

function after(first: Promise<void> | undefined, second: Promise<void>): Promise<void> {
  return first?.then(() => second) ?? second;
}
