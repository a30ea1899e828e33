/**
 * Keeps the keys whose lease a backup does not have. Leases have no history, so a key of an earlier revision may name
 * one that has ended since. Dropping such a key could remove an entry and leave its index rows, or the reverse.
 */
import { toByteString } from '../../api/byte-string.ts';
import type { Page } from '../../machine/portable-state.ts';
import type { OnProgress } from '../file/backup-file.ts';
import type { InitialState } from '../file/initial-state.ts';
import { encodeRecord, type RestoreRecord, type RestoreSource } from '../file/restore-source.ts';

export const UNKNOWN_LEASE_TTL_SECONDS = 60;

/** The same data in two forms. */
export interface RestoreContents {
  /** For a running cluster. */
  readonly source: RestoreSource;
  /** For new data directories. */
  readonly state: InitialState;
}

/** Adds a lease for each unknown one that a key uses. */
export async function addUnknownLeases({
  source,
  state,
}: RestoreContents): Promise<RestoreContents & { readonly unknownLeases: number }> {
  const leases = (await findUnknownLeases(source)).map(
    (id): RestoreRecord => ({ type: 'lease', id, ttlSeconds: UNKNOWN_LEASE_TTL_SECONDS }),
  );
  if (leases.length === 0) return { source, state, unknownLeases: 0 };
  async function* records(): AsyncGenerator<RestoreRecord> {
    yield* source.records();
    yield* leases;
  }
  async function* pages(onProgress: OnProgress): AsyncGenerator<Page> {
    yield* state.pages(onProgress);
    yield leases.map(encodeRecord);
  }
  return { source: { ...source, records }, state: { ...state, pages }, unknownLeases: leases.length };
}

async function findUnknownLeases(source: RestoreSource): Promise<bigint[]> {
  const known = new Set([0n]);
  const named = new Set<bigint>();
  for await (const record of source.records()) {
    if (record.type === 'lease') known.add(record.id);
    if (record.type === 'key') named.add(record.kv.lease);
  }
  if (named.values().every((id) => known.has(id))) return [];
  // Only a key's latest version counts. A second pass needs no memory for the keys of known leases.
  const leaseOfKey = new Map<string, bigint>();
  for await (const record of source.records()) {
    if (record.type !== 'key') continue;
    const { key, lease } = record.kv;
    if (!known.has(lease)) leaseOfKey.set(toByteString(key), lease);
    else if (leaseOfKey.size > 0) leaseOfKey.delete(toByteString(key));
  }
  return [...new Set(leaseOfKey.values())];
}
