/** What the shop's processes and their test share. */

import type { OpenOptions, Store } from '../../src/exports/coterie.ts';
import { leaseOrDeadline } from '../support/leases.ts';

export const PRODUCTS = 10;

export type ServiceSettings = { readonly hasRole?: boolean } & (
  | { readonly directory: string; readonly options: OpenOptions }
  | { readonly endpoints: readonly string[] }
);

/** Describes every key, at a revision or at the latest, with all that a restore must keep. */
export async function readKeys(store: Store, revision?: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const kv of store.range({ from: Uint8Array.of(0) }, { revision })) {
    const [key, value] = [kv.key, kv.value].map((bytes) => Buffer.from(bytes).toString('latin1'));
    keys.push([key, value, kv.createRevision, kv.modRevision, kv.version, leaseOrDeadline(kv.lease)].join(' '));
  }
  return keys;
}
