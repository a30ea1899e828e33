/** Pauses and resumes a group. `dispatch/paused-groups.ts` has the dispatcher's part. */
import { describe } from '../../../../kernel/text/describe-value.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import { ConditionFailedError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { scan } from '../../../client/kv/scan.ts';
import { groupsIn, requestCheck } from '../records/groups.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { isStoreFull } from '../worker/worker-errors.ts';
import { NAME_PREFIX } from '../worker/worker-name.ts';

export async function pauseGroup(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  { signal }: CallOptions,
): Promise<void> {
  const olderWorkers = { from: keys.worker(), to: keys.worker(NAME_PREFIX) };
  // Require that no worker of an older release is live. A worker key without a lease is ignored: it is left over from a
  // copy of the queue, and would never expire.
  const compares = [compare.lease(olderWorkers).equals(0n)];
  const txn = { compares, success: [op.put(keys.pausedGroup(group), '')], failure: [op.get(olderWorkers)] };
  const { succeeded, results } = await store.commit(txn, { signal });
  if (succeeded) return;
  const live = keysRead(results[0]).find(({ lease }) => lease !== 0n);
  const worker = `the worker ${describe(live?.keyText.slice(keys.worker().length))} runs release 0.10 or earlier`;
  throw new ConditionFailedError(
    `cannot pause the group ${describe(group)}: ${worker}, and would ignore the pause; upgrade the queue's workers, or pause the whole queue`,
  );
}

export async function resumeGroup(
  store: KeyValueStore,
  keys: JobKeys,
  group: string,
  { signal }: CallOptions,
): Promise<void> {
  const key = keys.pausedGroup(group);
  const commit = (request: Operation) => {
    const ifBlocked = op.txn({
      compares: [compare.version({ prefix: keys.blocked(group) }).equals(0)],
      failure: [request],
    });
    const compares = [compare.version(key).greaterThan(0)];
    return store.commit({ compares, success: [op.delete(key), ifBlocked] }, { signal });
  };
  try {
    await commit(requestCheck(keys, group, '', ''));
  } catch (error) {
    if (!isStoreFull(error)) throw error;
    await commit(op.delete(keys.groupsChecked));
  }
}

export async function* listPausedGroups(
  store: KeyValueStore,
  keys: JobKeys,
  { signal }: CallOptions,
): AsyncGenerator<string> {
  const prefix = keys.pausedGroup();
  for await (const kv of scan(store, { prefix }, { signal })) yield* groupsIn([kv], prefix);
}
