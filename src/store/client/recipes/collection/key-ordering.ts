/** Queries in the order of a collection's keys. They leave out the keys of locks below its prefix. */
import { isWaiter } from '../../../api/lock-keys.ts';
import { describe } from '../../kv/bytes.ts';
import { InvalidArgumentError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { scan } from '../../kv/scan.ts';
import type { Selection } from '../../kv/selection.ts';
import type { BulkTarget } from './bulk.ts';
import type { EntryCodec } from './entry-codec.ts';
import { keyBound } from './entry-key.ts';
import { KeyCounter } from './key-count.ts';
import { BOUNDS, type Ordering, type ScanShape } from './queries.ts';
import { QueryRange } from './query-range.ts';
import type { Reader } from './snapshot.ts';

export function keyOrdering(codec: EntryCodec<unknown, unknown>): Ordering {
  const counter = new KeyCounter(codec);
  return {
    optionNames: BOUNDS,
    rangeOf(query) {
      const [from, to, prefix] = (['from', 'to', 'prefix'] as const).map((name) =>
        keyBound(codec.prefix, name, query[name]),
      );
      return new QueryRange(codec.prefix, { from, to, prefix }, query);
    },
    async *scan(reader, keys, shape) {
      for await (const kv of await keysToScan(reader, keys, shape))
        if (!(await codec.isLock(kv))) yield { sortKey: kv.key, kv };
    },
    async count(reader, keys, verify) {
      return verify ? counter.count(reader, keys) : (await reader.count(keys)).count;
    },
  };
}

export function keyTarget(store: KeyValueStore, codec: EntryCodec<unknown, unknown>): BulkTarget {
  const { optionNames, rangeOf } = keyOrdering(codec);
  return {
    optionNames,
    rangeOf,
    mayRepeat: false,
    async checkBounds(query) {
      for (const name of ['from', 'to', 'prefix'] as const)
        if (name in query && typeof query[name] !== 'string')
          throw new InvalidArgumentError(
            `"${name}" must be a string, like the keys of the collection '${codec.prefix}': got ${describe(query[name])}`,
          );
    },
    async *entryKeys(keys, { signal }) {
      for await (const { key } of scan(store, keys, { keysOnly: true, signal })) yield key;
    },
    isInRange: () => true,
  };
}

/** Returns at least `shape.limit` keys that do not belong to locks, if there are that many. */
async function keysToScan(
  reader: Reader,
  keys: Selection,
  { limit = 0, ...shape }: ScanShape,
): Promise<AsyncIterable<KeyValue> | KeyValue[]> {
  if (limit === 0 || (shape.sortBy ?? 'key') === 'key') return reader.range(keys, shape);
  // A range read can be paginated only in key order. For other orders, repeat the read with double the limit until it
  // has enough entries.
  for (let requested = limit; ; requested *= 2) {
    const kvs: KeyValue[] = [];
    for await (const kv of reader.range(keys, { ...shape, limit: requested })) kvs.push(kv);
    if (kvs.length < requested || kvs.filter((kv) => !isWaiter(kv)).length >= limit) return kvs;
  }
}
