/** The store of the queue's model: keys with revisions and leases, and transactions as plain data. */

interface Stored {
  readonly value: string;
  readonly revision: number;
  /** Number of writes since the key was created. */
  readonly version: number;
  readonly lease: string | undefined;
}

export interface ModelStore {
  readonly revision: number;
  readonly keys: Readonly<Record<string, Stored>>;
  readonly expiredLeases: readonly string[];
}

export type Compare =
  /** The key has this mod revision, which is 0 for an absent key. */
  | { readonly type: 'unchanged'; readonly key: string; readonly revision: number }
  | { readonly type: 'exists'; readonly key: string }
  /** No key below the prefix has a higher mod revision. Like the real compare, it cannot see a deletion. */
  | { readonly type: 'notNewer'; readonly prefix: string; readonly revision: number };

export type Write =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly lease: string | undefined }
  | { readonly type: 'delete'; readonly prefix: string }
  | Txn;

export interface Txn {
  readonly type: 'txn';
  readonly compares: readonly Compare[];
  readonly success: readonly Write[];
  readonly failure: readonly Write[];
}

export const EMPTY_STORE: ModelStore = { revision: 0, keys: {}, expiredLeases: [] };

export const put = (key: string, value: string = '', lease?: string): Write => ({ type: 'put', key, value, lease });
/** No key of the model is a prefix of another, so this deletes one key or a range. */
export const remove = (prefix: string): Write => ({ type: 'delete', prefix });
export const notNewer = (prefix: string, revision: number): Compare => ({ type: 'notNewer', prefix, revision });
export const hasNone = (prefix: string): Compare => notNewer(prefix, 0);

export function txn(compares: readonly Compare[], success: readonly Write[], failure: readonly Write[] = []): Txn {
  return { type: 'txn', compares, success, failure };
}

export function unchanged(store: ModelStore, key: string): Compare {
  return { type: 'unchanged', key, revision: revisionOf(store, key) };
}

export function revisionOf(store: ModelStore, key: string): number {
  return store.keys[key]?.revision ?? 0;
}

export function keysBelow(store: ModelStore, prefix: string): string[] {
  const found: string[] = [];
  for (const key in store.keys) if (key.startsWith(prefix)) found.push(key);
  return found.sort();
}

export function filterKeys(store: ModelStore, isKept: (key: string) => boolean): ModelStore {
  return { ...store, keys: Object.fromEntries(Object.entries(store.keys).filter(([key]) => isKept(key))) };
}

/**
 * Returns the keys below a prefix in revision order. Keys written by one transaction are in the order of its writes.
 */
export function oldestFirst(store: ModelStore, prefix: string): string[] {
  return Object.keys(store.keys)
    .filter((key) => key.startsWith(prefix))
    .sort((a, b) => revisionOf(store, a) - revisionOf(store, b));
}

export function holds(store: ModelStore, { compares }: Txn): boolean {
  return compares.every((each) => obstacles(store, each) === '');
}

/** Flattens a transaction into its puts and deletes. Nested compares see the state before the first write. */
function writesOf(store: ModelStore, write: Write): Exclude<Write, Txn>[] {
  if (write.type !== 'txn') return [write];
  return (holds(store, write) ? write.success : write.failure).flatMap((each) => writesOf(store, each));
}

/** Returns null if an outer compare fails, or if the transaction attaches a key to an expired lease. */
export function commit(store: ModelStore, request: Txn): ModelStore | null {
  if (!holds(store, request)) return null;
  const revision = store.revision + 1;
  const keys = { ...store.keys };
  for (const write of writesOf(store, request)) {
    if (write.type === 'delete') {
      for (const key of keysBelow(store, write.prefix)) delete keys[key];
    } else {
      const { key, value, lease } = write;
      if (lease !== undefined && store.expiredLeases.includes(lease)) return null;
      keys[key] = { value, revision, version: (keys[key]?.version ?? 0) + 1, lease };
    }
  }
  return { ...store, revision, keys };
}

export function expire(store: ModelStore, lease: string): ModelStore {
  const { keys } = filterKeys(store, (key) => store.keys[key]?.lease !== lease);
  return { revision: store.revision + 1, keys, expiredLeases: [...store.expiredLeases, lease].sort() };
}

/** Returns the keys that make a compare fail now, or '' if it holds. */
function obstacles(store: ModelStore, compare: Compare): string {
  switch (compare.type) {
    case 'unchanged':
      return revisionOf(store, compare.key) === compare.revision ? '' : compare.key;
    case 'exists':
      return compare.key in store.keys ? '' : compare.key;
    case 'notNewer':
      return keysBelow(store, compare.prefix)
        .filter((key) => revisionOf(store, key) > compare.revision)
        .join();
  }
}

/** Whether the compares can never hold, because revisions do not repeat. */
export function isDoomed(store: ModelStore, { compares }: Txn): boolean {
  return compares.some((each) => each.type === 'unchanged' && each.revision > 0 && obstacles(store, each) !== '');
}

/**
 * Returns a transaction's fingerprint without revision numbers. Its effect in any later state depends only on the keys
 * that fail its compares now, so states that differ only in their revisions get the same fingerprint.
 */
export function describeWrite(store: ModelStore, write: Write): string {
  if (write.type !== 'txn') return write.type === 'put' ? `+${write.key}=${write.value}` : `-${write.prefix}`;
  const describeAll = (writes: readonly Write[]): string => writes.map((each) => describeWrite(store, each)).join('');
  if (isDoomed(store, write)) return `{${describeAll(write.failure)}}`;
  let text = '';
  for (const each of write.compares) {
    const subject = each.type === 'notNewer' ? each.prefix : each.key;
    text += `${subject}${each.type === 'unchanged' && each.revision === 0 ? '=0' : ''}(${obstacles(store, each)})`;
  }
  return `{${text}?${describeAll(write.success)}:${describeAll(write.failure)}}`;
}
