/**
 * The keys of a collection's indexes, below `_coterie/index/PREFIX/`. PREFIX and NAME are URL-encoded.
 *
 *   definitions             all definitions with their states. Every write compares its revision
 *   progress/NAME           the key from which an interrupted build resumes
 *   v1/NAME/VALUES          a row of a unique index
 *   v1/NAME/VALUES KEY      a row of another index
 *
 * A row's value is the key of its entry, without the prefix, and its lease is the entry's. A row is stale if that
 * entry is missing or has other values. Only writes that bypass the indexes leave stale rows.
 */
import { concatBytes } from '../../../../../kernel/data/concat-bytes.ts';
import { compareBytes } from '../../../../api/byte-string.ts';
import { INDEXES_PREFIX } from '../../../../api/index-keys.ts';
import { toBytes } from '../../../kv/bytes.ts';
import { IndexError, type IndexErrorCode } from '../../../kv/errors.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import { jsonOrText } from '../entry-codec.ts';
import { isFields } from '../merge-update.ts';
import type { Reader } from '../snapshot.ts';
import { asStored, encodeValue, INDEXABLE, isIndexable } from './encoding.ts';

export interface StoredIndexV1 {
  readonly name: string;
  readonly fields: readonly string[];
  readonly unique: boolean;
  /** Writers maintain an index until it is dropped. Lookups need it to be ready. */
  readonly state: 'building' | 'ready' | 'dropped';
}

/** A row, with the entry that it names. */
export type ResolvedRow = { readonly row: KeyValue; readonly entryKey: Uint8Array } & (
  | { readonly isStale: false; readonly entry: KeyValue }
  | { readonly isStale: true; readonly entry: KeyValue | null }
);

interface FieldProblem {
  readonly type: 'changedBySchema' | 'notIndexable';
  readonly field: string;
  readonly message: string;
}

export function metadataPrefix(collection: string): string {
  return `${INDEXES_PREFIX}${encodeURIComponent(collection)}/`;
}

export class IndexLayout {
  readonly definition: StoredIndexV1;
  readonly rowPrefix: string;
  readonly progressKey: string;
  /** Names the index in errors. */
  readonly title: string;
  readonly #collection: Uint8Array;

  constructor(collection: string, definition: StoredIndexV1) {
    const name = encodeURIComponent(definition.name);
    this.definition = definition;
    this.rowPrefix = `${metadataPrefix(collection)}v1/${name}/`;
    this.progressKey = `${metadataPrefix(collection)}progress/${name}`;
    this.title = `the index '${definition.name}' of '${collection}'`;
    this.#collection = toBytes(collection, 'a prefix');
  }

  /** Returns null if the entry is left out of the index. */
  rowKey(entryKey: Uint8Array, json: unknown): Uint8Array | null {
    const values = this.definition.fields.map((field) => fieldOf(json, field));
    if (!values.every(isIndexable)) return null;
    const start = toBytes(this.rowPrefix + values.map(encodeValue).join(''), 'an indexed value');
    return this.definition.unique ? start : concatBytes([start, this.rowValue(entryKey)]);
  }

  rowValue(entryKey: Uint8Array): Uint8Array {
    return entryKey.subarray(this.#collection.length);
  }

  entryKeyOf(row: KeyValue): Uint8Array {
    return concatBytes([this.#collection, row.value]);
  }

  async resolve(reader: Reader, rows: readonly KeyValue[]): Promise<ResolvedRow[]> {
    const named = rows.map((row) => ({ row, entryKey: this.entryKeyOf(row) }));
    const entries = await reader.getMany(named.map(({ entryKey }) => entryKey));
    return named.map(({ row, entryKey }, at) => {
      const entry = entries[at] ?? null;
      const isCurrent = entry !== null && isSameKey(this.rowKey(entryKey, jsonOrText(entry)), row.key);
      return isCurrent ? { row, entryKey, entry, isStale: false } : { row, entryKey, entry, isStale: true };
    });
  }

  /** Returns the fields by which a reader, who sees the schema's `output`, could not find the stored `json`. */
  fieldProblems(json: unknown, output: unknown): FieldProblem[] {
    return this.definition.fields.flatMap((field): FieldProblem[] => {
      const stored = fieldOf(json, field);
      if (stored !== undefined && !isIndexable(stored))
        return [{ type: 'notIndexable', field, message: `${this.title} needs ${INDEXABLE}` }];
      if (stored === asStored(fieldOf(output, field))) return [];
      const problem = `the schema ${stored === undefined ? 'fills in' : 'changes'} this field, but ${this.title} uses what is stored`;
      const remedy = 'normalize the value first, as in put(key, schema.parse(value))';
      return [{ type: 'changedBySchema', field, message: `${problem}: ${remedy}` }];
    });
  }

  error(code: IndexErrorCode, what: string, otherKey?: string): IndexError {
    return new IndexError(code, this.definition.name, `${this.title} ${what}`, otherKey);
  }
}

/** Returns undefined if the field is missing or null. */
export function fieldOf(value: unknown, path: string): unknown {
  let part = value;
  for (const name of path.split('.')) part = isFields(part) && Object.hasOwn(part, name) ? part[name] : undefined;
  return part ?? undefined;
}

export function isSameKey(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a !== null && b !== null && compareBytes(a, b) === 0;
}
