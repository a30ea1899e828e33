/**
 * The FIFO wait queue behind locks, semaphores and elections. It uses the same keys as etcd's `concurrency` package, so
 * our locks and etcd's exclude each other.
 *
 * A waiter holds the lock when fewer than `permits` waiters have a lower create revision.
 *
 * 1. `enqueue` creates the key `NAME/LEASE_ID`, attached to the waiter's lease.
 * 2. `waitToAcquire` reads the waiters ahead. If there are too many, it watches for a change and reads again.
 * 3. Deleting the key, or revoking the lease, releases the lock.
 *
 * A release wakes only the waiters just behind. A member answers their reads without a scan of the queue: see
 * `machine/mvcc/create-revisions.ts`.
 *
 * If a waiter or holder crashes, its lease expires and its key is deleted, so the next waiter proceeds.
 */

import { Compare, type KeyValue, PutRequest, RangeRequest, TxnRequest } from '../kv_pb.ts';
import { isWaiter, SLASH, waiterPrefix } from '../lock-keys.ts';
import { type KeyRange, successor } from '../span.ts';
import { PageSize } from './pages.ts';

/** A waiter's key. Its create revision is its position in the queue, and its fencing token. */
export interface WaitQueueEntry {
  readonly key: Uint8Array;
  readonly createRevision: number;
}

/**
 * The store operations that the wait queue needs. Both the client and the server's Lock and Election services implement
 * them.
 */
export interface WaitQueueStore {
  /** Commits a transaction whose branches have at most one operation each. */
  commit(txn: TxnRequest): Promise<WaitQueueResult>;
  /**
   * Resolves at the first change to `keys` at or after `revision`. It may also resolve without a change, for example
   * after a compaction.
   * @param only  if given, changes to other keys need not end the wait
   */
  changed(keys: KeyRange, revision: number, only?: readonly Uint8Array[]): Promise<void>;
}

/** The result of a transaction. If the branch that ran was a range read, `found` holds the keys that it returned. */
export interface WaitQueueResult {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly found: readonly KeyValue[];
  /** Whether the read's limit left keys out. */
  readonly more: boolean;
}

const AFTER_SLASH = Uint8Array.of(SLASH + 1);
const NO_END = new Uint8Array();

/**
 * Returns the range of all keys with the prefix `NAME/`. It holds the waiters' keys, and any unrelated keys that users
 * stored under that prefix.
 */
function waitQueueRange(name: Uint8Array): KeyRange {
  return { key: waiterPrefix(name), end: Buffer.concat([name, AFTER_SLASH]) };
}

/** Returns a compare that holds until the entry is deleted. */
export function entryExists({ key, createRevision }: WaitQueueEntry): Compare {
  return Compare.of({ key, target: 'create', createRevision });
}

/** Joins the end of the queue. It is idempotent: if the lease already has an entry, that entry is returned. */
export async function enqueue(
  store: WaitQueueStore,
  name: Uint8Array,
  lease: bigint,
  value: Uint8Array,
): Promise<WaitQueueEntry & { readonly value: Uint8Array }> {
  const key = Buffer.concat([waitQueueRange(name).key, Buffer.from(lease.toString(16))]);
  const { revision, found } = await store.commit(
    TxnRequest.of({
      compares: [entryExists({ key, createRevision: 0 })],
      success: [PutRequest.of({ key, value, lease })],
      failure: [RangeRequest.of({ key })],
    }),
  );
  const [own = { createRevision: revision, value }] = found;
  return { key, createRevision: own.createRevision, value: own.value };
}

/**
 * Waits until fewer than `permits` waiters are ahead of `entry`, and resolves with the revision at which that was true.
 * Resolves with `taken` instead of waiting if `ifAvailable` is set, and with `gone` if the entry was deleted.
 */
export async function waitToAcquire(
  store: WaitQueueStore,
  name: Uint8Array,
  entry: WaitQueueEntry,
  { permits, ifAvailable }: { readonly permits: number; readonly ifAvailable: boolean },
): Promise<number | 'taken' | 'gone'> {
  const queue = waitQueueRange(name);
  // Reads this waiter's key and the `permits` keys created just before it. These are the nearest waiters ahead, unless
  // users stored unrelated keys under the same prefix; that case needs the full scan below.
  const latest = RangeRequest.of({
    ...queue,
    sortBy: 'create',
    order: 'descend',
    maxCreateRevision: entry.createRevision,
    limit: permits + 1,
    uncounted: true,
  });
  const isAhead = (kv: KeyValue): boolean => kv.createRevision < entry.createRevision && isWaiter(kv, queue.key.length);
  let keysOnly = true;
  for (;;) {
    const read = TxnRequest.of({ compares: [entryExists(entry)], success: [{ ...latest, keysOnly }] });
    const { succeeded, found, more, revision } = await store.commit(read);
    if (!succeeded) return 'gone';
    // Waiter keys are recognized by their lease, but some servers omit leases from a keys-only read. The first key
    // found is our own, so if it shows no lease, read again with values.
    if (keysOnly && found[0]?.lease === 0n) {
      keysOnly = false;
      continue;
    }
    let ahead = found.filter(isAhead);
    if (more && ahead.length < permits) {
      ahead = (await scanWaiters(store, queue, keysOnly)).filter(isAhead).reverse();
      if (!(await store.commit(TxnRequest.of({ compares: [entryExists(entry)] }))).succeeded) return 'gone';
    }
    const nearest = ahead.slice(0, permits).map(({ key }) => key);
    const [next] = nearest;
    if (next === undefined || nearest.length < permits) return revision;
    if (ifAvailable) return 'taken';
    // No permit is free while the nearest `permits` waiters ahead remain, so wait only for their keys.
    if (permits === 1) await store.changed({ key: next, end: NO_END }, revision + 1);
    else await store.changed(queue, revision + 1, nearest);
  }
}

/**
 * Scans all keys of the queue in pages, skipping user data, and returns the waiters in arrival order. The pages are not
 * one snapshot, but every waiter that exists during the whole scan is found.
 */
async function scanWaiters(store: WaitQueueStore, queue: KeyRange, keysOnly: boolean): Promise<KeyValue[]> {
  const waiters: KeyValue[] = [];
  const size = new PageSize();
  for (let key = queue.key; ;) {
    const page = RangeRequest.of({ key, end: queue.end, keysOnly, limit: size.keys, uncounted: true });
    const { found, more } = await store.commit(TxnRequest.of({ success: [page] }));
    waiters.push(...found.filter((kv) => isWaiter(kv, queue.key.length)));
    const last = found.at(-1);
    if (!more || last === undefined) return waiters.sort((a, b) => a.createRevision - b.createRevision);
    size.adapt(found);
    // A key of the form `NAME/X/…` is never a waiter, because a waiter's lease id contains no slash. Skip all keys with
    // the prefix `NAME/X/` at once.
    const slash = last.key.indexOf(SLASH, queue.key.length);
    key = slash === -1 ? successor(last.key) : waitQueueRange(last.key.subarray(0, slash)).end;
  }
}

/**
 * Yields the first waiter, or null if the queue is empty, and yields again whenever that waiter or its value changes.
 */
export async function* observeFirstWaiter(
  store: WaitQueueStore,
  name: Uint8Array,
): AsyncGenerator<{ readonly revision: number; readonly first: KeyValue | null }> {
  const queue = waitQueueRange(name);
  let reported: number | null = null;
  for (;;) {
    const { revision, first } = await findFirst(store, queue);
    const current = first?.modRevision ?? 0;
    if (current !== reported) yield { revision, first };
    reported = current;
    await store.changed(first === null ? queue : { key: first.key, end: NO_END }, revision + 1);
  }
}

async function findFirst(
  store: WaitQueueStore,
  queue: KeyRange,
): Promise<{ revision: number; first: KeyValue | null }> {
  const oldest = RangeRequest.of({ ...queue, sortBy: 'create', order: 'ascend', limit: 1 });
  for (;;) {
    const { found, more, revision } = await store.commit(TxnRequest.of({ success: [oldest] }));
    const first = found.find((kv) => isWaiter(kv, queue.key.length)) ?? null;
    if (first !== null || !more) return { revision, first };
    const [candidate] = await scanWaiters(store, queue, false);
    if (candidate === undefined) return { revision, first: null };
    // The oldest waiter found was created after the scan began. An even older one may have been created in a page that
    // the scan had already passed, so start again.
    if (candidate.createRevision > revision) continue;
    // The scan found every older waiter that still exists, and there was none. So `candidate` is first in the queue if
    // its own key still exists.
    const check = TxnRequest.of({
      compares: [entryExists(candidate)],
      success: [RangeRequest.of({ key: candidate.key })],
    });
    const {
      found: [current],
      revision: checked,
    } = await store.commit(check);
    if (current !== undefined) return { revision: checked, first: current };
  }
}
