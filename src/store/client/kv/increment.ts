/**
 * Implements `Store.increment`. A Coterie cluster executes it as one command. With etcd it is a transaction, which is
 * repeated only after a conflict.
 */

import type { OptionTypes } from '../../../kernel/options.ts';
import { IncrementRequest, type IncrementResponse } from '../../api/command_pb.ts';
import { type Bytes, toKey } from './bytes.ts';
import { incrementRefusal, validateAmount } from './counter.ts';
import { RefusedError } from './errors.ts';
import type { KeyValueStore } from './key-value-store.ts';
import type { CallOptions, IncrementOptions } from './options/call-options.ts';
import { checkOptions } from './options/check-options.ts';
import { retryOnConflict } from './transact/transact.ts';
import type { Transaction } from './transact/transaction.ts';

type Send = (request: IncrementRequest, options: CallOptions) => Promise<IncrementResponse>;

const INCREMENT_OPTIONS: OptionTypes<IncrementOptions> = { ttlMs: 'number', signal: 'signal' };

export class Counters {
  readonly #store: KeyValueStore;
  readonly #send: Send;

  constructor(store: KeyValueStore, send: Send) {
    this.#store = store;
    this.#send = send;
  }

  async increment(given: Bytes, by: number, options: IncrementOptions): Promise<number> {
    checkOptions('increment()', options, INCREMENT_OPTIONS);
    validateAmount(by, options);
    const key = toKey(given);
    const { ttlMs, signal } = options;
    const inTransaction = (transaction: Transaction): Promise<number> => transaction.increment(key, by, { ttlMs });
    return (await this.#command(key, by, options)) ?? retryOnConflict(this.#store, inTransaction, { signal });
  }

  /** Increments with the store's single command. Resolves with null if the store lacks that command. */
  async #command(key: Uint8Array, by: number, { ttlMs, signal }: IncrementOptions): Promise<number | null> {
    const request = IncrementRequest.of({ key, by: BigInt(by), safeInteger: true, mustExist: ttlMs !== undefined });
    for (;;) {
      try {
        return Number((await this.#send(request, { signal })).value);
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error;
        if (error.code === 'malformedRequest') return null;
        if (error.code === 'notANumber' || error.code === 'numberTooLarge') throw incrementRefusal(error.code, key, by);
        if (error.code !== 'keyNotFound') throw error;
      }
      // Only a put can create the key together with its TTL.
      if ((await this.#store.put(key, String(by), { ifAbsent: true, ttlMs, signal })).succeeded) return by || 0;
    }
  }
}
