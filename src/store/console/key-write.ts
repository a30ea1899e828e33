/**
 * Replaces or deletes a key together with its index rows, if the key is unchanged.
 *
 * A transaction belongs to one namespace, and a collection's writer expects to be the only one that writes its entry. So
 * each collection that contains the key prepares its own transaction. Their compares and rows are then committed
 * together, on the whole store, with the entry exactly as the user has typed it.
 */
import { isUtf8 } from 'node:buffer';
import { errorMessage } from '../../kernel/realms.ts';
import { compareBytes } from '../api/byte-string.ts';
import type { Compare, Operation } from '../api/kv_pb.ts';
import { prefixedOperation, prefixedRange } from '../client/backends/prefixed.ts';
import { InvalidArgumentError, RefusedError } from '../client/kv/errors.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { compare, op } from '../client/kv/operations.ts';
import { commitIf } from '../client/kv/transact/commit-if.ts';
import { Attempt } from '../client/kv/transact/transact-attempt.ts';
import { openWithoutSchema } from '../recipes/collection/indexes/catalog.ts';
import { metadataPrefix } from '../recipes/collection/indexes/layout.ts';
import { mayWrite, orRefusal, type PageContext } from './context.ts';
import {
  type ContainingCollection,
  findKeyIndexes,
  findKeyIndexesIfAvailable,
  isIndexKey,
  isOutsideConsole,
  type KeyIndexes,
  mayHaveFields,
  viewOf,
  wholeKey,
} from './key-indexes.ts';
import { keySpan } from './key-scan.ts';
import { escapeBytes } from './text.ts';

export type WriteOutcome =
  /** `isChecked` is false if the write may have bypassed an index. */
  | { readonly type: 'written'; readonly isChecked: boolean }
  | { readonly type: 'conflict'; readonly current: KeyValue | null };

interface Change {
  /** The key that was read, with its namespace's prefix. */
  readonly kv: Pick<KeyValue, 'key' | 'lease' | 'modRevision'>;
  /** The new value, or null for a delete. */
  readonly value: Uint8Array | null;
}

/**
 * Maximum attempts of a write. It is retried if an index or the key has changed concurrently. A changed key makes the
 * retry report a conflict.
 */
const ATTEMPTS_MAX = 10;
const NOT_PERMITTED = 'your roles do not allow changing this key';

/**
 * Writes a key and its index rows, if the key is still at `revision`.
 * @param value  null to delete the key
 */
export async function writeKey(
  context: PageContext,
  key: Uint8Array,
  value: Uint8Array | null,
  revision: number,
): Promise<WriteOutcome> {
  if (!mayWrite(context, keySpan(key))) throw new RefusedError('permissionDenied', NOT_PERMITTED);
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const current = await orRefusal('permissionDenied', context.store.get(key));
    if (current === 'permissionDenied') throw new RefusedError(current, NOT_PERMITTED);
    if (current?.modRevision !== revision) return { type: 'conflict', current };
    const isPlain = !mayHaveFields(current.value) && !mayHaveFields(value);
    const indexes = await (isPlain ? findKeyIndexesIfAvailable : findKeyIndexes)(context, key);
    const refusal = refusalOf(context, key, indexes);
    if (refusal !== null) throw new InvalidArgumentError(refusal);
    const change = { kv: { ...current, key: wholeKey(context, key) }, value };
    const isCommitted = await orRefusal('permissionDenied', tryCommit(context, indexes, change));
    if (isCommitted === 'permissionDenied') throw new RefusedError(isCommitted, neededPermissions(indexes, change));
    if (!isCommitted) continue;
    return { type: 'written', isChecked: isPlain || (await isStillComplete(context, key, indexes)) };
  }
  throw new InvalidArgumentError('the indexes of this key kept changing: try again');
}

/** Returns why the console cannot change a key, whatever the new value, or null. */
export function refusalOf(context: PageContext, key: Uint8Array, { collections }: KeyIndexes): string | null {
  if (isIndexKey(context, key))
    return 'this key is part of an index: change the entry instead, or run coterie collection repair';
  for (const { collection, namespace } of collections) {
    if (isOutsideConsole(context, namespace))
      return "this key has indexes outside this namespace, so only the whole store's console can change it";
    if (collection.error !== null) return collection.error.message;
    if (!isUtf8(wholeKey(context, key).subarray(namespace.length)))
      return `the collection '${collection.prefix}' has indexes, so its keys must be UTF-8: use coterie put or coterie del`;
  }
  return null;
}

async function tryCommit(context: PageContext, { collections }: KeyIndexes, change: Change): Promise<boolean> {
  const { kv, value } = change;
  const compares: Compare[] = [compare.modRevision(kv.key).equals(kv.modRevision)];
  const writes: Operation[] = [value === null ? op.delete(kv.key) : { ...op.put(kv.key, value), ignoreLease: true }];
  try {
    for (const containing of collections) {
      const { namespace } = containing;
      const attempt = await prepare(context, containing, change);
      compares.push(...attempt.compares().map((each) => prefixedRange(namespace, each)));
      const all = attempt.writes().map((each) => prefixedOperation(namespace, each));
      writes.push(...all.filter((each) => each.type === 'txn' || compareBytes(each.key, kv.key) !== 0));
    }
    return await commitIf(context.store.root, compares, writes, {});
  } catch (error) {
    // The next attempt sees whether the key has expired.
    if (error instanceof RefusedError && (error.code === 'compacted' || error.code === 'leaseNotFound')) return false;
    throw error;
  }
}

async function prepare(
  { store }: PageContext,
  { collection, namespace }: ContainingCollection,
  { kv, value }: Change,
): Promise<Attempt> {
  const view = viewOf(store.root, namespace);
  const entryKey = Buffer.from(kv.key.subarray(namespace.length)).toString().slice(collection.prefix.length);
  const attempt = new Attempt(view, {});
  await attempt.run(async (transaction) => {
    const entries = openWithoutSchema(view, collection).in(transaction);
    if (value === null) await entries.delete(entryKey);
    else await entries.put(entryKey, parseEntry(value, collection.prefix), { lease: kv.lease });
  });
  return attempt;
}

function parseEntry(value: Uint8Array, collection: string): unknown {
  const rule = `the collection '${collection}' has indexes, so the value must be JSON`;
  if (!isUtf8(value)) throw new InvalidArgumentError(`${rule}, in UTF-8`);
  try {
    return JSON.parse(new TextDecoder().decode(value));
  } catch (error) {
    throw new InvalidArgumentError(`${rule}: ${errorMessage(error)}`);
  }
}

/**
 * Rechecks the key's indexed collections after a write. A collection that got its first index during the write may have
 * built it without this change.
 */
async function isStillComplete(context: PageContext, key: Uint8Array, before: KeyIndexes): Promise<boolean> {
  if (!before.isComplete) return false;
  // The write has succeeded, so a failure of this check must not be reported as a failure of the write.
  const after = await findKeyIndexes(context, key).catch(() => null);
  return after?.collections.length === before.collections.length;
}

function neededPermissions({ collections }: KeyIndexes, { kv, value }: Change): string {
  if (collections.length === 0) return NOT_PERMITTED;
  const needed = collections.flatMap(({ namespace, collection: { prefix } }) =>
    [prefix, metadataPrefix(prefix)].map((each) => escapeBytes(Buffer.concat([namespace, Buffer.from(each)]))),
  );
  const lease = kv.lease !== 0n && value !== null ? ', and to all keys of its lease' : '';
  return `${NOT_PERMITTED} with its indexes, which needs read and write access to ${needed.join(' and ')}${lease}`;
}
