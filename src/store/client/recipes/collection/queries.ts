/** Pages, lists and counts, in the order of a collection's keys or of one of its indexes. */
import { describe } from '../../kv/bytes.ts';
import type { RawKeyValue } from '../../kv/direct-reads.ts';
import { InvalidArgumentError } from '../../kv/errors.ts';
import { positive, type RangeOptions, wholeNumber } from '../../kv/operations.ts';
import type { GetOptions, ReadOptions } from '../../kv/options/call-options.ts';
import type { OptionNames } from '../../kv/options/unknown-options.ts';
import type { Selection } from '../../kv/selection.ts';
import type { Entry, EntryCodec, InvalidEntryOptions } from './entry-codec.ts';
import { type ParsedQuery, parseQuery, type QueryCall, type QueryTarget } from './parse-query.ts';
import type { Bounds, CursorOptions, UncheckedQuery } from './query-range.ts';
import type { QueryReader, ReadScope } from './snapshot.ts';

export interface PageOptions extends CursorOptions, InvalidEntryOptions {
  /** Maximum number of entries. Default: 100 for a page, and no limit for a list. */
  readonly limit?: number | undefined;
}

export interface EntryCountOptions {
  /**
   * With false, the store counts keys or index rows, and no entry is read. That is much quicker. But it includes locks
   * below the prefix, and rows that writes without the `indexes` option have left behind. Default: true.
   */
  readonly verify?: boolean | undefined;
}

/** Consecutive entries, read at one revision. */
export interface Page<T> {
  readonly entries: Entry<T>[];
  /** Pass this with the same query to get the next page. It is safe in a URL, and does not expire. Null on the last page. */
  readonly cursor: string | null;
}

/** A stored entry, and the key by which it is ordered. */
export interface Match {
  readonly sortKey: Uint8Array;
  readonly kv: RawKeyValue;
  /** `jsonOrText(kv)`, or undefined if the value has not been parsed yet. */
  readonly json: unknown;
}

/** Only a list in key order has the options of `store.range`. */
export interface ScanShape extends Omit<RangeOptions, keyof ReadOptions | 'revision'> {
  readonly order: 'ascend' | 'descend';
  readonly pageSize: number;
  /** The number of entries after which the caller stops, or 0 if that is unknown. A scan may yield more. */
  readonly limit?: number;
}

export interface Ordering extends QueryTarget {
  /** Yields the matches in batches, which may be empty. */
  scan(reader: QueryReader, keys: Selection, shape: ScanShape): AsyncIterable<readonly Match[]>;
  count(reader: QueryReader, keys: Selection, verify: boolean): Promise<number>;
}

type Query = UncheckedQuery & GetOptions;
type ListOptions = PageOptions & Omit<RangeOptions, keyof PageOptions>;

const DEFAULT_LIMIT = 100;
export const PAGE_SIZE = 512;
export const BOUNDS: OptionNames<Bounds> = { from: true, to: true, prefix: true };
const PAGE_OPTIONS: OptionNames<PageOptions> = { order: true, limit: true, cursor: true, onInvalid: true };
const COUNT_OPTIONS: OptionNames<EntryCountOptions> = { verify: true };

const PAGE: QueryCall = { name: 'page', optionNames: PAGE_OPTIONS, unknownOptions: 'refuse' };
const LIST: QueryCall = { name: 'list', optionNames: PAGE_OPTIONS, unknownOptions: 'refuse' };
const COUNT: QueryCall = { name: 'count', optionNames: COUNT_OPTIONS, unknownOptions: 'refuse' };

/** Describes a list in key order, which also takes some options of a range read. */
export function keyListCall(name: string, rangeOptions: QueryCall['optionNames']): QueryCall {
  return { name, optionNames: { ...PAGE_OPTIONS, ...rangeOptions }, unknownOptions: 'warn' };
}

export class Queries<Output> {
  readonly #scope: ReadScope;
  readonly #codec: EntryCodec<unknown, Output>;
  readonly #ordering: Ordering;

  constructor(scope: ReadScope, codec: EntryCodec<unknown, Output>, ordering: Ordering) {
    this.#scope = scope;
    this.#codec = codec;
    this.#ordering = ordering;
  }

  page(query: Query & PageOptions = {}): Promise<Page<Output>> {
    return this.#scope.run(query ?? {}, async (reader) => {
      const { range, options } = this.#parse(PAGE, query);
      const { order = 'ascend', onInvalid } = options;
      const limit = positive(options.limit ?? DEFAULT_LIMIT, 'limit');
      const entries: Entry<Output>[] = [];
      let cursor: string | null = null;
      // One more match shows whether there is a next page.
      const shape = { order, pageSize: Math.min(limit + 1, PAGE_SIZE) };
      for await (const matches of range.keys === null ? [] : this.#ordering.scan(reader, range.keys, shape)) {
        for (const { sortKey, kv, json } of matches) {
          if (cursor !== null) return { entries, cursor };
          const read = this.#codec.readListed(kv, onInvalid, json);
          const entry = 'then' in read ? await read : read;
          if (entry !== null) entries.push(entry);
          if (entries.length === limit) cursor = range.cursorAt(sortKey);
        }
      }
      return { entries, cursor: null };
    });
  }

  list(query: Query & ListOptions = {}, call: QueryCall = LIST): AsyncIterable<Entry<Output>> {
    return { [Symbol.asyncIterator]: () => this.#list(query, call) };
  }

  count(query: Query & EntryCountOptions = {}): Promise<number> {
    return this.#scope.run(query ?? {}, async (reader) => {
      const { range, options } = this.#parse(COUNT, query);
      const { verify = true } = options;
      if (typeof verify !== 'boolean')
        throw new InvalidArgumentError(`"verify" must be true or false: got ${describe(verify)}`);
      return range.keys === null ? 0 : this.#ordering.count(reader, range.keys, verify);
    });
  }

  async *#list(query: ListOptions, call: QueryCall): AsyncGenerator<Entry<Output>> {
    const { range, options, checkValue } = this.#parse(call, query);
    const shape = this.#listShape(options);
    const limit = wholeNumber(options.limit, 'limit');
    if (range.keys === null) return;
    let count = 0;
    for await (const matches of this.#ordering.scan(await this.#scope.open(options), range.keys, shape)) {
      for (const { kv, json } of matches) {
        const read = this.#codec.readListed(kv, options.onInvalid, json);
        const entry = 'then' in read ? await read : read;
        if (entry === null) continue;
        checkValue(entry.value);
        yield entry;
        count += 1;
        if (count === limit) return;
      }
    }
  }

  #listShape({ onInvalid, cursor, ...options }: ListOptions): ScanShape {
    const { order = 'ascend', sortBy = 'key' } = options;
    if (options.keysOnly && onInvalid === undefined) {
      const remedy = `leave it out and use each entry's key, or call store.range({ prefix: '${this.#codec.prefix}' }, { keysOnly: true })`;
      throw new InvalidArgumentError(`a collection's list() validates values, so it cannot take keysOnly: ${remedy}`);
    }
    if (cursor && sortBy !== 'key')
      throw new InvalidArgumentError(
        'list options "cursor" and "sortBy" cannot be combined: use an index for another order',
      );
    const limit = wholeNumber(options.limit, 'limit');
    const { pageSize = Math.min(limit || PAGE_SIZE, PAGE_SIZE) } = options;
    // With `onInvalid`, any number of entries may be skipped.
    return { ...options, order, pageSize, limit: onInvalid === undefined ? limit : 0 };
  }

  #parse<Options extends object>(call: QueryCall, query: Options): ParsedQuery<Options> {
    const optionNames = { ...call.optionNames, ...this.#scope.optionNames };
    return parseQuery(this.#ordering, { ...call, optionNames }, query);
  }
}
