/**
 * A query with only `from` or only `to` stays within the type of that bound. Values of all types share one order, so a
 * `Date` as `to` would otherwise select every number.
 */
import type { Selection } from '../../../client/kv/selection.ts';
import { warnOnce, wouldWarn } from '../../../client/kv/warnings.ts';
import type { Bounds } from '../query-range.ts';
import type { QueryReader } from '../snapshot.ts';
import type { IndexLayout } from './layout.ts';
import { boundsOfType, StoredTypes, TYPES, typeOfEncoded } from './stored-types.ts';

/** Bounds what stale rows can add to the cost of each query. */
const CHECKED_ROWS_MAX = 16;

export class LoneBound {
  /** The given bound, and the end of its type as the other. */
  readonly bounds: Bounds;
  readonly #index: IndexLayout;
  readonly #stored: StoredTypes;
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
    this.#type = typeOfEncoded(bound);
    this.bounds = { ...boundsOfType(this.#type), [name]: bound };
    this.#index = index;
    this.#stored = new StoredTypes(index, base);
    this.#name = name;
  }

  /** Returns the ranges of rows that can cause a warning. */
  rowsOfOtherTypes(): Selection[] {
    if (!this.#wouldWarn()) return [];
    return [this.#lowerTypes(), this.#higherTypes()].flatMap((types) => this.#stored.rowsOf(types) ?? []);
  }

  /** Warns if entries of another type lie beyond the bound. Never rejects. */
  async warnOfExcludedTypes(reader: QueryReader): Promise<void> {
    const other = await this.#firstType(reader, this.#name === 'from' ? this.#higherTypes() : this.#lowerTypes());
    if (other !== null) this.#warn(other);
  }

  /** Warns if the index has only other types, on the side that the bound excludes anyway. Never rejects. */
  async explainEmptyResult(reader: QueryReader): Promise<void> {
    const other = await this.#firstType(reader, this.#name === 'from' ? this.#lowerTypes() : this.#higherTypes());
    if (other !== null && (await this.#firstType(reader, [this.#type])) === null) this.#warn(other);
  }

  #lowerTypes(): string[] {
    return TYPES.slice(0, TYPES.indexOf(this.#type));
  }

  #higherTypes(): string[] {
    return TYPES.slice(TYPES.indexOf(this.#type) + 1);
  }

  async #firstType(reader: QueryReader, types: readonly string[]): Promise<string | null> {
    // A check for a warning must not fail the query.
    return this.#wouldWarn() ? await this.#stored.firstOf(reader, types, CHECKED_ROWS_MAX).catch(() => null) : null;
  }

  #wouldWarn(): boolean {
    return wouldWarn('indexBoundType', this.#index.rowPrefix);
  }

  #warn(other: string): void {
    const note = this.#type === 'string' ? ', as a Date is' : '';
    const problem = `"${this.#name}" is a ${this.#type}${note}, so a query of ${this.#index.title} leaves out the entries that have a ${other} there`;
    const remedy = `Pass the bound in the type of the field${other === 'number' && note ? ', such as date.getTime()' : ''}. To select several types, pass both "from" and "to"`;
    warnOnce('indexBoundType', this.#index.rowPrefix, `${problem}. ${remedy}`);
  }
}
