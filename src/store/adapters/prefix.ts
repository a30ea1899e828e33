import { NO_BOUND } from '../client/kv/bytes.ts';

/** Selects the keys that an adapter's `clear()` deletes. An adapter with the empty prefix owns its whole namespace. */
export function everyKeyUnder(prefix: string): { readonly prefix: string } | { readonly from: Uint8Array } {
  return prefix === '' ? { from: NO_BOUND } : { prefix };
}
