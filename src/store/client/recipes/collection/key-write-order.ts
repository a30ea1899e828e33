/**
 * Sends the puts and deletes of one key in the order of the calls. Validation is asynchronous, and takes longer for some
 * values than for others, so a later write could otherwise overtake an earlier one.
 */
import { UnavailableError, UnknownOutcomeError } from '../../kv/errors.ts';
import { untilAborted } from '../../kv/until-aborted.ts';

/** The writes of one key that are in progress. */
interface KeyWrites {
  /** Resolves when the latest write, and all before it, can be followed. */
  latest?: Promise<void>;
  /** Number of writes that have failed because the store did not answer. */
  timeouts: number;
}

export class KeyWriteOrder {
  readonly #byKey = new Map<string, KeyWrites>();

  /**
   * Calls `send` after `prepared` has resolved and the earlier writes of `key` have been sent.
   * @param prepared  null if there is nothing to prepare
   * @param isOneRequest  whether `send` sends the write at once. Otherwise, the next write waits for its result
   */
  async run<Prepared, Result>(
    key: string,
    prepared: Promise<Prepared> | null,
    send: (prepared: Prepared | null) => Promise<Result>,
    { isOneRequest, signal }: { readonly isOneRequest: boolean; readonly signal: AbortSignal | undefined },
  ): Promise<Result> {
    const writes = this.#byKey.get(key) ?? { timeouts: 0 };
    const { latest: earlier, timeouts: timeoutsAtCall } = writes;
    if (earlier === undefined && prepared === null && isOneRequest) return await send(null);
    const sent = Promise.withResolvers<void>();
    const latest = earlier?.then(() => sent.promise) ?? sent.promise;
    writes.latest = latest;
    this.#byKey.set(key, writes);
    void latest.then(() => writes.latest === latest && this.#byKey.delete(key));
    try {
      const value = await prepared;
      if (earlier !== undefined) await untilAborted(earlier, signal);
      const result = send(value);
      // In an outage, the waiting writes would otherwise time out one after another.
      if (isOneRequest || writes.timeouts > timeoutsAtCall) sent.resolve();
      return await result;
    } catch (error) {
      if (error instanceof UnavailableError || error instanceof UnknownOutcomeError) writes.timeouts += 1;
      throw error;
    } finally {
      sent.resolve();
    }
  }
}
