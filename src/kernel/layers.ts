import type { KeyOrder, SortedMap } from './data/sorted-map.ts';
import type { View } from './storage.ts';

type Entry = readonly [string, Uint8Array];
type Write = readonly [string, Uint8Array | null];

/** A layer holds writes that lie over some content; null stands for a deleted key. */
export type Layer = SortedMap<Uint8Array | null>;

/** Returns a key's value in some content under layers, the newest of which comes last. */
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

/** Goes through the entries of some content under layers, the newest of which comes last. */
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

/** Merges two sequences in their order; where both have a key, the write counts. */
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
