/**
 * Sends the puts and deletes of one key in the order of the calls. Validation is asynchronous, and takes longer for some
 * values than for others, so a later write could otherwise overtake an earlier one.
 */
import { untilAborted } from '../../kv/until-aborted.ts';

export class KeyWriteOrder {
  /** For each key with a write in progress: resolves when the latest write, and all before it, can be followed. */
  readonly #latest = new Map<string, Promise<void>>();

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
    const earlier = this.#latest.get(key);
    if (earlier === undefined && prepared === null && isOneRequest) return await send(null);
    const sent = Promise.withResolvers<void>();
    const latest = earlier?.then(() => sent.promise) ?? sent.promise;
    this.#latest.set(key, latest);
    void latest.then(() => this.#latest.get(key) === latest && this.#latest.delete(key));
    try {
      const value = await prepared;
      if (earlier !== undefined) await untilAborted(earlier, signal);
      const result = send(value);
      if (isOneRequest) sent.resolve();
      return await result;
    } finally {
      sent.resolve();
    }
  }
}
