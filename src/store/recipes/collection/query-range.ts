/**
 * The keys that a query selects, and its cursors. A cursor is the last key of a page, without the part that all keys of
 * the query share. It names no revision and no process, so it never expires. It can only narrow the range, so a forged
 * cursor is harmless. Its checksum detects mistakes: a truncated cursor, or one from another query.
 */
import { hash } from 'node:crypto';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { justAfter, spanOf } from '../../api/span.ts';
import { toBytes } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { type Selection, toKeyRange } from '../../client/kv/selection.ts';

/** Bounds on the keys of a collection, without its prefix, or on one field of an index. */
export interface Bounds<T = string> {
  /** Inclusive lower bound, in either order. */
  readonly from?: T | undefined;
  /** Exclusive upper bound, in either order. */
  readonly to?: T | undefined;
  /** Selects the strings that start with this. */
  readonly prefix?: (T extends string ? string : never) | undefined;
}

export interface CursorOptions {
  /** Default: `ascend`. */
  readonly order?: 'ascend' | 'descend' | undefined;
  /** Continues after the page that returned this cursor. Default, and for null or '': from the start. */
  readonly cursor?: string | null | undefined;
}

const CHECKSUM_BYTES = 4;

export class QueryRange {
  /** Null if no key can match. */
  readonly keys: Selection | null;
  readonly #base: string;

  /** @param base  the start of all keys of the query. The bounds are relative to it */
  constructor(base: string, bounds: Bounds, { order, cursor }: CursorOptions) {
    this.#base = utf8(base);
    let { from, to } = spanOf(toKeyRange({ prefix: base + (bounds.prefix ?? '') }));
    const startAt = (key: string): void => {
      if (key > from) from = key;
    };
    const endBefore = (key: string): void => {
      if (key < to) to = key;
    };
    if (bounds.from !== undefined) startAt(utf8(base + bounds.from));
    if (bounds.to !== undefined) endBefore(utf8(base + bounds.to));
    if (cursor !== undefined && cursor !== null && cursor !== '') {
      if (order === 'descend') endBefore(this.#keyOf(cursor));
      else startAt(justAfter(this.#keyOf(cursor)));
    }
    this.keys = from < to ? { from: fromByteString(from), ...(to !== MAX_KEY && { to: fromByteString(to) }) } : null;
  }

  cursorAt(key: Uint8Array): string {
    const checksum = hash('sha256', key, 'buffer').subarray(0, CHECKSUM_BYTES);
    return Buffer.concat([checksum, key.subarray(this.#base.length)]).toString('base64url');
  }

  #keyOf(cursor: unknown): string {
    if (typeof cursor !== 'string') throw new InvalidArgumentError(`cursor must be a string: got ${describe(cursor)}`);
    const key = this.#base + toByteString(Buffer.from(cursor, 'base64url').subarray(CHECKSUM_BYTES));
    if (this.cursorAt(fromByteString(key)) === cursor) return key;
    throw new InvalidArgumentError(
      'cursor must come from a page of the same collection, index and "where": leave it out to get the first page',
    );
  }
}

/** A query as a JavaScript caller may pass it. */
export type UncheckedQuery = CursorOptions & { readonly [Name in keyof Bounds | 'where' | 'filter']?: unknown };

function utf8(key: string): string {
  return toByteString(toBytes(key, 'a bound'));
}
