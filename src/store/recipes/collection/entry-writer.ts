import type { Bytes } from '../../client/kv/bytes.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { Expiry } from '../../client/kv/transact/kept-expiry.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import type { EncodedValue, Entry } from './entry-codec.ts';
import { joinKey } from './entry-key.ts';
import type { WriteGuard } from './write-guard.ts';

export type EntryPut = EncodedValue & { readonly expiry: Expiry };

export interface EntryWrite {
  readonly key: string;
  /** Null for a delete. */
  readonly put: EntryPut | null;
}

/** Writes a collection's entries in a transaction, with or without indexes. */
export interface EntryWriter {
  /**
   * Returns the compares that let a put or delete commit without a prior read, or null if it needs a read-write
   * transaction.
   */
  guard(): WriteGuard | null;
  /** Maps an error from a write to the error that the caller should see. */
  explain(error: unknown): unknown;
  /** Reads an entry that is about to be written. The same request prefetches the keys that `write` will need. */
  read(transaction: OpenTransaction, key: Bytes, put: EntryPut | null): Promise<KeyValue | null>;
  /** Like `read`, for the store's keys of several entries. */
  readMany(transaction: OpenTransaction, entryKeys: readonly Uint8Array[]): Promise<(KeyValue | null)[]>;
  /** Fetches what a put of `json` will need into the transaction's cache, so that concurrent puts share requests. */
  prefetch(transaction: OpenTransaction, key: string, json: unknown): Promise<void>;
  /** Puts the entry, or deletes it for null. If this rejects, the entry is unchanged. */
  write(transaction: OpenTransaction, key: Bytes, put: EntryPut | null): Promise<void>;
  /**
   * Writes distinct entries that the transaction has read. Reads their index rows in one batch, and skips rows that are
   * already correct.
   */
  writeMany(transaction: OpenTransaction, writes: readonly EntryWrite[]): Promise<void>;
}

const UNCONDITIONAL: WriteGuard = { compares: [] };

/** Returns a writer that maintains no indexes. */
export function plainWriter(prefix: string): EntryWriter {
  return {
    guard: () => UNCONDITIONAL,
    explain: (error) => error,
    read: (transaction, key) => transaction.get(joinKey(prefix, key)),
    readMany: (transaction, entryKeys) => transaction.getMany(entryKeys),
    async prefetch() {},
    async write(transaction, key, put) {
      if (put === null) transaction.delete(joinKey(prefix, key));
      else transaction.put(joinKey(prefix, key), put.text, put.expiry);
    },
    async writeMany(transaction, writes) {
      for (const { key, put } of writes) await this.write(transaction, key, put);
    },
  };
}

/**
 * Writes an entry conditionally. Resolves with false if the current entry differs from `expected`, or if there is
 * nothing to delete.
 */
export async function writeIf(
  writer: EntryWriter,
  transaction: OpenTransaction,
  key: string,
  put: EntryPut | null,
  expected: Entry<unknown> | null | undefined,
): Promise<boolean> {
  if (expected !== undefined || put === null) {
    const kv = await writer.read(transaction, key, put);
    if (expected !== undefined && kv?.modRevision !== expected?.revision) return false;
    if (kv === null && put === null) return false;
  }
  await writer.write(transaction, key, put);
  return true;
}
