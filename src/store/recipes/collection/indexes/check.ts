/**
 * Verifies or repairs an index without the collection's schema. Only the schema can show that an index is complete, so
 * this changes neither the state of an index nor the progress of its build.
 */
import { toText } from '../../../client/kv/bytes.ts';
import type { RawKeyValue } from '../../../client/kv/direct-reads.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { EntryCodec, jsonOrText } from '../entry-codec.ts';
import { ANY_JSON, type IndexedCollection } from './catalog.ts';
import { AdoptedIndexes, IndexDefinitions } from './definitions.ts';
import type { RowFix } from './differences.ts';
import { type BatchHandler, IndexScan, type ScannedBatch } from './index-scan.ts';
import type { IndexLayout } from './layout.ts';
import { unsortedTimes } from './times.ts';
import type { IndexProblem } from './types.ts';

export interface IndexFault extends Omit<IndexProblem, 'type'> {
  readonly type: RowFix['type'] | IndexProblem['type'] | 'unsortedTime';
  readonly isRepaired: boolean;
}

export interface CheckOptions extends CallOptions {
  /** Whether to correct the rows. Otherwise nothing is written. */
  readonly repair: boolean;
  /** Called, and awaited, once for each fault. */
  onFault(fault: IndexFault): unknown;
  onProgress(soFar: CheckResult): void;
}

export interface CheckResult {
  state: 'building' | 'ready';
  /** Numbers of index rows and of entries read. */
  rows: number;
  entries: number;
  /** Number of faults found, including the repaired ones. */
  faults: number;
  repaired: number;
}

export async function checkIndex(
  store: KeyValueStore,
  { prefix, indexes }: IndexedCollection,
  name: string,
  { repair, onFault, onProgress, signal }: CheckOptions,
): Promise<CheckResult> {
  const codec = new EntryCodec(prefix, ANY_JSON);
  const definitions = new IndexDefinitions(codec, new AdoptedIndexes(indexes), store);
  const index = definitions.named(name);
  const scan = new IndexScan(store, codec, definitions, index, { signal });
  const state = index.definition.state === 'ready' ? 'ready' : 'building';
  const result: CheckResult = { state, rows: 0, entries: 0, faults: 0, repaired: 0 };
  const handlerFor =
    (counter: 'rows' | 'entries'): BatchHandler =>
    async (batch) => {
      if (repair && !(await scan.commit(batch))) return 'failed';
      const times = counter === 'entries' ? batch.kvs.flatMap((entry) => timeFaults(index, entry)) : [];
      for (const fault of [...faultsOf(batch, counter, repair), ...times]) {
        result.faults += 1;
        if (fault.isRepaired) result.repaired += 1;
        await onFault(fault);
      }
      result[counter] += batch.count;
      onProgress(result);
      return 'done';
    };
  await scan.rows(handlerFor('rows'));
  if (repair) await scan.repairMarkers();
  await scan.entries(prefix, handlerFor('entries'));
  return result;
}

function faultsOf(
  { fixes, problems, state }: ScannedBatch,
  pass: 'rows' | 'entries',
  isRepaired: boolean,
): IndexFault[] {
  // Both passes detect a wrong lease, so report it only in the rows pass. A missing row is a fault only once the index
  // is ready.
  const wrongRows = fixes.filter(({ type }) => pass === 'rows' || (type === 'missingRow' && state === 'ready'));
  return [
    ...wrongRows.map(({ type, key, message }) => ({ type, key, message, isRepaired })),
    ...problems.map((problem) => ({ ...problem, isRepaired: false })),
  ];
}

function timeFaults(index: IndexLayout, entry: RawKeyValue): IndexFault[] {
  return unsortedTimes(index, jsonOrText(entry)).map(({ field, message }) => ({
    type: 'unsortedTime',
    key: toText(index.rowValue(entry.key)),
    message: `${field}: ${message}. Convert it with collection.migrate()`,
    isRepaired: false,
  }));
}
