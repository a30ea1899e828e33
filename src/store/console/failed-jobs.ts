/** Reads a queue's failed jobs, and retries or discards them, a bounded number at a time. */
import { fromByteString, toByteString } from '../api/byte-string.ts';
import { toBytes } from '../client/kv/bytes.ts';
import type { KeyValue } from '../client/kv/key-value.ts';
import { keysRead } from '../client/kv/results.ts';
import { scan } from '../client/kv/scan.ts';
import type { Namespace } from '../facade/store.ts';
import { firstKeys } from '../recipes/queue/batches.ts';
import type { JobKeys, StateKey } from '../recipes/queue/records/job-keys.ts';
import { errorGroupOf } from './error-groups.ts';
import { URL_KEY_BYTES_MAX } from './key-links.ts';
import { prefixSpan } from './key-scan.ts';
import { yieldIfDue } from './time-slice.ts';

/** Limits on the work of one page, and of one request of a bulk action. Tests lower these. */
export const FAILED_LIMITS: Record<'readJobs' | 'readBytes' | 'actionJobs' | 'actionMs', number> = {
  readJobs: 2_000,
  readBytes: 8 << 20,
  actionJobs: 5_000,
  actionMs: 5_000,
};
const JOBS_PER_READ = 50;

function failedPrefixes(keys: JobKeys): string[] {
  return keys.stateRanges('failed').map(({ prefix }) => toByteString(toBytes(prefix, 'a prefix')));
}

/** Returns the `TIME/ID` of a failed job's key, which orders the jobs of all ranges, as a byte string. */
export function positionOf(keys: JobKeys, key: Uint8Array | string): string {
  const bytes = toByteString(toBytes(key, 'a key'));
  const { length } = failedPrefixes(keys).find((prefix) => bytes.startsWith(prefix)) ?? '';
  return bytes.slice(length, length + URL_KEY_BYTES_MAX);
}

export interface FailedJobs {
  /** Newest first. */
  readonly jobs: readonly StateKey[];
  /** The position before which to continue, or null if there are no older jobs. */
  readonly next: string | null;
  readonly revision: number;
}

/** Reads the newest jobs that failed before a position, or the newest of all if `before` is empty. */
export async function readFailedJobs(store: Namespace, keys: JobKeys, before: string): Promise<FailedJobs> {
  const { readJobs, readBytes } = FAILED_LIMITS;
  // One request for each range, because etcd reads a whole range to return any part of it in descending order.
  const success = failedPrefixes(keys).map((prefix) => {
    const to = before === '' ? prefixSpan(prefix).to : prefix + before;
    const range = { from: fromByteString(prefix), to: fromByteString(to) };
    return firstKeys(range, readJobs + 1, { keysOnly: true, order: 'descend' });
  });
  const { results, revision } = await store.commit({ success });
  const listed = results
    .flatMap(keysRead)
    .map(({ key }) => ({ key, position: positionOf(keys, key) }))
    .sort((a, b) => (a.position < b.position ? 1 : -1));
  const jobs: StateKey[] = [];
  let [read, bytes] = [0, 0];
  while (read < Math.min(listed.length, readJobs) && bytes < readBytes) {
    await yieldIfDue(store);
    const batch = listed.slice(read, Math.min(read + JOBS_PER_READ, readJobs));
    for (const kv of await store.getMany(batch.map(({ key }) => key))) {
      bytes += (kv?.key.length ?? 0) + (kv?.value.length ?? 0);
      if (kv !== null && isJob(keys, kv)) jobs.push(keys.readLeniently(kv));
    }
    read += batch.length;
  }
  return { jobs, next: read < listed.length ? (listed[read - 1]?.position ?? null) : null, revision };
}

function isJob(keys: JobKeys, { keyText }: KeyValue): boolean {
  return keys.parse(keyText).id !== '';
}

export interface FailedSelection {
  /** The id of the selected error group, or '' for all failed jobs. */
  readonly group: string;
  /** The revision that the viewer saw. Jobs that failed later, or failed again, are left alone. */
  readonly revision: number;
  /** The smallest key to examine, as a byte string. */
  readonly start: string;
}

/**
 * Passes the state keys of the selected jobs to `change`, oldest first. `next` is the `start` of the remaining work, if
 * there is any.
 */
export async function changeFailedJobs(
  store: Namespace,
  keys: JobKeys,
  { group, revision, start }: FailedSelection,
  change: (stateKeys: AsyncIterable<KeyValue>) => Promise<number>,
): Promise<{ readonly changed: number; readonly next: string | null }> {
  const endMs = store.clock.now() + FAILED_LIMITS.actionMs;
  let next: string | null = null;
  async function* selected(): AsyncGenerator<KeyValue> {
    let examined = 0;
    for (const prefix of failedPrefixes(keys)) {
      const [from, { to }] = [start > prefix ? start : prefix, prefixSpan(prefix)];
      if (from >= to) continue;
      for await (const kv of scan(store, { from: fromByteString(from), to: fromByteString(to) })) {
        await yieldIfDue(store);
        if (examined >= FAILED_LIMITS.actionJobs || (examined > 0 && store.clock.now() > endMs)) {
          next = prefix + positionOf(keys, kv.key);
          return;
        }
        examined += 1;
        if (kv.modRevision <= revision && (group === '' || errorGroupOf(keys.readLeniently(kv)) === group)) yield kv;
      }
    }
  }
  const changed = await change(selected());
  return { changed, next };
}
