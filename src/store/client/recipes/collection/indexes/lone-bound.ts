/**
 * A query with only `from` or only `to` stays within the type of that bound. Values of all types share one order, so a
 * `Date` as `to` would otherwise select every number.
 */
import { warnOnce, wouldWarn } from '../../../kv/warnings.ts';
import type { Bounds } from '../query-range.ts';
import type { Reader } from '../snapshot.ts';
import type { IndexLayout } from './layout.ts';

/** In the order of the index. An encoded value starts with the first letter of its type. */
export const TYPES: readonly string[] = ['boolean', 'number', 'string'];

export class LoneBound {
  /** The given bound, and the end of its type as the other. */
  readonly bounds: Bounds;
  readonly #index: IndexLayout;
  readonly #base: string;
  readonly #name: 'from' | 'to';
  readonly #type: string;

  /**
   * Returns null unless exactly one of `from` and `to` is given, without a prefix.
   * @param base  the start of all rows that fit `where`
   * @param bounds  encoded
   */
  static of(index: IndexLayout, base: string, { from, to, prefix }: Bounds): LoneBound | null {
    const bound = from ?? to;
    if (bound === undefined || prefix !== undefined || (from !== undefined && to !== undefined)) return null;
    return new LoneBound(index, base, from === undefined ? 'to' : 'from', bound);
  }

  private constructor(index: IndexLayout, base: string, name: 'from' | 'to', bound: string) {
    const letter = bound.charAt(0);
    this.bounds = { from: letter, to: letterAfter(letter), [name]: bound };
    this.#index = index;
    this.#base = base;
    this.#name = name;
    this.#type = typeOf(letter);
  }

  /** Warns if entries of another type lie beyond the bound. Never rejects. */
  async warnOfExcludedTypes(reader: Reader): Promise<void> {
    const other = await this.#firstType(reader, this.#name === 'from' ? this.#higherTypes() : this.#lowerTypes());
    if (other !== null) this.#warn(other);
  }

  /** Warns if the index has only other types, on the side that the bound excludes anyway. Never rejects. */
  async explainEmptyResult(reader: Reader): Promise<void> {
    const other = await this.#firstType(reader, this.#name === 'from' ? this.#lowerTypes() : this.#higherTypes());
    if (other !== null && (await this.#firstType(reader, [this.#type])) === null) this.#warn(other);
  }

  #lowerTypes(): string[] {
    return TYPES.slice(0, TYPES.indexOf(this.#type));
  }

  #higherTypes(): string[] {
    return TYPES.slice(TYPES.indexOf(this.#type) + 1);
  }

  /** Resolves with the type of the first row that has one of these consecutive types, unless that row is stale. */
  async #firstType(reader: Reader, types: readonly string[]): Promise<string | null> {
    const [first, last] = [types[0], types.at(-1)];
    if (first === undefined || last === undefined || !wouldWarn('indexBoundType', this.#index.rowPrefix)) return null;
    const keys = { from: this.#base + first.charAt(0), to: this.#base + letterAfter(last.charAt(0)) };
    try {
      for await (const row of reader.range(keys, { limit: 1 })) {
        const [resolved] = await this.#index.resolve(reader, [row]);
        if (resolved?.isStale === false) return typeOf(row.keyText.charAt(this.#base.length));
      }
    } catch {
      // A check for a warning must not fail the query.
    }
    return null;
  }

  #warn(other: string): void {
    const note = this.#type === 'string' ? ', as a Date is' : '';
    const problem = `"${this.#name}" is a ${this.#type}${note}, so a query of ${this.#index.title} leaves out the entries that have a ${other} there`;
    const remedy = `Pass the bound in the type of the field${other === 'number' && note ? ', such as date.getTime()' : ''}. To select several types, pass both "from" and "to"`;
    warnOnce('indexBoundType', this.#index.rowPrefix, `${problem}. ${remedy}`);
  }
}

function typeOf(letter: string): string {
  return TYPES.find((type) => type.startsWith(letter)) ?? 'value';
}

function letterAfter(letter: string): string {
  return String.fromCharCode(letter.charCodeAt(0) + 1);
}
