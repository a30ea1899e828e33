/**
 * Works around a bug in LMDB's page splits (ITS#9806), whose fix lmdb 3.5.12 lacks. It affects files with pages above
 * 4 kB, which releases up to 0.6 created on systems with such pages. A file keeps its page size for good.
 *
 * To insert a row into a full page of 32 or more rows, LMDB gives each half the same number of rows. If the half that
 * moves away holds only tiny rows, the new row may still not fit, and the commit fails with MDB_PAGE_FULL. LMDB checks
 * the sizes only for a new row above a sixteenth of the page. So a placeholder of that size goes first, and the row then
 * overwrites it, which needs no split.
 *
 * Branch pages hold only keys, and get no such protection. They need none while keys are short, as the store's are.
 * LMDB writes the rows of its free list itself, so they get none either.
 */
import { PAGE_BYTES } from './environment.ts';

/** The methods of an LMDB database that a flush writes with. */
export interface RowWriter {
  doesExist(key: Uint8Array): boolean;
  putSync(key: Uint8Array, value: Uint8Array): void;
  removeSync(key: Uint8Array): void;
}

/**
 * Smallest row that can trigger the bug. A smaller row always fits with its header, because a split frees at least 16
 * rows of at least 16 bytes. Those 256 bytes are a sixteenth of 4 kB, which is why 4 kB pages are safe.
 */
const UNSAFE_BYTES_MIN = 200;

/** Returns a writer whose puts are safe at this page size. It must be used inside a transaction. */
export function withSafeSplits(database: RowWriter, pageBytes: number): RowWriter {
  if (pageBytes <= PAGE_BYTES) return database;
  const checkedBytesMin = pageBytes / 16;
  const placeholder = new Uint8Array(checkedBytesMin);
  const isUnsafe = (bytes: number): boolean => bytes >= UNSAFE_BYTES_MIN && bytes < checkedBytesMin;
  return {
    doesExist: (key) => database.doesExist(key),
    removeSync: (key) => database.removeSync(key),
    putSync(key, value) {
      // Check the key's size alone too: a large value goes to overflow pages, and the row then takes little more space
      // in its page than the key.
      if (isUnsafe(key.length + value.length) || isUnsafe(key.length)) database.putSync(key, placeholder);
      database.putSync(key, value);
    },
  };
}
