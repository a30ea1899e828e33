/** The `filter` of `deleteMany` and `updateMany`. */

import { describe } from '../../../kernel/text/describe-value.ts';
import { PageSize } from '../../api/calls/pages.ts';
import { type RawKeyValue, readSenderOf } from '../../client/kv/direct-reads.ts';
import { InvalidArgumentError, InvalidValueError } from '../../client/kv/errors.ts';
import { getMany } from '../../client/kv/get-many.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { BatchThrottle, type ThrottleOptions } from './batch-throttle.ts';
import type { Entry, EntryCodec, Repair } from './entry-codec.ts';
import type { FilterOptions } from './queries.ts';

const READ_KEYS_MAX = 128;

/** Resolves with whether a stored entry matches, or with the error if it fails the schema. */
export type EntryTest = (kv: RawKeyValue) => Promise<boolean | InvalidValueError>;

/** Builds the predicate for a filter. The filter gets a copy of each value, so its mutations are never stored. */
export function entryTest<Output>(
  codec: EntryCodec<unknown, Output>,
  filter: FilterOptions<Output>['filter'],
  repair: Repair | undefined,
): EntryTest {
  if (filter === undefined) return async () => true;
  return async (kv) => {
    let entry: Entry<Output>;
    try {
      entry = await codec.readOrRepair(kv, repair);
    } catch (error) {
      if (error instanceof InvalidValueError) return error;
      throw error;
    }
    const result = await filter(entry.value, entry.key);
    if (result === true || !result) return result === true;
    // Require a boolean, because common mistakes are truthy for every entry: `=` in place of `===`, an empty array, the
    // -1 of `indexOf`.
    throw new InvalidArgumentError(
      `the filter of deleteMany() or updateMany() must return true or false: got ${describe(result)} for '${codec.prefix}${entry.key}'. Return a comparison, or Boolean(value)`,
    );
  };
}

/**
 * Reads the entries of `keys` outside any transaction, and yields the keys of those that `keeps` accepts. So a write to
 * another entry causes no conflict. The rate limit counts every entry that is read.
 */
export async function* keysOfKeptEntries(
  store: KeyValueStore,
  keys: AsyncIterable<Uint8Array>,
  keeps: (kv: RawKeyValue) => Promise<boolean>,
  options: ThrottleOptions,
): AsyncGenerator<Uint8Array> {
  const { signal } = options;
  const throttle = new BatchThrottle(store.clock, options);
  const size = new PageSize(Math.min(READ_KEYS_MAX, throttle.batchEntriesMax));
  async function* keptAmong(batch: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
    const kvs = (await getMany(readSenderOf(store), batch, { signal })).filter((kv) => kv !== null);
    size.adapt(kvs);
    for (const kv of kvs) {
      signal?.throwIfAborted();
      if (await keeps(kv)) yield kv.key;
    }
    await throttle.afterBatch(batch.length);
  }
  const waiting: Uint8Array[] = [];
  for await (const key of keys) {
    waiting.push(key);
    if (waiting.length >= size.keys) yield* keptAmong(waiting.splice(0));
  }
  if (waiting.length > 0) yield* keptAmong(waiting);
}
