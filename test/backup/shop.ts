/** Code shared by the example shop's processes and their test. */

import type { OpenOptions, Store } from '../../src/exports/coterie.ts';
import { leaseOrDeadline } from '../support/leases.ts';

export const PRODUCTS = 10;

export type ServiceSettings = { readonly hasRole?: boolean } & (
  | { readonly directory: string; readonly options: OpenOptions }
  | { readonly endpoints: readonly string[] }
);

/**
 * Returns a description of every key, at `revision` or the latest, with all the fields that a restore must preserve.
 */
export async function readKeys(store: Store, revision?: number): Promise<string[]> {
  const keys: string[] = [];
  for await (const kv of store.range({ from: Uint8Array.of(0) }, { revision })) {
    const [key, value] = [kv.key, kv.value].map((bytes) => Buffer.from(bytes).toString('latin1'));
    keys.push([key, value, kv.createRevision, kv.modRevision, kv.version, leaseOrDeadline(kv.lease)].join(' '));
  }
  return keys;
}
