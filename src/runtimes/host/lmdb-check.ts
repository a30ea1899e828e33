import { closeSync, fstatSync, ftruncateSync, openSync, readSync } from 'node:fs';
import { isMissing } from './disk.ts';

// These are places in LMDB's two meta pages (mdb.c: MDB_meta, in the version that lmdb-js brings, whose page header
// takes 24 bytes).
const META_MAGIC = 0xbeefc0de;
const MAGIC_AT = 24;
const PAGE_BYTES_AT = 48;
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const META_BYTES = 160;
const PAGE_BYTES_MAX = 65_536;
/** A transaction may allocate pages at the end and free them before it commits: those are counted, but never written. */
const UNWRITTEN_PAGES_MAX = 64;

/**
 * Says why a file can't be an LMDB database; null if it can, or is not there yet. LMDB maps the file into memory and
 * trusts it: on one that is cut short or overwritten it would not fail but end the process with a signal.
 */
export function faultOfDataFile(path: string): string | null {
  let file: number;
  try {
    file = openSync(path, 'r+');
  } catch (error) {
    if (isMissing(error)) return null;
    throw error;
  }
  try {
    const { size } = fstatSync(file);
    const start = Buffer.alloc(Math.min(size, PAGE_BYTES_MAX + META_BYTES));
    readSync(file, start, 0, start.length, 0);
    if (size === 0) return null; // created, and then a crash: nothing was ever in it
    const fault = faultOf(start, size);
    // A page that is missing ends the process with a signal when it is read; one of zeros is an error that LMDB reports.
    if (fault === null && contentBytes(start) > size) ftruncateSync(file, contentBytes(start));
    return fault;
  } finally {
    closeSync(file);
  }
}

function faultOf(start: Buffer, fileBytes: number): string | null {
  if (start.length < META_BYTES) return `the file has only ${fileBytes} bytes`;
  const pageBytes = start.readUInt32LE(PAGE_BYTES_AT);
  const metas = [0, pageBytes];
  for (const at of metas) {
    if (at + META_BYTES > start.length) return `the file has only ${fileBytes} bytes`;
    const magic = start.readUInt32LE(at + MAGIC_AT);
    if (magic !== META_MAGIC)
      return `at byte ${at + MAGIC_AT} is ${magic.toString(16)}, expected ${META_MAGIC.toString(16)}`;
  }
  const expectedBytes = contentBytes(start) - UNWRITTEN_PAGES_MAX * pageBytes;
  if (expectedBytes > fileBytes) return `the file has ${fileBytes} bytes, its content takes at least ${expectedBytes}`;
  return null;
}

/** Returns the length of all pages that the latest transaction counts. */
function contentBytes(start: Buffer): number {
  const pageBytes = start.readUInt32LE(PAGE_BYTES_AT);
  const [first, second] = [0, pageBytes].map((at) => start.readBigUInt64LE(at + TRANSACTION_AT));
  const latest = (first ?? 0n) > (second ?? 0n) ? 0 : pageBytes;
  return (Number(start.readBigUInt64LE(latest + LAST_PAGE_AT)) + 1) * pageBytes;
}
