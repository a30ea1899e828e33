import { accessSync, closeSync, constants, fstatSync, ftruncateSync, openSync, readSync, statSync } from 'node:fs';
import { isError } from '../../../kernel/realms.ts';
import { isMissing } from '../disk.ts';
import { HAS_KNOWN_LAYOUT, META_PAGES, NO_PAGE, PAGE, setWord, TREE, wordAt } from './layout.ts';
import { checkTrees, DataFileFault, readFreePages, type Snapshot } from './tree-check.ts';

// Offsets in LMDB's two meta pages (MDB_meta in mdb.c, as bundled with lmdb-js, where a page header has 24 bytes).
const PAGE_FLAGS_AT = 18;
const MAGIC_AT = 24;
const VERSION_AT = 28;
const MAP_BYTES_AT = 40;
const FREE_TREE_AT = 48;
const PAGE_BYTES_AT = 48;
const FREE_TREE_FLAGS_AT = 52;
const MAIN_TREE_AT = 96;
const LAST_PAGE_AT = 144;
const TRANSACTION_AT = 152;
const META_BYTES = 160;

const META_PAGE_FLAG = 0x08;
const META_MAGIC = 0xbeefc0de;
const DATA_VERSION = 2;
/** The expected flags of LMDB's tree of free pages: MDB_INTEGERKEY. */
const FREE_TREE_FLAGS = 0x08;
/**
 * The bits to compare with `FREE_TREE_FLAGS`. LMDB keeps the environment's flags in the same field. They are masked
 * out, except for MDB_ENCRYPT, which changes how the file is read.
 */
const FREE_TREE_FLAGS_MASK = 0x207f;
const PAGE_SIZES: readonly number[] = [4096, 8192, 16_384, 32_768, 65_536];
const PAGE_BYTES_MAX = 65_536;
const MAP_BYTES_MAX = 2 ** 44;
/**
 * Number of pages by which a file may be shorter than its meta page says, without further checks. A transaction can
 * allocate pages at the end of the file and free them before it commits, and LMDB counts those pages but never writes
 * them. If more are missing, they must all be in the free list.
 */
const FEW_UNWRITTEN_PAGES = 64;
/**
 * Maximum number of missing pages, far more than a transaction changes. It bounds the check's memory if the meta page
 * is damaged.
 */
const UNWRITTEN_PAGES_MAX = 2 ** 24;

/**
 * LMDB errors that indicate corruption. MDB_PANIC follows a failed write, and MDB_PAGE_FULL an LMDB bug
 * (large-pages.ts), so both are excluded.
 */
const DAMAGE_REPORT = /MDB_(CORRUPTED|PAGE_NOTFOUND|INVALID|CURSOR_FULL|PROBLEM|BAD_TXN)/;

export const DAMAGE_REMEDY: string =
  "To recover from damaged files, restore a single-member store from a backup ('coterie restore FILE'); in a cluster, " +
  "replace this member ('coterie serve --join HOST:PORT --replace NAME')";

/** Returns whether an error of LMDB or of our checks means that a file is damaged. */
export function isDamage(error: unknown): error is Error {
  return error instanceof DataFileFault || (isError(error) && DAMAGE_REPORT.test(error.message));
}

/**
 * If `error` is one of LMDB's corruption errors, returns an error that names the file and gives a remedy. Returns any
 * other error unchanged. This covers damage that occurs after the check at start-up.
 */
export function explainDamage(error: unknown, file: string): unknown {
  if (!isDamage(error)) return error;
  return new Error(`"${file}" is damaged: ${error.message}. ${DAMAGE_REMEDY}`, { cause: error });
}

/**
 * - `header`: checks only the meta pages and the size
 * - `repair`: also checks the trees, and corrects keys. LMDB must not have the file open
 */
export type CheckMode = 'header' | 'repair';

/**
 * Checks an LMDB file before it is opened. Returns a description of the damage, or null if the file is valid or
 * missing. LMDB memory-maps the file and trusts it, so a truncated or overwritten file would kill the process with a
 * signal.
 * @param onPage  see `checkTrees`
 */
export function findDataFileFault(path: string, mode: CheckMode, onPage?: () => void): string | null {
  if (!HAS_KNOWN_LAYOUT) return null;
  let file: number;
  try {
    file = openSync(path, 'r+');
  } catch (error) {
    if (isMissing(error)) return null;
    throw error;
  }
  try {
    checkDataFile(file, mode, onPage);
    return null;
  } catch (error) {
    if (error instanceof DataFileFault) return error.message;
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Returns whether the file's meta pages are valid, so that LMDB can open it. Reads no tree, and is safe on a file in
 * use.
 */
export function hasValidHeader(path: string): boolean {
  const file = openSync(path, 'r');
  try {
    const { size } = fstatSync(file);
    if (HAS_KNOWN_LAYOUT) readMetaPages(file, size);
    return size > 0;
  } catch (error) {
    if (error instanceof DataFileFault) return false;
    throw error;
  } finally {
    closeSync(file);
  }
}

/**
 * Checks that LMDB's lock file is usable, because lmdb-js crashes if it cannot open it. The check does not open the
 * file, because closing it again would release the POSIX locks that this process has on it.
 */
export function checkLockFile(path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found !== undefined && !found.isFile())
    throw new Error(
      `the LMDB lock file "${path}" must be a regular file: delete it and start again. It holds no data and is recreated`,
    );
  if (found !== undefined) accessSync(path, constants.R_OK | constants.W_OK);
}

function checkDataFile(file: number, mode: CheckMode, onPage: (() => void) | undefined): void {
  const { size } = fstatSync(file);
  if (size === 0) return; // a crash right after creation: the file never held data
  const latest = readSnapshot(file);
  const contentBytes = (latest.lastPage + 1) * latest.pageBytes;
  const bytesMin = contentBytes - FEW_UNWRITTEN_PAGES * latest.pageBytes;
  if (bytesMin > size && !lacksOnlyFreePages(file, latest, size))
    throw new DataFileFault(`the file has ${size} bytes, but its pages need at least ${bytesMin}`);
  if (mode === 'repair') checkTrees(file, latest, true, onPage);
  // Extend the file, because accessing a mapped page beyond its end raises SIGBUS.
  if (contentBytes > size) ftruncateSync(file, contentBytes);
}

function lacksOnlyFreePages(file: number, snapshot: Snapshot, size: number): boolean {
  const firstMissing = Math.floor(size / snapshot.pageBytes);
  if (snapshot.lastPage - firstMissing >= UNWRITTEN_PAGES_MAX) return false;
  try {
    const isFree = new Uint8Array(snapshot.lastPage + 1 - firstMissing);
    for (const [first, count] of readFreePages(file, snapshot))
      isFree.fill(1, Math.max(0, first - firstMissing), Math.max(0, first + count - firstMissing));
    return !isFree.includes(0);
  } catch (error) {
    if (error instanceof DataFileFault) return false; // the free list may be among the missing pages
    throw error;
  }
}

/**
 * Returns the last commit of a file.
 * @throws DataFileFault
 */
export function readSnapshot(file: number): Snapshot {
  const [first, second] = readMetaPages(file, fstatSync(file).size);
  const latest = first.transaction >= second.transaction ? first : second;
  // LMDB expects even transaction ids in the first meta page, and odd ones in the second.
  if (latest.transaction % 2 !== (latest === first ? 0 : 1)) {
    throw new DataFileFault(`transaction ${latest.transaction} is in the wrong meta page`);
  }
  return latest;
}

/** Returns the two meta pages of a compacted copy, which has no free pages. They differ only in their transaction ids. */
export function metaPagesOfCopy(original: Snapshot, mainTree: Buffer, lastPage: number): Buffer {
  const { pageBytes, transaction } = original;
  const pages = Buffer.alloc(META_PAGES * pageBytes);
  for (let number = 0; number < META_PAGES; number += 1) {
    const meta = pages.subarray(number * pageBytes);
    original.meta.copy(meta, 0, 0, FREE_TREE_AT + TREE.depthAt); // up to the page size and the flags
    setWord(meta, PAGE.numberAt, number);
    setWord(meta, FREE_TREE_AT + TREE.rootAt, NO_PAGE);
    mainTree.copy(meta, MAIN_TREE_AT);
    setWord(meta, LAST_PAGE_AT, lastPage);
    setWord(meta, TRANSACTION_AT, transaction - (transaction % 2) + number);
  }
  return pages;
}

function readMetaPages(file: number, size: number): readonly [Snapshot, Snapshot] {
  const start = Buffer.alloc(Math.min(size, PAGE_BYTES_MAX + META_BYTES));
  readSync(file, start, 0, start.length, 0);
  const first = readMeta(start, 0, size);
  const second = readMeta(start, first.pageBytes, size);
  if (second.pageBytes !== first.pageBytes) throw new DataFileFault('the two meta pages differ in their page size');
  return [first, second];
}

function readMeta(start: Buffer, at: number, fileBytes: number): Snapshot {
  if (at + META_BYTES > start.length) throw new DataFileFault(`the file has only ${fileBytes} bytes`);
  const meta = start.subarray(at, at + META_BYTES);
  const expect = (offset: number, found: number, expected: number): void => {
    if (found === expected) return;
    throw new DataFileFault(`at byte ${at + offset} is ${found.toString(16)}, expected ${expected.toString(16)}`);
  };
  const wordWithin = (offset: number, min: number, max: number): number => {
    const found = wordAt(meta, offset);
    if (found >= min && found <= max) return found;
    throw new DataFileFault(`at byte ${at + offset} is ${found}, expected ${min} to ${max}`);
  };
  expect(MAGIC_AT, meta.readUInt32LE(MAGIC_AT), META_MAGIC);
  expect(VERSION_AT, meta.readUInt16LE(VERSION_AT), DATA_VERSION);
  expect(PAGE_FLAGS_AT, meta.readUInt16LE(PAGE_FLAGS_AT), META_PAGE_FLAG);
  expect(FREE_TREE_FLAGS_AT, meta.readUInt16LE(FREE_TREE_FLAGS_AT) & FREE_TREE_FLAGS_MASK, FREE_TREE_FLAGS);
  wordWithin(MAP_BYTES_AT, 0, MAP_BYTES_MAX);
  const pageBytes = meta.readUInt32LE(PAGE_BYTES_AT);
  if (!PAGE_SIZES.includes(pageBytes)) throw new DataFileFault(`the page size is ${pageBytes}, which LMDB never uses`);
  return {
    pageBytes,
    lastPage: wordWithin(LAST_PAGE_AT, 1, MAP_BYTES_MAX / pageBytes),
    transaction: wordWithin(TRANSACTION_AT, 0, Number.MAX_SAFE_INTEGER),
    freeTree: meta.subarray(FREE_TREE_AT, MAIN_TREE_AT),
    mainTree: meta.subarray(MAIN_TREE_AT, LAST_PAGE_AT),
    meta,
  };
}
