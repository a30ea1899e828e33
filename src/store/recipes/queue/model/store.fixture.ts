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
  /** With `unlessAny`, a nested transaction that writes only if no key has that prefix. */
  | {
      readonly type: 'put';
      readonly key: string;
      readonly value: string;
      readonly lease?: string;
      readonly unlessAny?: string;
    }
  | { readonly type: 'delete'; readonly prefix: string };

export interface Txn {
  readonly compares: readonly Compare[];
  readonly writes: readonly Write[];
}

export const EMPTY_STORE: ModelStore = { revision: 0, keys: {}, expiredLeases: [] };

export const put = (key: string, value: string = ''): Write & { type: 'put' } => ({ type: 'put', key, value });
/** No key of the model is a prefix of another, so this deletes one key or a range. */
export const remove = (prefix: string): Write => ({ type: 'delete', prefix });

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

export function without(store: ModelStore, key: string): ModelStore {
  return { ...store, keys: Object.fromEntries(Object.entries(store.keys).filter(([each]) => each !== key)) };
}

/** The keys of one transaction are in the order of its writes. */
export function oldestFirst(store: ModelStore, prefix: string): string[] {
  return Object.keys(store.keys)
    .filter((key) => key.startsWith(prefix))
    .sort((a, b) => revisionOf(store, a) - revisionOf(store, b));
}

/** Returns null if a compare fails, or if the transaction attaches a key to an expired lease. */
export function commit(store: ModelStore, { compares, writes }: Txn): ModelStore | null {
  if (compares.some((each) => obstacles(store, each) !== '')) return null;
  const revision = store.revision + 1;
  const keys = { ...store.keys };
  for (const write of writes) {
    if (write.type === 'delete') {
      for (const key of keysBelow(store, write.prefix)) delete keys[key];
    } else if (write.unlessAny === undefined || keysBelow(store, write.unlessAny).length === 0) {
      const { key, value, lease } = write;
      if (lease !== undefined && store.expiredLeases.includes(lease)) return null;
      keys[key] = { value, revision, version: (keys[key]?.version ?? 0) + 1, lease };
    }
  }
  return { ...store, revision, keys };
}

export function expire(store: ModelStore, lease: string): ModelStore {
  const keys = Object.fromEntries(Object.entries(store.keys).filter(([, stored]) => stored.lease !== lease));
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

/** Whether the transaction can never commit, because revisions do not repeat. */
export function isDoomed(store: ModelStore, { compares }: Txn): boolean {
  return compares.some((each) => each.type === 'unchanged' && each.revision > 0 && obstacles(store, each) !== '');
}

/**
 * Describes a transaction without its revisions. What it can do in any later state depends only on the keys that fail
 * its compares now, so states that differ only in their numbering get the same description.
 */
export function describeTxn(store: ModelStore, txn: Txn): string {
  if (isDoomed(store, txn)) return 'doomed';
  let text = '';
  for (const each of txn.compares) {
    const subject = each.type === 'notNewer' ? each.prefix : each.key;
    text += `${subject}${each.type === 'unchanged' && each.revision === 0 ? '=0' : ''}(${obstacles(store, each)})`;
  }
  for (const each of txn.writes) text += each.type === 'put' ? `+${each.key}=${each.value}` : `-${each.prefix}`;
  return text;
}
