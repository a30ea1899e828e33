import { SortedMap } from '../../../kernel/data/sorted-map.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import type { Operation, TxnRequest } from '../../api/kv_pb.ts';
import { isUnbounded, type Span, spanOf } from '../../api/span.ts';

/**
 * Returns a key that some path through a transaction puts twice, or both puts and deletes, or null if there is none.
 * The rules are etcd's:
 * - The success and failure branches exclude each other, so both may put the same key.
 * - Nested transactions in the same list all run, so their puts must not overlap each other or earlier deletes.
 * - Deletes without an upper bound are ignored, because etcd's `checkIntervals` treats their end of one zero byte as a
 *   key. Users can therefore clear the store and refill it in one transaction.
 */
export function findDuplicateKey({ success, failure }: TxnRequest): Uint8Array | null {
  return duplicateIn(success) ?? duplicateIn(failure);
}

function duplicateIn(operations: readonly Operation[]): Uint8Array | null {
  if (hasDistinctKeys(operations, new Set())) return null;
  const writes = collectWrites(operations);
  return typeof writes === 'string' ? fromByteString(writes) : null;
}

/**
 * Fast path for the usual case: returns true if every write has a single key and all keys differ. It compares hashes,
 * so it may return false although the keys are distinct.
 */
function hasDistinctKeys(operations: readonly Operation[], hashes: Set<number>): boolean {
  for (const operation of operations) {
    if (operation.type === 'range') continue;
    if (operation.type === 'txn') {
      if (!hasDistinctKeys(operation.success, hashes) || !hasDistinctKeys(operation.failure, hashes)) return false;
      continue;
    }
    if (operation.type === 'delete' && operation.end.length > 0) return false;
    const { size } = hashes;
    if (hashes.add(hashOf(operation.key)).size === size) return false;
  }
  return true;
}

/** FNV-1a, cut to the 30 bits that V8 stores without an allocation. */
function hashOf(key: Uint8Array): number {
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ (key[at] as number), 0x0100_0193);
  return hash >>> 2;
}

interface Writes {
  readonly puts: ReadonlySet<string>;
  readonly deletes: SpanSet;
}

/** Returns the keys that a list of operations may write, or the first key that it could write twice. */
function collectWrites(operations: readonly Operation[]): Writes | string {
  const puts = new Set<string>();
  const deletes = new SpanSet();
  for (const operation of operations) {
    if (operation.type !== 'delete' || isUnbounded(operation.end)) continue;
    if (operation.end.length === 0) deletes.keys.add(toByteString(operation.key));
    else deletes.add(spanOf(operation));
  }
  for (const operation of operations) {
    const duplicate = operation.type === 'txn' ? addNested(operation, puts, deletes) : null;
    if (duplicate !== null) return duplicate;
  }
  for (const operation of operations) {
    if (operation.type !== 'put') continue;
    const key = toByteString(operation.key);
    if (puts.has(key) || deletes.has(key)) return key;
    puts.add(key);
  }
  return { puts, deletes };
}

/** Adds the possible writes of a nested transaction to `puts` and `deletes`. Returns a key that conflicts, or null. */
function addNested({ success, failure }: TxnRequest, puts: Set<string>, deletes: SpanSet): string | null {
  const ifHeld = collectWrites(success);
  const otherwise = collectWrites(failure);
  if (typeof ifHeld === 'string') return ifHeld;
  if (typeof otherwise === 'string') return otherwise;
  const nested = new Set([...ifHeld.puts, ...otherwise.puts]);
  for (const key of nested) if (puts.has(key) || deletes.has(key)) return key;
  for (const key of nested) puts.add(key);
  deletes.addAll(ifHeld.deletes);
  deletes.addAll(otherwise.deletes);
  return null;
}

/** A set of keys, stored as sorted, disjoint spans. */
class SpanSet {
  /**
   * Single keys, of which a transaction may delete thousands. A set stores them far more cheaply than `spans` would.
   */
  readonly keys = new Set<string>();
  private readonly spans = new SortedMap<string>();

  has(key: string): boolean {
    if (this.keys.has(key)) return true;
    const before = this.spans.size === 0 ? null : this.before(`${key}\0`);
    return before !== null && key < before.to;
  }

  add({ from, to }: Pick<Span, 'from' | 'to'>): void {
    if (from >= to) return;
    const before = this.before(from);
    const start = before !== null && before.to >= from ? before.from : from;
    let end = to;
    const swallowed: string[] = [];
    for (const [next, nextTo] of this.spans.entries(start, `${to}\0`)) {
      swallowed.push(next);
      if (nextTo > end) end = nextTo;
    }
    for (const next of swallowed) this.spans.delete(next);
    this.spans.set(start, end);
  }

  addAll(other: SpanSet): void {
    for (const key of other.keys) this.keys.add(key);
    if (other.spans.size === 0) return;
    for (const [from, to] of other.spans.entries()) this.add({ from, to });
  }

  /** Returns the last span that starts below `key`, or null. */
  private before(key: string): { readonly from: string; readonly to: string } | null {
    for (const [from, to] of this.spans.entries('', key, 'descending')) return { from, to };
    return null;
  }
}
