/**
 * Finds the collections that have index definitions, and opens them without their schema, for the CLI and the console.
 * Nothing here reads the rows of an index.
 */
import { fromByteString } from '../../../api/byte-string.ts';
import { INDEXES_PREFIX } from '../../../api/index-keys.ts';
import { overlap, type Span, spanOf, successor } from '../../../api/span.ts';
import { type Bytes, toText } from '../../../client/kv/bytes.ts';
import type { RawKeyValue } from '../../../client/kv/direct-reads.ts';
import { IndexError, RefusedError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { prefixOf } from '../../../client/kv/scope.ts';
import { type Selection, toKeyRange } from '../../../client/kv/selection.ts';
import type { StandardSchema } from '../../standard-schema.ts';
import { type Collection, StoredCollection } from '../collection.ts';
import { type Reader, snapshotsOf } from '../snapshot.ts';
import { canHaveIndexes } from './declarations.ts';
import { AdoptedIndexes, definitionKeys, parseDefinitions } from './definitions.ts';
import { IndexLayout, metadataPrefix } from './layout.ts';
import type { IndexDefinition } from './types.ts';

export interface IndexedCollection {
  /** The collection's namespace, relative to the store that was searched. Empty if it is in that store directly. */
  readonly namespace: string;
  /** The collection's key prefix. Relative to `namespace`, like the keys of `indexes`. */
  readonly prefix: string;
  /** Includes the dropped indexes. Each has its stored `definition`, with its name and state. */
  readonly indexes: readonly IndexLayout[];
  /** Why the definitions cannot be read, or null. Writes to such a collection reject with this error. */
  readonly error: IndexError | null;
}

interface FindOptions extends CallOptions {
  /** Called for each namespace in which the user may not read all definitions, so that the result may be incomplete. */
  readonly onDenied?: (namespace: string) => void;
}

export type SchemalessCollection = Collection<unknown, unknown, Record<string, IndexDefinition>>;

export const ANY_JSON: StandardSchema<unknown, unknown> = {
  '~standard': { version: 1, vendor: 'coterie', validate: (value) => ({ value }) },
};

/**
 * Key prefixes up to this length are checked for a collection with point reads. Longer prefixes are found with a range
 * read.
 */
const PROBED_LENGTH_MAX = 60;
/** Maximum namespace depth to search. Limits the number of requests for a key with many slashes. */
const NAMESPACE_DEPTH_MAX = 8;

/** Lists the collections of `store` itself, not those of its namespaces, with one request for each. */
export async function listCollections(store: KeyValueStore, options: CallOptions = {}): Promise<IndexedCollection[]> {
  const found = await snapshotsOf(store).run(options, (reader) => collectionsBelow(reader, '', ''));
  return found.sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
}

/** Reads the collection with exactly this prefix. It has no indexes if the store has no definitions for it. */
export async function readCollection(
  store: KeyValueStore,
  prefix: string,
  { signal }: CallOptions = {},
): Promise<IndexedCollection> {
  const kvs = await store.getMany(definitionKeys(prefix), { signal });
  // Error messages include the namespace of `store`, but the `namespace` field is relative to `store`.
  return { ...described(toText(prefixOf(store)), prefix, kvs), namespace: '' };
}

/**
 * Finds the collections that contain a key or overlap a range, and have an index that is not dropped or an `error`. The
 * longest prefix comes first. It also searches the namespaces that contain all of `keys`, and leaves out what the user
 * may not read.
 */
export async function findCollections(
  store: KeyValueStore,
  keys: Bytes | Selection,
  options: FindOptions = {},
): Promise<IndexedCollection[]> {
  const span = spanOf(toKeyRange(keys));
  const shared = sharedPrefix(span);
  const segments = shared.split('/', NAMESPACE_DEPTH_MAX + 1).map((segment) => `${segment}/`);
  const namespaces = segments.map((_, depth) => segments.slice(0, depth).join(''));
  const found = await Promise.all(
    namespaces.map((namespace) => collectionsAround(store, namespace, shared.slice(namespace.length), options)),
  );
  const fullPrefix = ({ namespace, prefix }: IndexedCollection): string => namespace + prefix;
  return found
    .flat()
    .filter(({ indexes, error }) => error !== null || indexes.some(({ definition }) => definition.state !== 'dropped'))
    .filter((collection) => overlap(span, spanOf(toKeyRange({ prefix: fullPrefix(collection) }))))
    .sort((a, b) => fullPrefix(b).length - fullPrefix(a).length);
}

/**
 * Opens a collection of any JSON that declares the stored indexes. Its writes maintain them, and reject if a value does
 * not fit them. It never registers an index, and must not build one: `checkIndex` repairs without the schema.
 * @param store  the store that has the collection: `store.namespace(namespace)` if `namespace` is not empty
 */
export function openWithoutSchema(store: KeyValueStore, { prefix, indexes }: IndexedCollection): SchemalessCollection {
  if (!canHaveIndexes(prefix)) return new StoredCollection(store, prefix, ANY_JSON);
  const collection = new StoredCollection(store, prefix, ANY_JSON, { indexes: new AdoptedIndexes(indexes) });
  return collection as Collection<unknown> as SchemalessCollection;
}

/** Returns the collections whose prefix is a prefix of `text` or starts with it, and possibly others. */
async function collectionsAround(
  store: KeyValueStore,
  namespace: string,
  text: string,
  { onDenied, ...options }: FindOptions,
): Promise<IndexedCollection[]> {
  const permitted = <R>(query: (reader: Reader) => Promise<R>): Promise<R | null> =>
    snapshotsOf(store)
      .run(options, query)
      .catch((error) => {
        if (error instanceof RefusedError && error.code === 'permissionDenied') return null;
        throw error;
      });
  const first = await permitted((reader) => firstKeys(reader, { prefix: namespace + INDEXES_PREFIX }, 1));
  if (first?.length === 0) return [];
  if (first === null) onDenied?.(namespace);
  const probed = prefixesOf(text.slice(0, 2 * PROBED_LENGTH_MAX)).slice(0, PROBED_LENGTH_MAX + 1);
  const read = (prefixes: readonly string[]) => permitted((reader) => collectionsAt(reader, namespace, prefixes));
  // A user who may not read all definitions may still read those of some collections.
  const batches = first === null ? probed.map((prefix) => [prefix]) : [probed];
  const start = probed.at(-1) ?? '';
  const longer = permitted(async (reader) =>
    (await collectionsBelow(reader, namespace, start)).filter(({ prefix }) => prefix !== start),
  );
  return (await Promise.all([...batches.map(read), longer])).flatMap((found) => found ?? []);
}

async function collectionsAt(
  reader: Reader,
  namespace: string,
  prefixes: readonly string[],
): Promise<IndexedCollection[]> {
  const kvs = await reader.getMany(prefixes.flatMap(definitionKeys).map((key) => namespace + key));
  const stored = kvs.filter((kv) => kv !== null);
  return prefixes.flatMap((prefix) => collectionAmong(stored, namespace, prefix));
}

/** Returns the collections whose prefix starts with `start`. Their definitions sort before their other keys. */
async function collectionsBelow(reader: Reader, namespace: string, start: string): Promise<IndexedCollection[]> {
  const root = namespace + INDEXES_PREFIX;
  const keys = { prefix: root + encodeURIComponent(start) };
  const found: IndexedCollection[] = [];
  for (let from: Bytes = keys.prefix; ;) {
    const kvs = await firstKeys(reader, { ...keys, from }, definitionKeys(start).length);
    if (kvs[0] === undefined) return found;
    const { key } = kvs[0];
    const prefix = prefixOfMetadata(toText(key).slice(namespace.length));
    if (prefix === null) {
      from = successor(key);
    } else {
      found.push(...collectionAmong(kvs, namespace, prefix));
      from = toKeyRange({ prefix: namespace + metadataPrefix(prefix) }).end;
    }
  }
}

async function firstKeys(reader: Reader, keys: Selection, limit: number): Promise<RawKeyValue[]> {
  const kvs: RawKeyValue[] = [];
  for await (const kv of reader.range(keys, { limit })) kvs.push(kv);
  return kvs;
}

/**
 * Extracts the collection prefix from an index metadata key. Returns null if the key is not one that a collection
 * writes.
 */
export function prefixOfMetadata(key: string): string | null {
  const [encoded = ''] = key.slice(INDEXES_PREFIX.length).split('/');
  try {
    const prefix = decodeURIComponent(encoded);
    return key.startsWith(metadataPrefix(prefix)) ? prefix : null;
  } catch {
    return null;
  }
}

function collectionAmong(kvs: readonly RawKeyValue[], namespace: string, prefix: string): IndexedCollection[] {
  const stored = definitionKeys(prefix).map((key) => kvs.find((kv) => toText(kv.key) === namespace + key) ?? null);
  return stored.some((kv) => kv !== null) ? [described(namespace, prefix, stored)] : [];
}

function described(namespace: string, prefix: string, kvs: readonly (RawKeyValue | null)[]): IndexedCollection {
  try {
    const indexes = parseDefinitions(kvs, namespace).map(
      (definition) => new IndexLayout(prefix, definition, namespace),
    );
    return { namespace, prefix, indexes, error: null };
  } catch (error) {
    if (error instanceof IndexError) return { namespace, prefix, indexes: [], error };
    throw error;
  }
}

/** Returns a text prefix that all keys of the span share. */
function sharedPrefix({ from, to }: Span): string {
  let length = 0;
  while (length < from.length && from[length] === to[length]) length += 1;
  const [text = ''] = toText(fromByteString(from.slice(0, length))).split('\ufffd');
  return text;
}

/** Returns every prefix of `text`, from the empty string to `text` itself. */
function prefixesOf(text: string): string[] {
  const prefixes = [''];
  for (const character of text) prefixes.push(prefixes.at(-1) + character);
  return prefixes;
}
