/**
 * Processes any number of items in a series of transactions. A batch grows while all goes well. It is halved after a
 * conflict, so that one busy entry cannot hold up the others for good, and when the store refuses it as too large.
 */

import { RefusedError } from '../../client/kv/errors.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { type OpenTransaction, retryOnConflict } from '../../client/kv/transact/transact.ts';
import { BatchSize } from '../batch-size.ts';
import { BatchThrottle, type ThrottleOptions } from './batch-throttle.ts';

/** The sizes of the entries are unknown until the first batch has read some. */
const FIRST_ITEMS = 8;
const ITEMS_MAX = 128;
const TARGET_BYTES = 512 * 1024;
/** Growth factor of the batch size after a batch has failed. Doubling would make every second batch fail. */
const CAUTIOUS_GROWTH = 1.125;
const RETRY_MS = 10;

/** The result of one batch's transaction. */
export interface BatchResult {
  /** Total size of the values that the batch read or wrote. */
  readonly bytes: number;
}

/**
 * Yields the result of each batch after its commit.
 * @param body  may run several times for an item, in batches of different sizes
 */
export async function* commitInBatches<Item, Result extends BatchResult>(
  store: KeyValueStore,
  items: AsyncIterable<Item> | Iterable<Item>,
  body: (transaction: OpenTransaction, batch: readonly Item[]) => Promise<Result>,
  {
    signal,
    entriesPerSecond,
    firstItems = FIRST_ITEMS,
  }: ThrottleOptions & { readonly firstItems?: number | undefined },
): AsyncGenerator<Result> {
  const waiting: Item[] = [];
  const throttle = new BatchThrottle(store.clock, { signal, entriesPerSecond });
  const size = new BatchSize(
    Math.min(ITEMS_MAX, throttle.batchEntriesMax),
    Math.min(firstItems, throttle.batchEntriesMax),
  );
  let growth = 2;
  let lastCommitted = 0;
  const batchLength = (): number => Math.min(size.items, waiting.length);
  const commitFirst = async (): Promise<Result> => {
    await throttle.afterBatch(lastCommitted);
    for (;;) {
      let runs = 0;
      const run = (transaction: OpenTransaction): Promise<Result> => {
        runs += 1;
        if (runs > 1) {
          size.halve(batchLength());
          growth = CAUTIOUS_GROWTH;
        }
        return body(transaction, waiting.slice(0, size.items));
      };
      try {
        const result = await retryOnConflict(store, run, { signal });
        const { length } = waiting.splice(0, size.items);
        lastCommitted = length;
        const fitting = Math.floor((TARGET_BYTES * length) / Math.max(1, result.bytes));
        size.resize(Math.min(Math.ceil(size.items * growth), fitting));
        return result;
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error;
        if (size.halveIfTooLarge(error, batchLength())) growth = CAUTIOUS_GROWTH;
        // The lease of an entry has expired, so that entry is about to be deleted.
        else if (error.code === 'leaseNotFound') await store.clock.wait(RETRY_MS, signal);
        else throw error;
      }
    }
  };
  for await (const item of items) {
    waiting.push(item);
    while (waiting.length >= size.items) yield await commitFirst();
  }
  while (waiting.length > 0) yield await commitFirst();
  await throttle.afterBatch(lastCommitted);
}
