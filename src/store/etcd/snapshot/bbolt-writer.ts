/**
 * Writes a bbolt database as a stream, with no temporary file. `bbolt.ts` explains the format.
 *
 * Each bucket's B+ tree is built bottom-up from sorted entries, so a node is written after its children, and the root
 * bucket last. The meta pages come first, but name the root and the number of pages. So the entries are read twice:
 *   1. Lay out the nodes, to find those two numbers.
 *   2. Write the meta pages and an empty freelist. Lay out the nodes again, and write each when it is full.
 *
 * The writer holds one batch of entries, and one node per tree level.
 */
import { setImmediate } from 'node:timers/promises';
import {
  BRANCH_PAGE,
  BUCKET_ELEMENT,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  FREELIST_PAGE,
  LEAF_PAGE,
  MAGIC,
  META,
  META_PAGE,
  metaChecksum,
  PAGE_HEADER_BYTES,
  VERSION,
} from './bbolt-layout.ts';

export type BucketEntry = readonly [key: Uint8Array, value: Uint8Array];

/** The next entries of a bucket. A bucket's keys ascend from batch to batch. */
export interface BucketBatch {
  readonly bucket: string;
  readonly entries: readonly BucketEntry[];
}

interface TreeNode {
  readonly page: number;
  readonly pages: number;
  /** A `buckets` node is a leaf whose values are bucket headers. */
  readonly type: 'branch' | 'leaf' | 'buckets';
  /** In a branch, a value is the number of a child's page, as it is stored. */
  readonly entries: readonly BucketEntry[];
}

const PAGE_BYTES = 4096;
const FREELIST_AT = 2;
const FIRST_NODE_AT = 3;
/** bbolt panics when it rebalances a node whose parent has only one child. */
const NODE_ENTRIES_MIN = 2;

/** @param read  returns the same entries on each call */
export async function* writeBbolt(read: () => AsyncIterable<BucketBatch>): AsyncGenerator<Uint8Array> {
  let root: TreeNode | undefined;
  for await (const nodes of layOut(read())) root = nodes.at(-1);
  if (root === undefined) throw new Error('a bbolt database must have a root bucket');
  yield Buffer.concat([metaPage(0, root), metaPage(1, root), newPages(FREELIST_AT, 1, FREELIST_PAGE, 0)]);
  let last: TreeNode | undefined;
  for await (const nodes of layOut(read())) {
    last = nodes.at(-1);
    if (last !== undefined) yield Buffer.concat(nodes.map(encodeNode));
  }
  if (last?.page !== root.page) throw new Error('the data changed while its snapshot was written: take another one');
}

/** Yields the nodes that each batch completes, in the order of their pages. The last node is the root bucket. */
async function* layOut(batches: AsyncIterable<BucketBatch>): AsyncGenerator<readonly TreeNode[]> {
  const file = new NodeList();
  const trees = new Map<string, Tree>();
  for await (const { bucket, entries } of batches) {
    const tree = trees.get(bucket) ?? new Tree(file);
    trees.set(bucket, tree);
    for (const entry of entries) tree.add(entry);
    yield file.take();
    await setImmediate();
  }
  const headers = [...trees].map(([name, tree]): BucketEntry => {
    return [Buffer.from(name), Buffer.concat([tree.finish()], BUCKET_HEADER_BYTES)];
  });
  file.append('buckets', headers.sort(compareEntries));
  yield file.take();
}

export function compareEntries([a]: BucketEntry, [b]: BucketEntry): number {
  return Buffer.compare(a, b);
}

/** Assigns pages to nodes, and holds the nodes until they are written. */
class NodeList {
  #nextPage = FIRST_NODE_AT;
  #nodes: TreeNode[] = [];

  /** Returns the node's entry in its parent. */
  append(type: TreeNode['type'], entries: readonly BucketEntry[]): BucketEntry {
    const pages = pagesFor(entries.reduce((bytes, entry) => bytes + entryBytes(type, entry), 0));
    const pointer = Buffer.alloc(8);
    pointer.writeBigUInt64LE(BigInt(this.#nextPage));
    this.#nodes.push({ page: this.#nextPage, pages, type, entries });
    this.#nextPage += pages;
    return [new Uint8Array(entries[0]?.[0] ?? []), pointer];
  }

  take(): readonly TreeNode[] {
    return this.#nodes.splice(0);
  }
}

/** One level of a B+ tree under construction, and through `#parent` the levels above it. */
class Tree {
  readonly #file: NodeList;
  readonly #type: 'branch' | 'leaf';
  #parent: Tree | null = null;
  #entries: BucketEntry[] = [];
  #bytes = 0;

  constructor(file: NodeList, type: 'branch' | 'leaf' = 'leaf') {
    this.#file = file;
    this.#type = type;
  }

  add(entry: BucketEntry): void {
    const last = this.#entries.at(-1);
    if (last !== undefined && compareEntries(last, entry) >= 0)
      throw new Error(`the keys of a bucket must ascend: got 0x${Buffer.from(entry[0]).toString('hex')} too late`);
    const bytes = entryBytes(this.#type, entry);
    // A full branch passes its last child on to the next branch, which then has at least two children.
    const count = this.#entries.length - (this.#type === 'branch' ? 1 : 0);
    if (count >= NODE_ENTRIES_MIN && pagesFor(this.#bytes + bytes) > pagesFor(this.#bytes)) {
      this.#parent ??= new Tree(this.#file, 'branch');
      this.#parent.add(this.#file.append(this.#type, this.#entries.splice(0, count)));
      this.#bytes = this.#entries.reduce((sum, kept) => sum + entryBytes(this.#type, kept), 0);
    }
    this.#entries.push(entry);
    this.#bytes += bytes;
  }

  /** Appends the remaining nodes, and returns the number of the root's page, as it is stored. */
  finish(): Uint8Array {
    const last = this.#file.append(this.#type, this.#entries);
    if (this.#parent === null) return last[1];
    this.#parent.add(last);
    return this.#parent.finish();
  }
}

function entryBytes(type: TreeNode['type'], [key, value]: BucketEntry): number {
  return ELEMENT_BYTES + key.length + (type === 'branch' ? 0 : value.length);
}

function pagesFor(entriesBytes: number): number {
  return Math.ceil((PAGE_HEADER_BYTES + entriesBytes) / PAGE_BYTES);
}

function newPages(page: number, pages: number, flags: number, count: number): Buffer {
  const bytes = Buffer.alloc(pages * PAGE_BYTES);
  bytes.writeBigUInt64LE(BigInt(page));
  bytes.writeUInt16LE(flags, 8);
  bytes.writeUInt16LE(count, 10);
  bytes.writeUInt32LE(pages - 1, 12);
  return bytes;
}

function encodeNode({ page, pages, type, entries }: TreeNode): Buffer {
  const bytes = newPages(page, pages, type === 'branch' ? BRANCH_PAGE : LEAF_PAGE, entries.length);
  let at = PAGE_HEADER_BYTES;
  let keyAt = at + entries.length * ELEMENT_BYTES;
  for (const [key, value] of entries) {
    bytes.set(key, keyAt);
    if (type === 'branch') {
      bytes.writeUInt32LE(keyAt - at, at);
      bytes.writeUInt32LE(key.length, at + 4);
      bytes.set(value, at + 8);
    } else {
      bytes.writeUInt32LE(type === 'buckets' ? BUCKET_ELEMENT : 0, at);
      bytes.writeUInt32LE(keyAt - at, at + 4);
      bytes.writeUInt32LE(key.length, at + 8);
      bytes.writeUInt32LE(value.length, at + 12);
      bytes.set(value, keyAt + key.length);
      keyAt += value.length;
    }
    keyAt += key.length;
    at += ELEMENT_BYTES;
  }
  return bytes;
}

/** As in a new bbolt database, the transaction id of each meta page is its page number. */
function metaPage(page: number, root: TreeNode): Buffer {
  const bytes = newPages(page, 1, META_PAGE, 0);
  bytes.writeUInt32LE(MAGIC, META.magic);
  bytes.writeUInt32LE(VERSION, META.version);
  bytes.writeUInt32LE(PAGE_BYTES, META.pageBytes);
  bytes.writeBigUInt64LE(BigInt(root.page), META.root);
  bytes.writeBigUInt64LE(BigInt(FREELIST_AT), META.freelist);
  bytes.writeBigUInt64LE(BigInt(root.page + root.pages), META.pageCount);
  bytes.writeBigUInt64LE(BigInt(page), META.transaction);
  bytes.writeBigUInt64LE(metaChecksum(bytes), META.checksum);
  return bytes;
}
