import type { KeyOrder, SortedMap } from '../data/sorted-map.ts';
import type { View } from './storage.ts';

type Entry = readonly [string, Uint8Array];
type Write = readonly [string, Uint8Array | null];

/**
 * A sorted buffer of writes that take precedence over older layers and over the flushed data, like a memtable. A null
 * value is a tombstone.
 */
export type Layer = SortedMap<Uint8Array | null>;

/**
 * Looks up a key in the write buffers `layers`, where later layers override earlier ones, and then in the underlying
 * data `below`.
 */
export function getThrough(
  layers: readonly Layer[],
  below: Pick<View, 'get'> | null,
  key: string,
): Uint8Array | undefined {
  for (let index = layers.length - 1; index >= 0; index -= 1) {
    const value = layers[index]?.get(key);
    if (value !== undefined) return value ?? undefined;
  }
  return below?.get(key);
}

/** Iterates over a range of `below` with `layers`, which are ordered oldest first, applied on top. */
export function entriesThrough(
  layers: readonly Layer[],
  below: Pick<View, 'entries'> | null,
  from: string,
  to: string,
  order: KeyOrder = 'ascending',
): Iterable<Entry> {
  let entries: Iterable<Entry> = below?.entries(from, to, order) ?? [];
  for (const writes of layers) {
    if (writes.size > 0) entries = overlay(entries, writes.entries(from, to, order), order);
  }
  return entries;
}

/** Merges stored entries with buffered writes, both sorted by key. For a key in both, the buffered write wins. */
function* overlay(below: Iterable<Entry>, writes: Iterable<Write>, order: KeyOrder): Iterable<Entry> {
  const over = writes[Symbol.iterator]();
  let write = over.next();
  for (const entry of below) {
    while (!write.done && write.value[0] !== entry[0] && write.value[0] < entry[0] === (order === 'ascending')) {
      if (write.value[1] !== null) yield [write.value[0], write.value[1]];
      write = over.next();
    }
    if (write.done || write.value[0] !== entry[0]) yield entry;
  }
  for (; !write.done; write = over.next()) {
    if (write.value[1] !== null) yield [write.value[0], write.value[1]];
  }
}
