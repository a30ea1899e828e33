/** Finds out which types of values an index has in the field to which the bounds of a query apply. */
import { assert } from '../../../../kernel/assert.ts';
import { toText } from '../../../client/kv/bytes.ts';
import type { Selection } from '../../../client/kv/selection.ts';
import type { QueryReader } from '../snapshot.ts';
import type { IndexLayout } from './layout.ts';
import { scanRows } from './matches.ts';

/** In the order of the index. An encoded value starts with the first letter of its type. */
export const TYPES: readonly string[] = ['boolean', 'number', 'string'];

export class StoredTypes {
  readonly #index: IndexLayout;
  readonly #base: string;

  /** @param base  the start of all rows that fit `where` */
  constructor(index: IndexLayout, base: string) {
    this.#index = index;
    this.#base = base;
  }

  /** Returns the rows that have one of these consecutive types, or null if no type is given. */
  rowsOf(types: readonly string[]): Selection | null {
    const [first, last] = [types[0], types.at(-1)];
    if (first === undefined || last === undefined) return null;
    return { from: this.#base + boundsOfType(first).from, to: this.#base + boundsOfType(last).to };
  }

  /**
   * Resolves with the first of these consecutive types that an entry has, or with null.
   * @param rowsMax  the number of stale rows after which to give up. Default: no limit
   */
  async firstOf(reader: QueryReader, types: readonly string[], rowsMax?: number): Promise<string | null> {
    const rows = this.rowsOf(types);
    if (rows === null) return null;
    for await (const [first] of scanRows(reader, this.#index, rows, { order: 'ascend', pageSize: 1 }, rowsMax))
      if (first !== undefined) return typeOfEncoded(toText(first.sortKey).slice(this.#base.length));
    return null;
  }
}

/** Returns the bounds between which the encoded values of a type lie. */
export function boundsOfType(type: string): { readonly from: string; readonly to: string } {
  return { from: type.charAt(0), to: String.fromCharCode(type.charCodeAt(0) + 1) };
}

export function typeOfEncoded(value: string): string {
  const type = TYPES.find((each) => each.charAt(0) === value.charAt(0));
  assert(type !== undefined, 'an encoded value starts with the letter of its type');
  return type;
}
