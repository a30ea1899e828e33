import { isUnbounded, successor } from '../../api/span.ts';
import { RefusedError } from './errors.ts';
import type { KeyValue } from './key-value.ts';
import type { KeyValueStore } from './key-value-store.ts';
import type { RangeOptions } from './operations.ts';
import { type Selection, toKeyRange } from './selection.ts';

/**
 * Iterates over keys in key order, for callers that need no snapshot. Unlike `Store.range`, it continues at the latest
 * revision after a compaction. A key that exists throughout is yielded exactly once.
 * @param onNewRevision  called when it continues at a later revision
 */
export async function* scan(
  store: Pick<KeyValueStore, 'range'>,
  keys: Selection,
  options: Omit<RangeOptions, 'revision' | 'sortBy'> = {},
  onNewRevision?: () => void,
): AsyncGenerator<KeyValue> {
  const { key: from, end } = toKeyRange(keys);
  let rest = keys;
  let { limit } = options;
  for (;;) {
    let last: Uint8Array | null = null;
    try {
      for await (const kv of store.range(rest, { ...options, limit })) {
        last = kv.key;
        yield kv;
        if (limit === 1) return;
        if (limit !== undefined) limit -= 1;
      }
      return;
    } catch (error) {
      if (last === null || !(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
    onNewRevision?.();
    if (options.order === 'descend') rest = { from, to: last };
    else rest = isUnbounded(end) ? { from: successor(last) } : { from: successor(last), to: end };
  }
}
