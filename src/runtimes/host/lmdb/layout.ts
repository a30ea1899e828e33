/** The layout of LMDB's pages: that of mdb.c in lmdb-js (MDB_page, MDB_node, MDB_db) on a 64-bit little-endian machine. */
import { endianness } from 'node:os';

export const HAS_KNOWN_LAYOUT: boolean = process.arch.includes('64') && endianness() === 'LE';

export const PAGE = {
  numberAt: 0,
  transactionAt: 8,
  flagsAt: 18,
  lowerAt: 20,
  upperAt: 22,
  countAt: 20,
  headerBytes: 24,
};
export const PAGE_FLAGS = { branch: 0x01, leaf: 0x02, overflow: 0x04 };
export const NODE = { flagsAt: 4, keyBytesAt: 6, headerBytes: 8 };
export const NODE_FLAGS = { overflow: 0x01, tree: 0x02 };
export const TREE = { flagsAt: 4, depthAt: 6, entriesAt: 32, rootAt: 40, bytes: 48 };
/**
 * Layout of LMDB's reference to a large value in overflow pages (MDB_ovpage): first page, transaction id and page
 * count.
 */
export const OVERFLOW_REFERENCE = { countAt: 16, bytes: 24 };
export const WORD_BYTES = 8;
export const META_PAGES = 2;
export const NO_PAGE = -1;

/** Reads a signed 64-bit integer. It is inexact beyond 2^53, where every value is out of range anyway. */
export function wordAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readInt32LE(at + 4) * 2 ** 32;
}

export function setWord(bytes: Buffer, at: number, value: number): void {
  bytes.writeBigInt64LE(BigInt(value), at);
}

/** Returns the offset at which the key of a node ends, and its value begins. */
export function keyEnd(page: Buffer, node: number): number {
  return node + NODE.headerBytes + page.readUInt16LE(node + NODE.keyBytesAt);
}
