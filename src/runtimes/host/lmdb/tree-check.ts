/**
 * Checks the B-trees of an LMDB file with ordinary reads. LMDB has no page checksums, and follows page numbers and
 * offsets in its memory map without checking them, so a damaged page ends the process with a signal or hides rows.
 *
 * Every branch and leaf page is read once. Values are not checked here: each has a checksum that is verified on access.
 * The check writes only to correct a key that one wrong byte has put out of order, which LMDB itself cannot delete.
 */
import { fdatasyncSync, readSync, writeSync } from 'node:fs';
import {
  keyEnd,
  META_PAGES,
  NO_PAGE,
  NODE,
  NODE_FLAGS,
  OVERFLOW_REFERENCE,
  PAGE,
  PAGE_FLAGS,
  TREE,
  WORD_BYTES,
  wordAt,
} from './layout.ts';
import { findOriginalKey, verifyValue } from './writes.ts';

export class DataFileFault extends Error {}

const DEPTH_MAX = 32;

/** The committed state of the database, as one of LMDB's two meta pages describes it. */
export interface Snapshot {
  readonly pageBytes: number;
  readonly lastPage: number;
  readonly transaction: number;
  /** The MDB_db records of the free list and of the main tree, which lists the named databases. */
  readonly freeTree: Buffer;
  readonly mainTree: Buffer;
  /** The start of the meta page. */
  readonly meta: Buffer;
}

type TreeKind = 'free' | 'main' | 'named';

/** A page to visit, whose keys k must satisfy low <= k < high. Null is unbounded. */
interface Visit {
  readonly page: number;
  readonly low: Buffer | null;
  readonly high: Buffer | null;
}

/**
 * Checks all B-trees of the file.
 * @param onPage  called before each page is read. It may throw to end the check
 * @throws DataFileFault
 */
export function checkTrees(file: number, snapshot: Snapshot, correctsKeys: boolean, onPage?: () => void): void {
  new TreeCheck(file, snapshot, correctsKeys, onPage).run();
}

/**
 * Reads only the free list, which is small.
 * @throws DataFileFault
 */
export function readFreePages(file: number, snapshot: Snapshot): Iterable<PageRun> {
  return new TreeCheck(file, snapshot, false, undefined).freePages();
}

type PageRun = readonly [first: number, count: number];

class TreeCheck {
  readonly #file: number;
  readonly #snapshot: Snapshot;
  readonly #correctsKeys: boolean;
  readonly #onPage: (() => void) | undefined;
  readonly #isUsed: Uint8Array;
  readonly #page: Buffer;
  readonly #namedTrees: Buffer[] = [];
  readonly #freeLists: Buffer[] = [];

  constructor(file: number, snapshot: Snapshot, correctsKeys: boolean, onPage: (() => void) | undefined) {
    this.#onPage = onPage;
    this.#file = file;
    this.#correctsKeys = correctsKeys;
    this.#snapshot = snapshot;
    this.#isUsed = new Uint8Array(snapshot.lastPage + 1);
    this.#page = Buffer.alloc(snapshot.pageBytes);
  }

  run(): void {
    this.#checkTree(this.#snapshot.mainTree, 'main');
    for (const tree of this.#namedTrees) this.#checkTree(tree, 'named');
    for (const [first, count] of this.freePages()) {
      const used = this.#isUsed.subarray(first, first + count).indexOf(1);
      if (used !== -1) throw pageFault(first + used, 'is in use, and also listed as free');
    }
  }

  *freePages(): Iterable<PageRun> {
    this.#checkTree(this.#snapshot.freeTree, 'free');
    for (const list of this.#freeLists) yield* this.#readFreeList(list);
  }

  #checkTree(tree: Buffer, kind: TreeKind): void {
    const root = wordAt(tree, TREE.rootAt);
    const depth = tree.readUInt16LE(TREE.depthAt);
    const flags = tree.readUInt16LE(TREE.flagsAt);
    if (kind !== 'free' && flags !== 0) throw new DataFileFault(`a tree has the flags ${flags}, expected 0`);
    if (depth > DEPTH_MAX || (depth === 0) !== (root === NO_PAGE)) {
      throw new DataFileFault(`the tree at page ${root} has the impossible depth ${depth}`);
    }
    let entries = 0;
    let level: Visit[] = root === NO_PAGE ? [] : [{ page: root, low: null, high: null }];
    for (let height = depth; height > 0; height -= 1) {
      const children: Visit[] = [];
      // Visit the pages of each tree level in file order, which the operating system's read-ahead makes much faster
      // than key order.
      for (const visit of level.sort((a, b) => a.page - b.page)) {
        const nodes = this.#readNodes(visit.page, height === 1 ? 'leaf' : 'branch');
        // Check the order of the keys. Skip the first key of a branch page, which LMDB does not use, and skip the tree
        // of free pages, whose integer keys are not in byte order.
        if (kind !== 'free' && !this.#isInOrder(visit, height === 1 ? nodes : nodes.slice(1))) {
          if (kind !== 'named' || height > 1) throw pageFault(visit.page, 'has keys out of order');
          if (!this.#correctsKeys)
            throw pageFault(visit.page, 'has keys out of order. A restart repairs a single wrong byte');
          if (!this.#correctKey(visit, nodes)) throw pageFault(visit.page, 'has keys out of order');
        }
        if (height > 1) children.push(...this.#childrenOf(visit, nodes));
        else for (const node of nodes) this.#checkRow(visit.page, node, kind);
        if (height === 1) entries += nodes.length;
      }
      level = children;
    }
    const expected = wordAt(tree, TREE.entriesAt);
    if (entries !== expected)
      throw new DataFileFault(`the tree at page ${root} has ${entries} rows, expected ${expected}`);
  }

  /** Reads a page into `#page`, and returns the offsets of its nodes. */
  #readNodes(number: number, type: 'branch' | 'leaf'): number[] {
    const page = this.#page;
    this.#use(number, 1);
    this.#readPage(number, type, page);
    // Reject a page whose transaction id is later than the last commit. LMDB would treat it as dirty in its current
    // transaction, and write to the read-only memory map.
    const transaction = wordAt(page, PAGE.transactionAt);
    if (transaction < 0 || transaction > this.#snapshot.transaction)
      throw pageFault(number, 'is newer than the last commit');
    const lower = PAGE.headerBytes + page.readUInt16LE(PAGE.lowerAt);
    const upper = PAGE.headerBytes + page.readUInt16LE(PAGE.upperAt);
    if (lower === PAGE.headerBytes || lower % 2 !== 0 || lower > upper || upper > page.length) {
      throw pageFault(number, 'has an invalid header');
    }
    const nodes: number[] = [];
    let usedBytes = 0;
    for (let at = PAGE.headerBytes; at < lower; at += 2) {
      const node = PAGE.headerBytes + page.readUInt16LE(at);
      if (node < upper || node + NODE.headerBytes > page.length) throw pageFault(number, 'has a row outside of it');
      const end = keyEnd(page, node) + (type === 'leaf' ? inlineValueBytes(page, node) : 0);
      if (end > page.length) throw pageFault(number, 'has a row outside of it');
      usedBytes += end - node + ((end - node) % 2);
      nodes.push(node);
    }
    if (usedBytes > page.length - upper) throw pageFault(number, 'has rows that overlap');
    return nodes;
  }

  #isInOrder({ low, high }: Visit, nodes: readonly number[]): boolean {
    const page = this.#page;
    let previous: number | null = null;
    for (const node of nodes) {
      const isInOrder =
        previous === null ? low === null || low.compare(keyOf(page, node)) <= 0 : isKeyBelow(page, previous, node);
      if (!isInOrder) return false;
      previous = node;
    }
    return previous === null || high === null || high.compare(keyOf(page, previous)) > 0;
  }

  /**
   * Repairs one byte of a key, if its row then passes its checksum and the leaf is in order. Returns whether it
   * repaired a key.
   */
  #correctKey(visit: Visit, nodes: readonly number[]): boolean {
    for (const node of nodes) {
      const key = keyOf(this.#page, node);
      const [stored, sealed] = [key.toString('latin1'), this.#valueOf(node)];
      const original = verifyValue(stored, sealed) === null ? findOriginalKey(stored, sealed) : null;
      if (original === null) continue;
      key.write(original, 'latin1');
      if (!this.#isInOrder(visit, nodes)) return false;
      writeSync(this.#file, key, 0, key.length, visit.page * this.#snapshot.pageBytes + node + NODE.headerBytes);
      fdatasyncSync(this.#file);
      return true;
    }
    return false;
  }

  #valueOf(node: number): Buffer {
    const page = this.#page;
    const [valueAt, valueBytes] = [keyEnd(page, node), page.readUInt32LE(node)];
    if (page.readUInt16LE(node + NODE.flagsAt) !== NODE_FLAGS.overflow)
      return Buffer.from(page.subarray(valueAt, valueAt + valueBytes));
    const first = wordAt(page, valueAt);
    this.#checkRange(first, Math.ceil(valueBytes / this.#snapshot.pageBytes));
    return this.#read(first, PAGE.headerBytes, Buffer.alloc(valueBytes));
  }

  #childrenOf({ low, high }: Visit, nodes: readonly number[]): Visit[] {
    const page = Buffer.from(this.#page); // copied, because the children's key bounds point into this buffer, and the next read overwrites `#page`
    return nodes.map((node, index) => {
      const next = nodes[index + 1];
      return {
        page: page.readUIntLE(node, 6),
        low: index === 0 ? low : keyOf(page, node),
        high: next === undefined ? high : keyOf(page, next),
      };
    });
  }

  #checkRow(number: number, node: number, kind: TreeKind): void {
    const page = this.#page;
    const flags = page.readUInt16LE(node + NODE.flagsAt);
    const valueBytes = page.readUInt32LE(node);
    const valueAt = keyEnd(page, node);
    if (kind === 'free' && keyOf(page, node).length !== WORD_BYTES) throw pageFault(number, 'has an invalid key');
    if (flags === 0) {
      if (kind === 'free') this.#freeLists.push(this.#valueOf(node));
    } else if (flags === NODE_FLAGS.overflow) {
      const first = wordAt(page, valueAt);
      this.#checkOverflow(first, wordAt(page, valueAt + OVERFLOW_REFERENCE.countAt), valueBytes);
      if (kind === 'free') this.#freeLists.push(this.#valueOf(node));
    } else if (flags === NODE_FLAGS.tree && kind === 'main' && valueBytes === TREE.bytes) {
      this.#namedTrees.push(Buffer.from(page.subarray(valueAt, valueAt + valueBytes)));
    } else {
      throw pageFault(number, `has a row with the flags ${flags}`);
    }
  }

  #checkOverflow(first: number, count: number, valueBytes: number): void {
    const { pageBytes } = this.#snapshot;
    if (PAGE.headerBytes + valueBytes > count * pageBytes) throw pageFault(first, 'is too short for its value');
    this.#use(first, count);
    const header = this.#readPage(first, 'overflow', Buffer.allocUnsafe(PAGE.headerBytes));
    if (header.readUInt32LE(PAGE.countAt) !== count) throw pageFault(first, 'has an invalid header');
    this.#read(first, PAGE.headerBytes + valueBytes - 1, Buffer.allocUnsafe(1)); // reads the value's last byte, to check that the file is not truncated
  }

  /**
   * Reads one of LMDB's lists of free pages. It holds its own length, followed by page numbers. An entry of zero is
   * padding, and an entry of -n means n consecutive pages, starting at the page number in the next entry.
   */
  *#readFreeList(list: Buffer): Iterable<PageRun> {
    const words = Math.floor(list.length / WORD_BYTES);
    const length = words === 0 ? -1 : wordAt(list, 0);
    if (length < 0 || length >= words) throw new DataFileFault('the list of free pages has an invalid length');
    for (let index = 1; index <= length; index += 1) {
      let first = wordAt(list, index * WORD_BYTES);
      if (first === 0) continue;
      const count = Math.max(1, -first);
      if (first < 0) {
        index += 1;
        first = index < words ? wordAt(list, index * WORD_BYTES) : NO_PAGE;
      }
      this.#checkRange(first, count);
      yield [first, count];
    }
  }

  #use(first: number, count: number): void {
    this.#checkRange(first, count);
    for (let page = first; page < first + count; page += 1) {
      if (this.#isUsed[page] === 1) throw pageFault(page, 'is used twice');
      this.#isUsed[page] = 1;
    }
  }

  #checkRange(first: number, count: number): void {
    const { lastPage } = this.#snapshot;
    if (first < META_PAGES || first + count - 1 > lastPage) {
      throw pageFault(first, `is referred to, but the data pages are ${META_PAGES} to ${lastPage}`);
    }
  }

  #readPage(number: number, type: keyof typeof PAGE_FLAGS, into: Buffer): Buffer {
    this.#onPage?.();
    this.#read(number, 0, into);
    if (wordAt(into, PAGE.numberAt) !== number || into.readUInt16LE(PAGE.flagsAt) !== PAGE_FLAGS[type]) {
      throw pageFault(number, `is not the ${type} page that belongs there`);
    }
    return into;
  }

  #read(page: number, offset: number, into: Buffer): Buffer {
    const read = readSync(this.#file, into, 0, into.length, page * this.#snapshot.pageBytes + offset);
    if (read < into.length) throw pageFault(page, 'is missing: the file is truncated');
    return into;
  }
}

function keyOf(page: Buffer, node: number): Buffer {
  return page.subarray(node + NODE.headerBytes, keyEnd(page, node));
}

function inlineValueBytes(page: Buffer, node: number): number {
  const isOverflow = (page.readUInt16LE(node + NODE.flagsAt) & NODE_FLAGS.overflow) !== 0;
  return isOverflow ? OVERFLOW_REFERENCE.bytes : page.readUInt32LE(node);
}

/**
 * Compares two keys of a page. It runs for every row, and most keys are so short that a loop is faster than
 * `Buffer.compare`.
 */
function isKeyBelow(page: Buffer, one: number, other: number): boolean {
  const oneBytes = keyEnd(page, one) - one;
  const otherBytes = keyEnd(page, other) - other;
  for (let at = NODE.headerBytes; at < oneBytes && at < otherBytes; at += 1) {
    const difference = (page[one + at] as number) - (page[other + at] as number);
    if (difference !== 0) return difference < 0;
  }
  return oneBytes < otherBytes;
}

function pageFault(page: number, what: string): DataFileFault {
  return new DataFileFault(`page ${page} ${what}`);
}
