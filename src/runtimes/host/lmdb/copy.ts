/**
 * Copies an LMDB file without its free pages, as `mdb_env_copy2` does with MDB_CP_COMPACT. lmdb-js can run that only in
 * Node's thread pool, and copying the rows through its API takes five times as long.
 *
 * Each tree is walked depth first. A page is appended to the copy after the pages that it refers to, with their new
 * numbers. The copy is checked before it is used, which also finds damage in the trees of the original.
 */
import { closeSync, fsyncSync, mkdirSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import type { RootDatabase } from 'lmdb';
import type { DirectoryGuard } from '../directory/guard.ts';
import { syncDirectoryNow } from '../disk.ts';
import { metaPagesOfCopy, readSnapshot } from './check.ts';
import { dataFileOf } from './environment.ts';
import {
  HAS_KNOWN_LAYOUT,
  keyEnd,
  META_PAGES,
  NO_PAGE,
  NODE,
  NODE_FLAGS,
  OVERFLOW_REFERENCE,
  PAGE,
  setWord,
  TREE,
  wordAt,
} from './layout.ts';
import { checkTrees, DataFileFault, type Snapshot } from './tree-check.ts';

const BUFFER_BYTES = 1024 * 1024;

type BeforeWrite = (copiedBytes: number) => void;

/**
 * Writes a durable copy of the open environment at `from` into the new directory `to`.
 * @param beforeWrite  called before each part of the copy is written. It may throw to end the copy
 */
export async function copyEnvironment(
  root: RootDatabase<Buffer, string>,
  { from, to }: { readonly from: string; readonly to: string },
  guard: DirectoryGuard,
  beforeWrite: BeforeWrite = () => undefined,
): Promise<void> {
  guard.check();
  rmSync(to, { recursive: true, force: true });
  beforeWrite(0);
  mkdirSync(to, { mode: 0o700 });
  if (HAS_KNOWN_LAYOUT) copyFile(root, dataFileOf(from), dataFileOf(to), beforeWrite);
  else await root.backup(to, true);
  withFile(dataFileOf(to), 'r+', fsyncSync);
  syncDirectoryNow(to);
}

function copyFile(root: RootDatabase<Buffer, string>, from: string, to: string, beforeWrite: BeforeWrite): void {
  // Hold a read transaction, so that LMDB reuses no page during the copy. The engine's thread may write meanwhile, when
  // it creates a database.
  root.resetReadTxn();
  const reader = root.useReadTransaction();
  try {
    withFile(from, 'r', (original) =>
      withFile(to, 'wx+', (copy) => {
        new PageCopy(original, copy, beforeWrite).run();
        checkTrees(copy, readSnapshot(copy), false);
      }),
    );
  } finally {
    reader.done();
  }
}

function withFile(path: string, flags: string, use: (file: number) => void): void {
  const file = openSync(path, flags, 0o600);
  try {
    use(file);
  } finally {
    closeSync(file);
  }
}

function clearFrom(pages: Buffer, offset: number): Buffer {
  return offset < pages.length ? pages.fill(0, Math.max(0, offset)) : pages;
}

class PageCopy {
  readonly #original: number;
  readonly #copy: number;
  readonly #beforeWrite: BeforeWrite;
  readonly #snapshot: Snapshot;
  /** Write buffer for the copy's pages from `#firstBuffered` up to `#nextPage`. */
  readonly #buffer = Buffer.alloc(BUFFER_BYTES);
  /** Pool of unused single-page buffers, which saves an allocation per page. */
  readonly #sparePages: Buffer[] = [];
  #firstBuffered = META_PAGES;
  #nextPage = META_PAGES;

  constructor(original: number, copy: number, beforeWrite: BeforeWrite) {
    this.#original = original;
    this.#copy = copy;
    this.#beforeWrite = beforeWrite;
    this.#snapshot = readSnapshot(original);
  }

  run(): void {
    const mainTree = Buffer.from(this.#snapshot.mainTree);
    try {
      this.#copyTree(mainTree);
    } catch (error) {
      throw error instanceof RangeError ? new DataFileFault(`a page has an invalid offset: ${error.message}`) : error;
    }
    this.#writeBuffer();
    this.#write(metaPagesOfCopy(this.#snapshot, mainTree, this.#nextPage - 1), 0);
  }

  /** Copies the tree that a MDB_db record describes, and updates the record. */
  #copyTree(tree: Buffer): void {
    const root = wordAt(tree, TREE.rootAt);
    if (root !== NO_PAGE) setWord(tree, TREE.rootAt, this.#copyPage(root, tree.readUInt16LE(TREE.depthAt)));
  }

  /** Copies a branch or leaf page with everything below it, and returns its new number. */
  #copyPage(number: number, height: number): number {
    const page = this.#readFirstPage(number);
    const lower = PAGE.headerBytes + page.readUInt16LE(PAGE.lowerAt);
    for (let at = PAGE.headerBytes; at < lower; at += 2) {
      const node = PAGE.headerBytes + page.readUInt16LE(at);
      if (height <= 1) this.#copyValue(page, node);
      else page.writeUIntLE(this.#copyPage(page.readUIntLE(node, 6), height - 1), node, 6);
    }
    // Zero the page's free space, which may hold deleted rows.
    page.fill(0, lower, PAGE.headerBytes + page.readUInt16LE(PAGE.upperAt));
    return this.#appendFirstPage(page);
  }

  /** Copies the data that a row stores outside its leaf page: a named database, or a large value in overflow pages. */
  #copyValue(leaf: Buffer, node: number): void {
    const flags = leaf.readUInt16LE(node + NODE.flagsAt);
    const valueAt = keyEnd(leaf, node);
    if (flags === NODE_FLAGS.tree) this.#copyTree(leaf.subarray(valueAt, valueAt + TREE.bytes));
    if (flags !== NODE_FLAGS.overflow) return;
    const [first, count] = [wordAt(leaf, valueAt), wordAt(leaf, valueAt + OVERFLOW_REFERENCE.countAt)];
    // LMDB does not clear a page that it reuses within a transaction, so deleted rows may follow the value.
    const end = PAGE.headerBytes + leaf.readUInt32LE(node);
    const { pageBytes } = this.#snapshot;
    setWord(leaf, valueAt, this.#appendFirstPage(clearFrom(this.#readFirstPage(first), end)));
    // Copy the remaining overflow pages, which have no header.
    for (let copied = 1; copied < count;) {
      const space = this.#allocate(count - copied);
      clearFrom(this.#read(first + copied, space), end - copied * pageBytes);
      copied += space.length / pageBytes;
    }
  }

  #readFirstPage(number: number): Buffer {
    const page = this.#read(number, this.#sparePages.pop() ?? Buffer.allocUnsafe(this.#snapshot.pageBytes));
    if (wordAt(page, PAGE.numberAt) !== number) throw new DataFileFault(`page ${number} has another page's number`);
    return page;
  }

  #appendFirstPage(page: Buffer): number {
    const number = this.#nextPage;
    setWord(page, PAGE.numberAt, number);
    page.copy(this.#allocate(1));
    this.#sparePages.push(page);
    return number;
  }

  /** Allocates buffer space for the copy's next pages: at least one page, and at most `count`. */
  #allocate(count: number): Buffer {
    const { pageBytes, lastPage } = this.#snapshot;
    if (this.#nextPage > lastPage) throw new DataFileFault('the trees use some pages twice');
    if ((this.#nextPage - this.#firstBuffered) * pageBytes === BUFFER_BYTES) this.#writeBuffer();
    const at = (this.#nextPage - this.#firstBuffered) * pageBytes;
    const space = this.#buffer.subarray(at, at + count * pageBytes);
    this.#nextPage += space.length / pageBytes;
    return space;
  }

  #writeBuffer(): void {
    this.#beforeWrite(this.#firstBuffered * this.#snapshot.pageBytes);
    const bytes = (this.#nextPage - this.#firstBuffered) * this.#snapshot.pageBytes;
    this.#write(this.#buffer.subarray(0, bytes), this.#firstBuffered);
    this.#firstBuffered = this.#nextPage;
  }

  #read(page: number, into: Buffer): Buffer {
    const read = readSync(this.#original, into, 0, into.length, page * this.#snapshot.pageBytes);
    if (read < into.length) throw new DataFileFault(`page ${page} is missing: the file is truncated`);
    return into;
  }

  #write(bytes: Buffer, page: number): void {
    for (let from = 0; from < bytes.length;)
      from += writeSync(this.#copy, bytes, from, bytes.length - from, page * this.#snapshot.pageBytes + from);
  }
}
