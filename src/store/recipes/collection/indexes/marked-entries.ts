/**
 * Finds the entries for which this instance's schema fills in an indexed field, such as those written by an older
 * instance. Their index rows cannot have that value, because rows encode only stored values.
 *
 * Every writer adds a marker for an entry that lacks an indexed field, and each reader interprets the markers with its
 * own schema. The reader samples the first entries of each shape (set of field names). If the schema fills in none of
 * them, the field is merely optional, and the reader never reads the markers of that shape again. So optional fields
 * add no cost to a lookup.
 */
import { isDeepStrictEqual } from 'node:util';
import type { RawKeyValue } from '../../../client/kv/direct-reads.ts';
import type { EntryCodec } from '../entry-codec.ts';
import type { Reader } from '../snapshot.ts';
import { fieldOf } from './field-paths.ts';
import { type IndexLayout, REWRITE } from './layout.ts';
import { withCanonicalTimes } from './times.ts';

/**
 * Maximum number of entries that get an indexed field only from a schema default. Every lookup must read all of them.
 */
const FILLED_ENTRIES_MAX = 1_000;
const SAMPLE_SIZE = 32;

export interface FilledEntry {
  readonly entry: RawKeyValue;
  /** The index rows that the entry would have if its schema defaults were stored. */
  readonly rowKeys: readonly Uint8Array[];
}

/**
 * Reads the entries for which the schema fills in an indexed field.
 * @param index  must carry its stored definition
 * @param unfilledShapes  the shapes for which the schema is known to fill in nothing. This function adds to the set
 * @throws IndexError `indexNotReady` if there are too many such entries
 */
export async function readFilledEntries(
  reader: Reader,
  codec: EntryCodec<unknown, unknown>,
  index: IndexLayout,
  unfilledShapes: Set<string>,
): Promise<FilledEntry[]> {
  const filled: FilledEntry[] = [];
  let examined = 0;
  const readShape = async (shape: string): Promise<void> => {
    let [count, validCount, isFilled] = [0, 0, false];
    for await (const markers of inBatches(reader.range({ prefix: index.markerPrefixOf(shape) }, { pageSize: 128 }))) {
      for (const { entry, json, isStale } of await index.resolve(reader, markers)) {
        if (isStale) continue;
        const read = await codec.readListed(entry, () => {});
        const rowKeys = read === null ? null : filledRowKeys(index, entry.key, json, read.value);
        if (rowKeys !== null) filled.push({ entry, rowKeys });
        count += 1;
        validCount += Number(read !== null);
        isFilled ||= rowKeys !== null;
      }
      if (!isFilled && count >= SAMPLE_SIZE) break;
      if (isFilled && examined + count > FILLED_ENTRIES_MAX) throw tooManyError(index);
    }
    if (isFilled) examined += count;
    else if (validCount > 0 || count >= SAMPLE_SIZE) unfilledShapes.add(shape);
  };
  for (const shape of index.definition.shapes ?? []) if (!unfilledShapes.has(shape)) await readShape(shape);
  return filled;
}

/** Returns the rows of the schema's `output`, or null if the schema fills in nothing that affects the index. */
export function filledRowKeys(
  index: IndexLayout,
  entryKey: Uint8Array,
  json: unknown,
  output: unknown,
): Uint8Array[] | null {
  const lacking = index.definition.fields.filter((field) => fieldOf(json, field) === undefined);
  const [stored, read] = [json, output].map((value) => lacking.map((field) => index.encodedValues(value, field)));
  if (isDeepStrictEqual(stored, read) || read?.some((values) => values?.length === 0)) return null;
  // Normalize the times: no write has checked the format of a time that is stored under a field's old name.
  return index.encodedRowKeys(entryKey, withCanonicalTimes(index.definition.fields, output));
}

function tooManyError(index: IndexLayout): Error {
  const problem = `has more than ${FILLED_ENTRIES_MAX} entries that are stored without a field which the schema fills in`;
  return index.error('indexNotReady', `${problem}: to store that field, call ${REWRITE} or ${index.buildCall}`);
}

async function* inBatches(markers: AsyncIterable<RawKeyValue>): AsyncGenerator<RawKeyValue[]> {
  let batch: RawKeyValue[] = [];
  for await (const marker of markers) {
    if (batch.push(marker) < SAMPLE_SIZE) continue;
    yield batch;
    batch = [];
  }
  yield batch;
}
