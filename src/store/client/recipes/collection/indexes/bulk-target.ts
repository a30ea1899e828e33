/** Selects the entries of `deleteMany` and `updateMany` by an index. */
import { toByteString } from '../../../../api/byte-string.ts';
import { includes, spanOf } from '../../../../api/span.ts';
import { describe } from '../../../kv/bytes.ts';
import { InvalidArgumentError } from '../../../kv/errors.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import type { CallOptions } from '../../../kv/options/call-options.ts';
import { scan } from '../../../kv/scan.ts';
import { toKeyRange } from '../../../kv/selection.ts';
import type { BulkTarget } from '../bulk.ts';
import { jsonOrText } from '../entry-codec.ts';
import { lastKeyRead, snapshotsOf } from '../snapshot.ts';
import type { IndexDefinitions } from './definitions.ts';
import { asStored } from './encoding.ts';
import type { IndexLayout } from './layout.ts';
import { LoneBound, TYPES } from './lone-bound.ts';
import { indexOrdering, selectionOf } from './lookups.ts';

export function indexTarget(store: KeyValueStore, definitions: IndexDefinitions, index: IndexLayout): BulkTarget {
  const { optionNames, rangeOf } = indexOrdering(definitions, index);
  const requireReady = (options: CallOptions): Promise<void> =>
    snapshotsOf(store).run(options, (reader) => definitions.requireReady(reader, index));
  return {
    optionNames,
    rangeOf,
    mayRepeat: true,
    async checkBounds(query, options) {
      const bounds = (['from', 'to', 'prefix'] as const).filter((name) => name in query);
      if (bounds.length === 0) return;
      const { base, bounds: encoded } = selectionOf(index, query);
      const stored: string[] = [];
      for (const type of TYPES)
        if (await lastKeyRead(store, { prefix: base + type[0] }, { limit: 1, ...options })) stored.push(type);
      const wrong = bounds.find((name) => !stored.includes(typeof asStored(query[name])));
      const lone = stored.length > 1 ? LoneBound.of(index, base, encoded) : null;
      if (wrong === undefined && lone !== null)
        await snapshotsOf(store).run(options, (reader) => lone.warnOfExcludedTypes(reader));
      if (wrong === undefined || stored.length === 0) return;
      throw new InvalidArgumentError(
        `"${wrong}" must be a ${stored.join(' or a ')}, like the values of ${index.title}: got ${describe(query[wrong])}`,
      );
    },
    async *entryKeys(keys, options) {
      await requireReady(options);
      for await (const row of scan(store, keys, options)) yield index.entryKeyOf(row);
      // If the index was dropped meanwhile, rows may have been missing.
      await requireReady(options);
    },
    isInRange(entry, keys) {
      const span = spanOf(toKeyRange(keys));
      return index.rowKeys(entry.key, jsonOrText(entry)).some((rowKey) => includes(span, toByteString(rowKey)));
    },
  };
}
