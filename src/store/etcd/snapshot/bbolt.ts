/**
 * Reads a bbolt database, the storage engine of etcd (https://github.com/etcd-io/bbolt, `internal/common`).
 *
 * The file is an array of pages. Pages 0 and 1 are meta pages: the valid one with the higher transaction id names the
 * root bucket. A bucket is a B+ tree whose nodes each take one page plus any overflow pages. The root bucket's values
 * are the headers of the other buckets. A small bucket is inline: its only leaf follows its header.
 *
 * The reader holds one node per tree level in memory. It trusts no offset, so a damaged file gives a `BboltError`.
 * It reads the little-endian layout, which every platform of etcd but s390x writes.
 */
import type { FileHandle } from 'node:fs/promises';
import { bytesAt } from '../../../runtimes/host/read-at.ts';
import {
  BRANCH_PAGE,
  BUCKET_ELEMENT,
  BUCKET_HEADER_BYTES,
  ELEMENT_BYTES,
  LEAF_PAGE,
  MAGIC,
  META,
  metaChecksum,
  PAGE_HEADER_BYTES,
  VERSION,
} from './bbolt-layout.ts';

export class BboltError extends Error {
  override readonly name = 'BboltError';
}

export interface BboltEntry {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly isBucket: boolean;
}

interface Meta {
  readonly pageBytes: number;
  readonly rootPage: number;
  /** Number of pages in use. The file may be longer. */
  readonly pageCount: number;
  readonly transaction: bigint;
}

/** Progress of one pass over a bucket. */
interface Walk {
  lastKey: Buffer | null;
  /** Remaining page budget. A valid tree visits no page twice, so exhausting the budget means a cycle. */
  pagesLeft: number;
}

/** The page sizes that bbolt tries when it looks for the second meta page: 1 KiB to 16 MiB. */
const PAGE_SIZES = Array.from({ length: 15 }, (_, power) => 1024 << power);
const NODE_BYTES_MAX = 2 ** 31 - 1;
const DEPTH_MAX = 64;

/** Returns whether the file has bbolt's magic number where a meta page can be. */
export async function isBbolt(handle: FileHandle): Promise<boolean> {
  for (const at of [0, ...PAGE_SIZES]) {
    const page = await bytesAt(handle, at, META.version);
    if (page.length === META.version && page.readUInt32LE(META.magic) === MAGIC) return true;
  }
  return false;
}

export class Bbolt {
  readonly #handle: FileHandle;
  readonly #meta: Meta;
  /** Bucket headers, by name. */
  readonly #buckets = new Map<string, Buffer>();

  private constructor(handle: FileHandle, meta: Meta) {
    this.#handle = handle;
    this.#meta = meta;
  }

  /** @param bytes  length of the database within the file */
  static async open(handle: FileHandle, bytes: number): Promise<Bbolt> {
    const meta = await newestMeta(handle);
    const needed = meta.pageCount * meta.pageBytes;
    if (bytes < needed) throw new BboltError(`its database needs ${needed} bytes, but has ${bytes}`);
    const database = new Bbolt(handle, meta);
    for await (const leaf of database.#tree(await database.#node(meta.rootPage))) {
      for (const { key, value, isBucket } of leaf) if (isBucket) database.#buckets.set(key.toString('latin1'), value);
    }
    return database;
  }

  /** Length of the pages in use. */
  get bytes(): number {
    return this.#meta.pageCount * this.#meta.pageBytes;
  }

  /** The names of the buckets, in key order. */
  get buckets(): readonly string[] {
    return [...this.#buckets.keys()];
  }

  has(bucket: string): boolean {
    return this.#buckets.has(bucket);
  }

  /** Yields a bucket's entries in key order, one leaf at a time. A missing bucket is empty. */
  async *leaves(bucket: string): AsyncGenerator<readonly BboltEntry[]> {
    const header = this.#buckets.get(bucket);
    if (header === undefined) return;
    const rootPage = Number(slice(header, 0, BUCKET_HEADER_BYTES).readBigUInt64LE());
    yield* this.#tree(rootPage === 0 ? header.subarray(BUCKET_HEADER_BYTES) : await this.#node(rootPage));
  }

  #tree(root: Buffer): AsyncGenerator<readonly BboltEntry[]> {
    return this.#subtree(root, 0, { lastKey: null, pagesLeft: this.#meta.pageCount });
  }

  async *#subtree(node: Buffer, depth: number, walk: Walk): AsyncGenerator<readonly BboltEntry[]> {
    walk.pagesLeft -= 1;
    if (depth > DEPTH_MAX || walk.pagesLeft < 0) throw new BboltError('its pages form a cycle');
    const header = slice(node, 0, PAGE_HEADER_BYTES);
    const [flags, count] = [header.readUInt16LE(8), header.readUInt16LE(10)];
    const elements = slice(node, PAGE_HEADER_BYTES, count * ELEMENT_BYTES);
    if (flags === LEAF_PAGE) return yield leafEntries(node, count, walk);
    if (flags !== BRANCH_PAGE || count === 0)
      throw new BboltError(`page ${header.readBigUInt64LE()} is neither a branch nor a leaf`);
    for (let at = 0; at < elements.length; at += ELEMENT_BYTES)
      yield* this.#subtree(await this.#node(Number(elements.readBigUInt64LE(at + 8))), depth + 1, walk);
  }

  /** Reads a page with its overflow pages. */
  async #node(page: number): Promise<Buffer> {
    const { pageBytes, pageCount } = this.#meta;
    if (page < 2 || page >= pageCount) throw new BboltError(`it refers to page ${page}, but has ${pageCount} pages`);
    const first = slice(await bytesAt(this.#handle, page * pageBytes, pageBytes), 0, pageBytes);
    if (first.readBigUInt64LE() !== BigInt(page)) throw new BboltError(`page ${page} has the id of another page`);
    const pages = 1 + first.readUInt32LE(12);
    if (page + pages > pageCount || pages * pageBytes > NODE_BYTES_MAX)
      throw new BboltError(`page ${page} has an impossible length of ${pages} pages`);
    return pages === 1 ? first : bytesAt(this.#handle, page * pageBytes, pages * pageBytes);
  }
}

function leafEntries(node: Buffer, count: number, walk: Walk): BboltEntry[] {
  return Array.from({ length: count }, (_, index) => {
    const at = PAGE_HEADER_BYTES + index * ELEMENT_BYTES;
    const keyAt = at + node.readUInt32LE(at + 4);
    const key = slice(node, keyAt, node.readUInt32LE(at + 8));
    const value = slice(node, keyAt + key.length, node.readUInt32LE(at + 12));
    if (walk.lastKey !== null && walk.lastKey.compare(key) >= 0)
      throw new BboltError(`the keys of page ${node.readBigUInt64LE()} are out of order`);
    walk.lastKey = key;
    return { key, value, isBucket: (node.readUInt32LE(at) & BUCKET_ELEMENT) !== 0 };
  });
}

async function newestMeta(handle: FileHandle): Promise<Meta> {
  const first = await metaAt(handle, 0);
  for (const pageBytes of first === null ? PAGE_SIZES : [first.pageBytes]) {
    const second = await metaAt(handle, pageBytes);
    if (second?.pageBytes === pageBytes && (first === null || second.transaction > first.transaction)) return second;
  }
  if (first === null) throw new BboltError('neither of its meta pages is valid');
  return first;
}

/** Returns null if there is no valid meta page at this offset. */
async function metaAt(handle: FileHandle, at: number): Promise<Meta | null> {
  const page = await bytesAt(handle, at, META.end);
  const isValid =
    page.length === META.end &&
    page.readUInt32LE(META.magic) === MAGIC &&
    page.readUInt32LE(META.version) === VERSION &&
    page.readUInt32LE(META.pageBytes) >= META.end &&
    page.readBigUInt64LE(META.checksum) === metaChecksum(page);
  if (!isValid) return null;
  return {
    pageBytes: page.readUInt32LE(META.pageBytes),
    rootPage: Number(page.readBigUInt64LE(META.root)),
    pageCount: Number(page.readBigUInt64LE(META.pageCount)),
    transaction: page.readBigUInt64LE(META.transaction),
  };
}

function slice(bytes: Buffer, at: number, length: number): Buffer {
  if (at + length > bytes.length) throw new BboltError('an entry extends beyond the end of its page');
  return bytes.subarray(at, at + length);
}
