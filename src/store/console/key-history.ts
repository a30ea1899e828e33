/**
 * Reads a key's history backwards, with one read for each version. A watch from the oldest revision would show all
 * deletions, but would scan the history of the whole store for each update of a page.
 */
import type { KeyValue } from '../client/kv/key-value.ts';
import { op } from '../client/kv/operations.ts';
import { keysRead } from '../client/kv/results.ts';
import type { Namespace } from '../facade/store.ts';
import { orRefusal } from './context.ts';
import { yieldIfDue } from './time-slice.ts';

const VERSIONS_PER_PAGE = 20;
/** A page of history ends once it has read this many bytes. */
const HISTORY_BYTES_MAX = 4 << 20;
/** Maximum number of searches for a deleted key's previous version on one page. */
const SEARCHES_MAX = 4;
const PROBES_PER_REQUEST = 50;
const PROBE_BYTES_MAX = 64 << 10;
/**
 * Maximum number of requests for a revision-by-revision search. A page that has nothing to show yet uses `first`, and
 * so searches longer.
 */
const SCAN_REQUESTS = { first: 200, later: 20 };

export type HistoryEntry =
  | { readonly type: 'put'; readonly revision: number; readonly kv: KeyValue }
  | { readonly type: 'delete'; readonly revision: number }
  /** The revisions from this one down to the next entry were only sampled, so versions may be missing. */
  | { readonly type: 'gap'; readonly revision: number };

export interface History {
  /** Newest first. */
  readonly entries: readonly HistoryEntry[];
  /** The revision at which the next page begins, or null if this is the last. */
  readonly next: number | null;
  readonly isCompacted: boolean;
  /** The key's state at revision `next`. */
  readonly older?: KeyValue | null;
}

/** Whether the key existed at a revision. */
interface Probe {
  readonly revision: number;
  readonly state: 'present' | 'absent' | 'compacted';
}

/**
 * Reads one page of a key's history, backwards from `revision`.
 * @param newest  the key's state at `revision`
 */
export async function readHistory(
  store: Namespace,
  key: Uint8Array,
  newest: KeyValue | null,
  revision: number,
): Promise<History> {
  const entries: HistoryEntry[] = [];
  let [at, bytes, searches] = [revision, 0, 0];
  let kv: KeyValue | null | 'compacted' = newest;
  while (kv !== 'compacted') {
    if (entries.length >= VERSIONS_PER_PAGE || bytes > HISTORY_BYTES_MAX || (kv === null && searches >= SEARCHES_MAX))
      return { entries, next: at, isCompacted: false, older: kv };
    if (kv === null) {
      searches += 1;
      let found = await scanBack(store, key, at, entries.length === 0 ? SCAN_REQUESTS.first : SCAN_REQUESTS.later);
      if (found.state === 'absent' && found.revision > 1) {
        entries.push({ type: 'gap', revision: found.revision - 1 });
        found = await sampleBack(store, key, found.revision);
      }
      if (found.state !== 'present') return { entries, next: null, isCompacted: found.state === 'compacted' };
      entries.push({ type: 'delete', revision: found.revision + 1 });
      at = found.revision;
    } else {
      entries.push({ type: 'put', revision: kv.modRevision, kv });
      bytes += kv.key.length + kv.value.length;
      at = kv.modRevision - 1;
    }
    if (at < 1) return { entries, next: null, isCompacted: false };
    await yieldIfDue(store);
    kv = await orRefusal('compacted', store.get(key, { revision: at }));
  }
  return { entries, next: null, isCompacted: true };
}

/** Examines every revision below `absentAt`, until the key exists, history ends, or it has read `requestsMax` full requests. */
async function scanBack(store: Namespace, key: Uint8Array, absentAt: number, requestsMax: number): Promise<Probe> {
  let count = Math.min(PROBES_PER_REQUEST, Math.ceil(PROBE_BYTES_MAX / key.length));
  let last: Probe = { revision: absentAt, state: 'absent' };
  const end = Math.max(1, absentAt - requestsMax * count);
  while (last.state === 'absent' && last.revision > end) {
    count = Math.min(count, last.revision - end);
    const found = await probe(store, key, last.revision - 1, count);
    // One compacted revision fails the whole request, so the others are read again in smaller ones.
    if (found.state === 'compacted' && count > 1) count = Math.ceil(count / 2);
    else last = found;
  }
  return last;
}

/** Probes below `absentAt` in growing steps, and then bisects. It can step over a key that existed only briefly. */
async function sampleBack(store: Namespace, key: Uint8Array, absentAt: number): Promise<Probe> {
  let high = absentAt;
  let low: Probe = { revision: absentAt, state: 'absent' };
  while (low.state === 'absent') {
    if (low.revision <= 1) return low;
    high = low.revision;
    low = await probe(store, key, Math.max(1, high - Math.max(1, Math.floor((absentAt - high) / 2))));
  }
  while (high - low.revision > 1) {
    const middle = await probe(store, key, Math.floor((low.revision + high) / 2));
    if (middle.state === 'absent') high = middle.revision;
    else low = middle;
  }
  return low;
}

/**
 * Reads the key at `count` revisions, from `newest` down. Returns the first revision at which it exists, or else the
 * last one read.
 */
async function probe(store: Namespace, key: Uint8Array, newest: number, count = 1): Promise<Probe> {
  await yieldIfDue(store);
  const success = Array.from({ length: count }, (_, at) => op.get(key, { revision: newest - at, keysOnly: true }));
  const read = await orRefusal('compacted', store.commit({ success }));
  const oldest = newest - count + 1;
  if (read === 'compacted') return { revision: oldest, state: 'compacted' };
  const at = read.results.findIndex((result) => keysRead(result).length > 0);
  return at < 0 ? { revision: oldest, state: 'absent' } : { revision: newest - at, state: 'present' };
}
