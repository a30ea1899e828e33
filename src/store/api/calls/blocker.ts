/** Describes the group whose failure keeps a request from finishing, and finds the other requests that it blocks. */

import type { StoreRequest } from '../command_pb.ts';
import { readWriteSetOf } from '../read-write-set.ts';
import type { Blocker } from '../shard.ts';
import { ALL_KEYS, clip, LEASES, type Shard } from '../shard.ts';
import { describeKey } from './describe-key.ts';

/** Whether the request is known to need the blocking group. */
export function blocks({ shard, isBehindLock }: Blocker, request: StoreRequest): boolean {
  if (shard === null || isBehindLock) return false;
  // A transaction without compares never takes its failure branch.
  const needed = request.type === 'txn' && request.compares.length === 0 ? { ...request, failure: [] } : request;
  return readWriteSetOf(needed).keys.some(({ span }) => clip(span, shard) !== null);
}

export function describeBlocker({ group, shard, isBehindLock, isRestoring }: Blocker): string {
  if (isRestoring)
    return "a restore into this store has not finished: wait for it, or run 'coterie restore' again if it was interrupted";
  const contents = group === LEASES.group ? 'the leases' : shard && describeKeys(shard);
  const name = contents === null ? `group ${group}` : `group ${group} (${contents})`;
  const subject = isBehindLock ? `a key is locked by a transaction that waits for ${name}, which` : name;
  return `${subject} has no reachable leader; check that a majority of its replicas is running ('coterie shards' lists them)`;
}

export function describeKeys({ from, to, partition }: Shard): string {
  if (partition !== null) return `partition ${partition.index + 1} of ${partition.count}`;
  if (to === ALL_KEYS.to) return from === '' ? 'all keys' : `keys from ${describeKey(from)}`;
  return from === '' ? `keys below ${describeKey(to)}` : `keys from ${describeKey(from)} to ${describeKey(to)}`;
}
