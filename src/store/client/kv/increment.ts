/**
 * Implements `Store.increment`. A Coterie cluster executes it as one command. With etcd, or while some member is older
 * than 0.3, it is a compare-and-swap loop, which is repeated only after a compare has failed.
 */

import { toByteString } from '../../api/byte-string.ts';
import { IncrementRequest, type IncrementResponse } from '../../api/command_pb.ts';
import { decimalIn, isSafeInteger } from '../../machine/txn/decimal.ts';
import { type Bytes, describe, toKey, toText } from './bytes.ts';
import type { CallOptions, IncrementOptions } from './call-options.ts';
import { rejectForCaller } from './caller-stack.ts';
import { InvalidArgumentError, RefusedError, UnavailableError } from './errors.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { compare, op } from './operations.ts';
import { keysRead } from './results.ts';
import { validTtl } from './ttl.ts';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.ts';
import { untilAborted } from './until-aborted.ts';

type Send = (request: IncrementRequest, options: CallOptions) => Promise<IncrementResponse>;

const OPTIONS: OptionNames<IncrementOptions> = { ttlMs: true, signal: true };
/** After this many conflicts in a row, a compare-and-swap waits for a random time of up to `BACKOFF_MS_MAX`. */
const CONFLICTS_BEFORE_BACKOFF = 3;
const BACKOFF_MS_MAX = 20;

export class Counters {
  readonly #store: KeyValueStore;
  readonly #send: Send;
  /** The last compare-and-swap loop of each key. This client's loops take turns, so that they do not conflict. */
  readonly #lastSwaps = new Map<string, Promise<unknown>>();

  constructor(store: KeyValueStore, send: Send) {
    this.#store = store;
    this.#send = send;
  }

  async increment(given: Bytes, by: number, options: IncrementOptions): Promise<number> {
    warnOfUnknownOptions('increment', options, OPTIONS);
    const key = toKey(given);
    if (!Number.isSafeInteger(by)) throw new InvalidArgumentError(`by must be a safe integer: got ${describe(by)}`);
    if (options.ttlMs !== undefined) validTtl(options.ttlMs);
    return (
      (await this.#command(key, by, options)) ?? this.#inTurn(key, options.signal, () => this.#swap(key, by, options))
    );
  }

  /** Resolves with null if the store lacks the command. */
  async #command(key: Uint8Array, by: number, { ttlMs, signal }: IncrementOptions): Promise<number | null> {
    const request = IncrementRequest.of({ key, by: BigInt(by), safeInteger: true, mustExist: ttlMs !== undefined });
    for (;;) {
      try {
        return Number((await this.#send(request, { signal })).value);
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error;
        if (error.code === 'malformedRequest') return null;
        if (error.code === 'notANumber' || error.code === 'numberTooLarge') throw refusal(error.code, key, by);
        if (error.code !== 'keyNotFound') throw error;
      }
      // Only a put can create the key together with its TTL.
      if ((await this.#store.put(key, String(by), { ifAbsent: true, ttlMs, signal })).succeeded) return by || 0;
    }
  }

  #inTurn(key: Uint8Array, signal: AbortSignal | undefined, swap: () => Promise<number>): Promise<number> {
    const name = toByteString(key);
    const result = (this.#lastSwaps.get(name) ?? Promise.resolve()).then(swap, (error: unknown) => {
      // Without this, the calls in the queue would wait for the timeout one after another.
      if (error instanceof UnavailableError) throw error;
      return swap();
    });
    this.#lastSwaps.set(name, result);
    const forget = (): void => {
      if (this.#lastSwaps.get(name) === result) this.#lastSwaps.delete(name);
    };
    result.then(forget, forget);
    return untilAborted(result, signal).catch((error) => rejectForCaller(error, signal));
  }

  async #swap(key: Uint8Array, by: number, { ttlMs, signal }: IncrementOptions): Promise<number> {
    const { clock } = this.#store;
    let kv = await this.#store.get(key, { signal });
    // A cluster that has just started reports its format only once it has a leader, which the read has waited for.
    const direct = await this.#command(key, by, { ttlMs, signal });
    if (direct !== null) return direct;
    for (let conflicts = 1; ; conflicts += 1) {
      const current = kv === null ? 0n : decimalIn(kv.value);
      if (current === null) throw refusal('notANumber', key, by);
      const value = current + BigInt(by);
      if (!isSafeInteger(value)) throw refusal('numberTooLarge', key, by);
      const text = String(value);
      const put = kv === null ? op.put(key, text, { ttlMs }) : { ...op.put(key, text), ignoreLease: true };
      const compares = [compare.modRevision(key).equals(kv?.modRevision ?? 0)];
      const result = await this.#store.commit({ compares, success: [put], failure: [op.get(key)] }, { signal });
      if (result.succeeded) return Number(value);
      kv = keysRead(result.results[0])[0] ?? null;
      if (conflicts % CONFLICTS_BEFORE_BACKOFF > 0) continue;
      await clock.wait(clock.random() * BACKOFF_MS_MAX, signal);
      kv = await this.#store.get(key, { signal });
    }
  }
}

function refusal(code: 'notANumber' | 'numberTooLarge', key: Uint8Array, by: number): RefusedError {
  const why =
    code === 'notANumber'
      ? 'its value must be a decimal integer, such as 42; put one, or delete the key'
      : `the result must be within ±${Number.MAX_SAFE_INTEGER}`;
  return new RefusedError(code, `cannot increment "${toText(key)}" by ${by}: ${why}`);
}
