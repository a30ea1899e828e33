/**
 * Finds the indexed collections that contain a key, in the viewer's namespace and in its parent and nested namespaces.
 */
import { isUtf8 } from 'node:buffer';
import { toByteString } from '../api/byte-string.ts';
import { INDEXES_PREFIX } from '../api/index-keys.ts';
import { SLASH } from '../api/lock-keys.ts';
import { UnavailableError } from '../client/kv/errors.ts';
import { findCollections, type IndexedCollection } from '../recipes/collection/indexes/catalog.ts';
import type { ConsoleStore, PageContext, Viewer } from './context.ts';

export interface ContainingCollection {
  readonly collection: IndexedCollection;
  /** The prefix, in the whole store, of the namespace that has the collection. */
  readonly namespace: Uint8Array;
}

export interface KeyIndexes {
  readonly collections: readonly ContainingCollection[];
  /** False if the key may be in further indexed collections, usually because the viewer may not read their definitions. */
  readonly isComplete: boolean;
}

const SEARCHES_MAX = 8;
/**
 * Timeout for reading the index definitions for a change that involves no JSON object. After it, the change proceeds
 * unchecked.
 */
const OPTIONAL_SEARCH_MS_MAX = 3_000;

/**
 * Whether a value may be a JSON object. Only objects have indexed fields, so a change between other values cannot hide
 * an entry from a lookup.
 */
export function mayHaveFields(value: Uint8Array | null): boolean {
  return value !== null && /^\s*\{/.test(Buffer.from(value).toString());
}

/** Like `findKeyIndexes`, but finds nothing if the shard with the definitions is down. */
export async function findKeyIndexesIfAvailable(context: PageContext, key: Uint8Array): Promise<KeyIndexes> {
  const timeout = new AbortController();
  const cancel = context.store.clock.after(OPTIONAL_SEARCH_MS_MAX, () => timeout.abort());
  try {
    return await findKeyIndexes(context, key, timeout.signal);
  } catch (error) {
    if (timeout.signal.aborted || error instanceof UnavailableError) return { collections: [], isComplete: false };
    throw error;
  } finally {
    cancel();
  }
}

export async function findKeyIndexes(context: PageContext, key: Uint8Array, signal?: AbortSignal): Promise<KeyIndexes> {
  const { store, trustedStore = store.root } = context;
  const whole = wholeKey(context, key);
  const starts = [...new Set([0, store.prefix.length, ...afterBinarySegments(whole)])];
  const found = new Map<string, ContainingCollection>();
  let isComplete = starts.length <= SEARCHES_MAX;
  for (const start of starts.slice(0, SEARCHES_MAX)) {
    const base = whole.subarray(0, start);
    const inWhole = (namespace: string): Uint8Array => Buffer.concat([base, Buffer.from(namespace)]);
    const onDenied = (namespace: string): void => {
      if (!isOutsideConsole(context, inWhole(namespace))) isComplete = false;
    };
    const view = viewOf(trustedStore, base);
    for (const collection of await findCollections(view, whole.subarray(start), { onDenied, signal })) {
      const namespace = inWhole(collection.namespace);
      found.set(`${namespace.length} ${collection.prefix}`, { collection, namespace });
    }
  }
  return { collections: [...found.values()], isComplete };
}

/**
 * Yields the offsets after a key's non-UTF-8 segments. `findCollections` stops at such bytes, but a namespace's prefix
 * may contain them.
 */
function* afterBinarySegments(key: Uint8Array): Generator<number> {
  let start = 0;
  for (let end = key.indexOf(SLASH) + 1; end > 0 && end < key.length; end = key.indexOf(SLASH, start) + 1) {
    if (!isUtf8(key.subarray(start, end))) yield end;
    start = end;
  }
}

/** Whether a key holds the definitions or a row of an index, of the whole store or of any namespace. */
export function isIndexKey(viewer: Viewer, key: Uint8Array): boolean {
  return `/${toByteString(wholeKey(viewer, key))}`.includes(`/${INDEXES_PREFIX}`);
}

/** Whether `namespace` is a parent of the namespace on which the console is mounted, and so out of its reach. */
export function isOutsideConsole({ store, entered }: PageContext, namespace: Uint8Array): boolean {
  return namespace.length < store.prefix.length - (entered?.length ?? 0);
}

/** Returns the key with its namespace's prefix. */
export function wholeKey({ store }: Viewer, key: Uint8Array): Uint8Array {
  return Buffer.concat([store.prefix, key]);
}

export function viewOf(root: ConsoleStore, namespace: Uint8Array): ConsoleStore {
  return namespace.length === 0 ? root : root.temporaryNamespace(namespace);
}
