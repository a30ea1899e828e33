/** The constants of bbolt's file format (https://github.com/etcd-io/bbolt, `internal/common`). `bbolt.ts` explains it. */

export const MAGIC = 0xed0cdaed;
export const VERSION = 2;
/** id: u64, flags: u16, count: u16, overflow: u32. */
export const PAGE_HEADER_BYTES = 16;
/** Branch: offset: u32, key size: u32, page: u64. Leaf: flags, offset, key size, value size: u32 each. */
export const ELEMENT_BYTES = 16;
/** root page: u64, which is 0 if the bucket is inline, and sequence: u64. */
export const BUCKET_HEADER_BYTES = 16;
/** Offsets of the fields of a meta page. */
export const META = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freelist: 48,
  pageCount: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;
export const BRANCH_PAGE = 0x01;
export const LEAF_PAGE = 0x02;
export const META_PAGE = 0x04;
export const FREELIST_PAGE = 0x10;
export const BUCKET_ELEMENT = 0x01;

/** Returns the checksum of a meta page: the 64-bit FNV-1a hash of its fields. */
export function metaChecksum(page: Uint8Array): bigint {
  return page
    .subarray(META.magic, META.checksum)
    .reduce((hash, byte) => BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n), 0xcbf29ce484222325n);
}
