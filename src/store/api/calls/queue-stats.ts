/** Finds queues and counts their jobs, for `store.queues()` and for `/metrics`. No step reads every job. */

import { RangeRequest } from '../kv_pb.ts';
import { JobState, nameIn, namePrefix, QueueKeys, rankOf } from '../queue-keys.ts';
import { successor } from '../span.ts';
import { timeMs } from './job-time.ts';

export interface RangeResult {
  readonly kvs: readonly { readonly key: Uint8Array }[];
  readonly count: number;
  readonly more: boolean;
}

/** Reads several ranges at one revision. */
export type ReadRanges = (ranges: readonly RangeRequest[]) => Promise<readonly RangeResult[]>;

/** A queue as returned by `Store.queues`. */
export interface QueueStatus {
  readonly name: string;
  /** Number of jobs in each state. */
  readonly counts: Readonly<Record<JobState, number>>;
  readonly isPaused: boolean;
  /**
   * How long the oldest job in the `waiting` state has waited, in milliseconds, or null if no job is waiting. It covers
   * the default priority and at least the 16 highest ones that have waiting jobs.
   */
  readonly oldestWaitingMs: number | null;
  /** When the newest job in the `failed` state failed, or null if there is none. */
  readonly lastFailedAt: Date | null;
  /** Number of live workers. */
  readonly workers: number;
}

const PAGE_KEYS = 64;
const PRIORITY_PAGES_MAX = 16;
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Yields the names that have keys below `KIND/NAME/`, in key order and a page at a time. After each page it skips the
 * remaining keys of the last name, so a queue costs at most one page however many jobs it has. A page may be empty.
 */
export async function* findNames(read: ReadRanges, kind: 'cron' | 'queue', startsWith = ''): AsyncGenerator<string[]> {
  const { key: first, end } = keysBelow(`${kind}/${encodeURIComponent(startsWith)}`);
  for (let key = first; ; ) {
    const [page] = await read([RangeRequest.of({ key, end, limit: PAGE_KEYS, keysOnly: true, uncounted: true })]);
    const last = page?.kvs.at(-1);
    if (page === undefined || last === undefined) return;
    const names = page.kvs.map((kv) => nameIn(kind, decoder.decode(kv.key)));
    yield [...new Set(names)].filter((name) => name !== null);
    if (!page.more) return;
    const lastName = names.at(-1) ?? null;
    key = lastName === null ? successor(last.key) : keysBelow(namePrefix(kind, lastName)).end;
  }
}

/** Returns null if the keys below `queue/NAME/` are not those of a queue, or if there are none. */
export async function readQueueStatus(
  read: ReadRanges,
  name: string,
  nowMs: () => number,
): Promise<QueueStatus | null> {
  const keys = new QueueKeys(namePrefix('queue', name));
  const waitingPrefix = keys.stateKeys('waiting').prefix;
  const waitingKeys = keysBelow(waitingPrefix);
  const first = { limit: 1, keysOnly: true, uncounted: true };
  const [paused, workers, bodies, outcomes, firstWaiting, firstDefault, lastFailed, ...states] = await read([
    RangeRequest.of({ key: encoder.encode(keys.paused), countOnly: true }),
    RangeRequest.of({ ...keysBelow(keys.worker()), countOnly: true }),
    RangeRequest.of({ ...keysBelow(keys.body('')), ...first }),
    RangeRequest.of({ ...keysBelow(keys.outcome('')), ...first }),
    RangeRequest.of({ ...waitingKeys, ...first }),
    RangeRequest.of({ key: encoder.encode(`${waitingPrefix}0`), end: waitingKeys.end, ...first }),
    RangeRequest.of({ ...keysBelow(keys.stateKeys('failed').prefix), ...first, order: 'descend' }),
    ...JobState.map((state) => RangeRequest.of({ ...keysBelow(keys.stateKeys(state).prefix), countOnly: true })),
  ]);
  const isPaused = (paused?.count ?? 0) > 0;
  // Every job has a body, so keys that only look like state keys do not make a queue.
  if (!isPaused && !workers?.count && !bodies?.kvs.length && !outcomes?.kvs.length) return null;
  const [waiting = 0, delayed = 0, active = 0, failed = 0] = states.map(({ count }) => count);
  const others = firstWaiting?.more ? await oldestOfEachPriority(read, keys, firstWaiting) : [];
  const sinceMs = Math.min(...[firstWaiting, firstDefault, ...others].flatMap((page) => timesMs(keys, page)));
  const [failedAtMs] = timesMs(keys, lastFailed);
  return {
    name,
    counts: { waiting, delayed, active, failed },
    isPaused,
    oldestWaitingMs: Number.isFinite(sinceMs) ? Math.max(0, nowMs() - sinceMs) : null,
    lastFailedAt: failedAtMs === undefined ? null : new Date(failedAtMs),
    workers: workers?.count ?? 0,
  };
}

/**
 * Waiting jobs sort by priority and then by time. Returns pages that hold the first job of each priority after the one
 * on the page `first`.
 */
async function oldestOfEachPriority(read: ReadRanges, keys: QueueKeys, first: RangeResult): Promise<RangeResult[]> {
  const { prefix } = keys.stateKeys('waiting');
  const { end } = keysBelow(prefix);
  const pages: RangeResult[] = [];
  for (let page: RangeResult | undefined = first; page?.more && pages.length < PRIORITY_PAGES_MAX; ) {
    const rank = rankOf(keys.parse(decoder.decode(page.kvs.at(-1)?.key)).ownerOrTime);
    // A position without a rank starts with a digit.
    const key = keysBelow(prefix + (rank === '' ? '9' : rank)).end;
    [page] = await read([RangeRequest.of({ key, end, limit: PAGE_KEYS, keysOnly: true, uncounted: true })]);
    if (page !== undefined) pages.push(page);
  }
  return pages;
}

function timesMs(keys: QueueKeys, page: RangeResult | undefined): number[] {
  return (page?.kvs ?? []).map(({ key }) => timeMs(keys.parse(decoder.decode(key)))).filter(Number.isFinite);
}

/** @param prefix  ends in an ASCII character */
function keysBelow(prefix: string): { readonly key: Uint8Array; readonly end: Uint8Array } {
  const next = String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { key: encoder.encode(prefix), end: encoder.encode(prefix.slice(0, -1) + next) };
}
