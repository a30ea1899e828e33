/**
 * For each lease, the lease group records the shards in which keys were attached to it. Those shards, or their
 * successors after splits and merges, participate in the lease's revocation. A shard that has a key with a lease therefore knows
 * that the lease exists, and can attach more keys without involving the lease group.
 */
import { list } from '../../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import { afterPrefix, MAX_KEY, type Storage } from '../../../kernel/storage.ts';
import type { Shard } from '../../api/shard.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { takePage } from '../../machine/portable-state.ts';
import { shardV6 } from '../formats/map.ts';
import { CORE } from '../map.ts';

const REFERENCES = 'gloans';
const leaseReferencesV6 = list(shardV6);

/**
 * Placeholder that stands for all shards. It is recorded for a lease that was granted before the store was sharded,
 * whose keys may be anywhere.
 */
export const ANY_SHARD: Shard = { group: CORE, epoch: 0, from: '', to: MAX_KEY, partition: null };

export function readLeaseReferences(storage: Storage, lease: bigint): readonly Shard[] {
  const row = storage.get(referencesRow(lease));
  return row === undefined ? [] : decodeRow(leaseReferencesV6, referencesRow(lease), row);
}

/**
 * Records that these shards may have keys attached to the lease. Each shard is recorded only once, by the id of its
 * Paxos group: a shard's key range only shrinks, so its first entry covers all its later ranges.
 */
export function addLeaseReferences(storage: Storage, lease: bigint, shards: readonly Shard[]): void {
  const references = readLeaseReferences(storage, lease);
  const added = shards.filter(
    ({ group, from, to }) => from < to && references.every((reference) => reference.group !== group),
  );
  if (added.length > 0) storage.set(referencesRow(lease), encodeStored(leaseReferencesV6, [...references, ...added]));
}

/** Returns a string that is equal for two lists with the same shards, in any order. */
export function referencesKey(references: readonly Shard[]): string {
  return references
    .map(({ group, epoch }) => `${group}.${epoch}`)
    .sort()
    .join();
}

/**
 * Extends the references that overlap a merged shard to its whole range, for one page of leases. The merged shard may
 * attach keys anywhere in its range to a lease that only one of its sources had used. If it then split, a revocation
 * would miss those keys. Returns the cursor of the next page, or `MAX_KEY` after the last.
 */
export function widenLeaseReferences(storage: Storage, merged: Shard, cursor: string, rowsMax: number): string {
  const page = takePage(storage.entries(REFERENCES + cursor, afterPrefix(REFERENCES)), rowsMax);
  for (const [at, row] of page) {
    const references = decodeRow(leaseReferencesV6, at, row);
    if (!references.some(({ from, to }) => from < merged.to && merged.from < to)) continue;
    const others = references.filter(
      ({ group, from, to }) => group === ANY_SHARD.group || from < merged.from || to > merged.to,
    );
    storage.set(at, encodeStored(leaseReferencesV6, [...others, merged]));
  }
  const [last] = page.at(-1) ?? [];
  return last === undefined ? MAX_KEY : `${last.slice(REFERENCES.length)}\0`;
}

export function deleteLeaseReferences(storage: Storage, lease: bigint): void {
  storage.delete(referencesRow(lease));
}

function referencesRow(lease: bigint): string {
  return REFERENCES + leaseDigits(lease);
}
