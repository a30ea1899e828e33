/**
 * Gives each restored key a lease that the new store has.
 *
 * Leases have no history, so a key of an earlier revision may name one that has ended since. Dropping such a key could
 * remove an entry and leave its index rows, or the reverse. So it keeps its lease id, with a short TTL.
 */
import { createHash } from 'node:crypto';
import { toByteString } from '../../api/byte-string.ts';
import { deadlineOf, isReservedId } from '../../api/deadline.ts';
import type { Page } from '../../machine/portable-state.ts';
import type { OnProgress } from '../file/backup-file.ts';
import type { InitialState } from '../file/initial-state.ts';
import { convertRecords, endedLater, replacementOf, UNKNOWN_LEASE_TTL_SECONDS } from '../file/lease-conversion.ts';
import { encodeRecord, type RestoreRecord, type RestoreSource, stateOf } from '../file/restore-source.ts';

export interface FoundContents {
  readonly source: RestoreSource;
  /**
   * The data for a plain restore of a file into data directories, which keeps every lease id, the deadlines and their
   * clock.
   */
  readonly state?: InitialState | undefined;
}

/** The data to restore, in a form for each kind of target. */
export interface RestoreContents {
  /** The data as records, for a restore into a running cluster. */
  readonly source: RestoreSource;
  /** The data as storage rows, for a restore into new data directories. */
  readonly state: InitialState;
}

interface FoundLeases {
  /** The TTLs in seconds of the leases that the source has. */
  readonly granted: Map<bigint, number>;
  /** The leases to which any version of a key refers. Deadlines are omitted, because each key may have its own. */
  readonly named: ReadonlySet<bigint>;
  /** Number of leases for deadlines that passed after the restored revision. */
  readonly endedDeadlines: number;
  /** Identifies the converted contents. It is the source's id if there is nothing to convert. */
  readonly id: string;
}

/**
 * Creates each lease that a key uses but the source lacks. Also converts deadlines and reserved ids, unless `state`
 * keeps them.
 */
export async function restoreLeases(
  found: FoundContents,
): Promise<RestoreContents & { readonly unknownLeases: number }> {
  const { granted, named, endedDeadlines, id } = await scanLeases(found.source);
  const unknown = named.difference(granted);
  const added = (await findUsedLeases(found.source, unknown)).map((id) => ({
    type: 'lease' as const,
    id,
    ttlSeconds: UNKNOWN_LEASE_TTL_SECONDS,
  }));
  for (const { id, ttlSeconds } of added) granted.set(id, ttlSeconds);
  async function* records(): AsyncGenerator<RestoreRecord> {
    yield* found.source.records();
    yield* added;
  }
  const source = { id, records: () => convertRecords({ ...found.source, records }, granted) };
  const state = found.state === undefined ? stateOf(source) : withRecords(found.state, added);
  return { source, state, unknownLeases: added.length + endedDeadlines };
}

async function scanLeases({ id: sourceId, records, clock }: RestoreSource): Promise<FoundLeases> {
  const granted = new Map<bigint, number>();
  const named = new Set<bigint>();
  const ended = new Set<bigint>();
  const checksum = createHash('sha256').update(sourceId);
  let isConverted = false;
  for await (const record of records()) {
    if (record.type !== 'key' && record.type !== 'lease') continue;
    const id = record.type === 'key' ? record.kv.lease : record.id;
    isConverted ||= isReservedId(id);
    if (record.type === 'lease') granted.set(id, record.ttlSeconds);
    else if (clock && deadlineOf(id) !== null) {
      const replacement = replacementOf(id, clock)?.id ?? id;
      checksum.update(`${replacement} `);
      if (endedLater(id, clock)) ended.add(replacement);
    } else if (id !== 0n) named.add(id);
  }
  return { granted, named, endedDeadlines: ended.size, id: isConverted ? checksum.digest('hex') : sourceId };
}

/**
 * Returns the leases in `ids` that the latest version of some key uses. This second pass keeps only the keys with those
 * leases in memory.
 */
async function findUsedLeases(source: RestoreSource, ids: ReadonlySet<bigint>): Promise<bigint[]> {
  if (ids.size === 0) return [];
  const leaseOfKey = new Map<string, bigint>();
  for await (const record of source.records()) {
    if (record.type !== 'key') continue;
    const { key, lease } = record.kv;
    if (ids.has(lease)) leaseOfKey.set(toByteString(key), lease);
    else if (leaseOfKey.size > 0) leaseOfKey.delete(toByteString(key));
  }
  return [...new Set(leaseOfKey.values())];
}

function withRecords(state: InitialState, records: readonly RestoreRecord[]): InitialState {
  async function* pages(onProgress: OnProgress): AsyncGenerator<Page> {
    yield* state.pages(onProgress);
    yield records.map(encodeRecord);
  }
  return { ...state, pages };
}
