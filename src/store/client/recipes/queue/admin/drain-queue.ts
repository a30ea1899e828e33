/**
 * Removes the waiting and delayed jobs that were added up to a revision.
 *
 * A pass reads the blocked, then the delayed, then the claimable jobs. Jobs move only in that direction unless a worker
 * runs them, so none escapes, and a group's slot is freed only when no old job is left to take it. Each range is read
 * from a snapshot, so producers cannot prolong a pass. Passes repeat until one removes nothing, which catches the jobs
 * whose attempt has failed meanwhile.
 */
import { fromByteString, toByteString } from '../../../../api/byte-string.ts';
import { prefixEnd, toKey } from '../../../kv/bytes.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { compare, op } from '../../../kv/operations.ts';
import type { CallOptions } from '../../../kv/options/call-options.ts';
import { keysRead } from '../../../kv/results.ts';
import { scan } from '../../../kv/scan.ts';
import { commitEach } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys, StateKey } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { cancelUnclaimed } from './remove-job.ts';

/** All that another request needs to continue a drain. */
export interface DrainCursor {
  readonly revision: number;
  /** The key at which the pass continues, as a byte string, or '' at its start. */
  readonly start: string;
  readonly removed: number;
  readonly removedBeforePass: number;
}

/** Yields after each batch. */
export async function* drainQueue(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  { revision, start, removed, removedBeforePass }: DrainCursor,
  options: CallOptions,
): AsyncGenerator<DrainCursor> {
  const admitted = [...keys.stateRanges('delayed'), ...keys.claimable].map(({ prefix }) => prefix);
  const prefixes = [keys.blocked(), ...admitted, keys.groupRequests()];
  for (;;) {
    const current = prefixes.findIndex((prefix) => start.startsWith(prefix));
    for (const prefix of prefixes.slice(Math.max(0, current))) {
      const range = { from: fromByteString(start.startsWith(prefix) ? start : prefix), to: prefixEnd(toKey(prefix)) };
      for await (const batch of inBatches(scan(store, range, options))) {
        if (prefix === keys.groupRequests()) await forgetEmptyGroups(store, keys, batch, options);
        else {
          const jobs = await addedUpTo(store, keys, batch, revision, options);
          removed += await cancelUnclaimed(store, keys, outcomes, jobs, options);
        }
        await yieldToEventLoop(store);
        yield { revision, start: toByteString(batch.at(-1)?.key ?? range.from), removed, removedBeforePass };
      }
    }
    if (removed === removedBeforePass) return;
    [start, removedBeforePass] = ['', removed];
  }
}

/** An embedded store can answer without a turn of the event loop. A test's fake timers must not stop a drain. */
function yieldToEventLoop({ clock }: KeyValueStore): Promise<void> {
  const turn = new Promise<void>((resolve) => clock.afterUnfaked?.(1, resolve) ?? clock.after(1, resolve));
  return turn.finally(clock.keepProcess());
}

async function* inBatches(kvs: AsyncIterable<KeyValue>): AsyncGenerator<readonly KeyValue[]> {
  const batch: KeyValue[] = [];
  let bytes = 0;
  for await (const kv of kvs) {
    bytes += kv.key.length + kv.value.length;
    if (batch.push(kv) < LIMITS.pageKeys && bytes < LIMITS.batchBytes) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/** Each move creates a state key, so only the body tells a job that has moved from a new one. */
async function addedUpTo(
  store: KeyValueStore,
  keys: JobKeys,
  batch: readonly KeyValue[],
  revision: number,
  options: CallOptions,
): Promise<StateKey[]> {
  const jobs = batch.map((kv) => keys.readLeniently(kv)).filter(({ id }) => id !== '');
  const reads = jobs
    .filter((job) => job.revision > revision)
    .map(({ id }) => op.get(keys.body(id), { keysOnly: true }));
  const bodies = (await commitEach(store, reads, options)).flatMap(keysRead);
  const old = new Set(bodies.filter((body) => body.createRevision <= revision).map(({ keyText }) => keyText));
  return jobs.filter((job) => job.revision <= revision || old.has(keys.body(job.id)));
}

/** Deletes the requests to check groups that have no blocked job. Workers would check them all before a new group. */
async function forgetEmptyGroups(
  store: KeyValueStore,
  keys: JobKeys,
  requests: readonly KeyValue[],
  options: CallOptions,
): Promise<void> {
  const deletes = requests.map(({ key, keyText }) => {
    const group = decodeURIComponent(keys.parse(keyText).ownerOrTime);
    return op.txn({
      compares: [compare.version({ prefix: keys.blocked(group) }).equals(0)],
      success: [op.delete(key)],
    });
  });
  await commitEach(store, deletes, options);
}
