import { DamagedRowError, type View } from './storage.ts';

/** If `damage` is present, any byte of the value may be wrong. */
export type UnverifiedEntry = readonly [key: string, value: Uint8Array, damage?: DamagedRowError];

/** Like `View.entries`, but continues past damaged rows. For work that needs only their keys and sizes. */
export function* entriesWithDamage(view: View, from: string, to: string): Generator<UnverifiedEntry> {
  for (let last: string | null = null; ;) {
    const next = (): string => (last === null ? from : `${last}\0`);
    try {
      for (const entry of view.entries(next(), to)) {
        last = entry[0];
        yield entry;
      }
      return;
    } catch (error) {
      if (!(error instanceof DamagedRowError) || error.bytes === undefined) throw error;
      yield* view.entries(next(), error.row); // unflushed rows, which the failed scan had yet to merge in
      yield [error.row, error.bytes, error];
      last = error.row;
    }
  }
}
