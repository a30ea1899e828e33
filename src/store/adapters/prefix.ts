import type { DeleteSelection } from '../client/kv/selection.ts';

/** Selects the keys that an adapter's `clear()` deletes. An adapter with the empty prefix owns its whole namespace. */
export function everyKeyUnder(prefix: string): DeleteSelection {
  return { prefix, all: true };
}
