/**
 * For each lease, the lease group records the shards in which keys were attached to it. Those shards, or their
 * successors after splits and merges, participate in the lease's revocation. A shard that has a key with a lease therefore knows
 * that the lease exists, and can attach more keys without involving the lease group.
 *
 * `router/lease-narrowing.ts` removes the references to shards that have no key of the lease.
 */
import { list, number, record, tuple } from '../../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import { afterPrefix, MAX_KEY, type Storage } from '../../../kernel/storage/storage.ts';
import type { Shard } from '../../api/shard.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { type Page, takePage } from '../../machine/portable-state.ts';
import { shardV6 } from '../formats/map.ts';
import { CORE } from '../map.ts';
import type { GroupQuery, QueryReplies } from '../messages.ts';

const REFERENCES = 'gloans';
const leaseReferencesV6 = list(shardV6);

/**
 * The transactions that have attached keys to a lease since its references were last narrowed. A lease has this row only
 * after a `narrowReferences` command has named it, so never before format 8. Deleting the row cancels every narrowing
 * of the lease that is in progress.
 */
interface Attachments {
  /** Revision of the lease group since which `shards` is complete. */
  readonly since: number;
  /**
   * Each participating shard, with a revision above any that the lease group had executed before that shard's last such
   * commit.
   */
  readonly shards: readonly (readonly [Shard, number])[];
}

const attachmentsV8 = record<Attachments>({
  since: ['since', number],
  shards: ['shards', list(tuple(shardV6, number))],
});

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
  if (shards.includes(ANY_SHARD)) storage.delete(attachmentsRow(lease));
  const references = readLeaseReferences(storage, lease);
  const added = shards.filter(
    ({ group, from, to }) => from < to && references.every((reference) => reference.group !== group),
  );
  if (added.length > 0) storage.set(referencesRow(lease), encodeStored(leaseReferencesV6, [...references, ...added]));
}

/** Records the commit of a transaction that may have attached keys to the lease in these shards. */
export function noteAttachment(storage: Storage, lease: bigint, shards: readonly Shard[], revision: number): void {
  const attachments = readAttachments(storage, lease);
  if (attachments === null) return;
  const all = [...attachments.shards, ...shards.map((shard) => [shard, revision] as const)];
  const latest = new Map(all.map((entry) => [shardKey(entry[0]), entry]));
  storage.set(attachmentsRow(lease), encodeStored(attachmentsV8, { ...attachments, shards: [...latest.values()] }));
}

interface ReferenceChange {
  /**
   * The requested shard references. They cover every key attached by a transaction that had committed in the lease
   * group at `readAt`.
   */
  readonly references: readonly Shard[];
  readonly readAt: number;
  /** The participants of the lease's prepared transactions. */
  readonly prepared: readonly Shard[];
  /** Revision of the command that makes the change. */
  readonly revision: number;
}

/** Narrows a lease's references as far as that is safe. Returns whether the lease has only the requested ones. */
export function replaceLeaseReferences(
  storage: Storage,
  lease: bigint,
  { references, readAt, prepared, revision }: ReferenceChange,
): boolean {
  const attachments = readAttachments(storage, lease);
  if (attachments !== null && attachments.since > readAt) return false;
  storage.set(attachmentsRow(lease), encodeStored(attachmentsV8, { since: revision, shards: [] }));
  if (attachments === null) return false;
  const committed = attachments.shards.filter(([, at]) => at > readAt).map(([shard]) => shard);
  const all = [...references, ...committed, ...prepared].filter(({ from, to }) => from < to);
  const kept = [...new Map(all.map((shard) => [shardKey(shard), shard])).values()];
  storage.set(referencesRow(lease), encodeStored(leaseReferencesV6, kept));
  return kept.length === references.length;
}

/** Answers a `leaseReferences` query. Leases without references are left out. */
export function listLeaseReferences(
  storage: Storage,
  { leases, from, leasesMax }: GroupQuery & { type: 'leaseReferences' },
): Omit<QueryReplies['leaseReferences'], 'revision'> {
  const page = leases === null ? takePage(storage.entries(REFERENCES + from, afterPrefix(REFERENCES)), leasesMax) : [];
  const sets = new Map<string, { readonly references: readonly Shard[]; readonly leases: bigint[] }>();
  for (const lease of leases ?? page.map(([at]) => leaseOfRow(at))) {
    const references = readLeaseReferences(storage, lease);
    const key = referencesKey(references);
    if (references.length > 0 && sets.get(key)?.leases.push(lease) === undefined)
      sets.set(key, { references, leases: [lease] });
  }
  return { sets: [...sets.values()], next: cursorAfter(page) };
}

/** Returns a string that is equal for two lists with the same shards, in any order. */
export function referencesKey(references: readonly Shard[]): string {
  return references.map(shardKey).sort().join();
}

function shardKey({ group, epoch }: Shard): string {
  return `${group}.${epoch}`;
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
    storage.delete(attachmentsRow(leaseOfRow(at)));
  }
  return cursorAfter(page);
}

function cursorAfter(page: Page): string {
  const [last] = page.at(-1) ?? [];
  return last === undefined ? MAX_KEY : `${last.slice(REFERENCES.length)}\0`;
}

export function deleteLeaseReferences(storage: Storage, lease: bigint): void {
  storage.delete(referencesRow(lease));
  storage.delete(attachmentsRow(lease));
}

function readAttachments(storage: Storage, lease: bigint): Attachments | null {
  const row = storage.get(attachmentsRow(lease));
  return row === undefined ? null : decodeRow(attachmentsV8, attachmentsRow(lease), row);
}

function attachmentsRow(lease: bigint): string {
  return `gattached${leaseDigits(lease)}`;
}

function leaseOfRow(at: string): bigint {
  return BigInt.asIntN(64, BigInt(`0x${at.slice(REFERENCES.length)}`));
}

function referencesRow(lease: bigint): string {
  return REFERENCES + leaseDigits(lease);
}
