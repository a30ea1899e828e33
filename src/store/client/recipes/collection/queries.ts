/** Pages, lists and counts, in the order of a collection's keys or of one of its indexes. */
import { describe } from '../../kv/bytes.ts';
import { InvalidArgumentError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { positive, wholeNumber } from '../../kv/operations.ts';
import type { GetOptions } from '../../kv/options/call-options.ts';
import { adviceFor, type OptionNames, unknownNames } from '../../kv/options/unknown-options.ts';
import type { Selection } from '../../kv/selection.ts';
import type { Entry, EntryCodec, InvalidEntryOptions } from './entry-codec.ts';
import { isFields } from './merge-update.ts';
import { type Bounds, type CursorOptions, type QueryRange, rangeByKey, type UncheckedQuery } from './query-range.ts';
import type { Reader, ReadScope } from './snapshot.ts';

export interface PageOptions extends CursorOptions, InvalidEntryOptions {
  /** Maximum number of entries. Default: 100 for a page, and no limit for a list. */
  readonly limit?: number | undefined;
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
  readonly kv: KeyValue;
}

export interface ScanShape {
  readonly order: 'ascend' | 'descend';
  readonly pageSize: number;
}

export interface Ordering {
  readonly optionNames: Readonly<Record<string, true>>;
  rangeOf(query: UncheckedQuery): QueryRange;
  scan(reader: Reader, keys: Selection, shape: ScanShape): AsyncIterable<Match>;
}

type Query = UncheckedQuery & PageOptions & GetOptions;

const DEFAULT_LIMIT = 100;
export const PAGE_SIZE = 512;
export const BOUNDS: OptionNames<Bounds> = { from: true, to: true, prefix: true };
export const PAGE_OPTIONS: OptionNames<PageOptions> = { order: true, limit: true, cursor: true, onInvalid: true };

export class Queries<Output> {
  readonly #scope: ReadScope;
  readonly #codec: EntryCodec<unknown, Output>;
  readonly #ordering: Ordering;

  constructor(scope: ReadScope, codec: EntryCodec<unknown, Output>, ordering: Ordering = keyOrdering(codec)) {
    this.#scope = scope;
    this.#codec = codec;
    this.#ordering = ordering;
  }

  page(query: Query = {}): Promise<Page<Output>> {
    return this.#scope.run(query ?? {}, async (reader) => {
      const range = this.rangeOf('page', query, PAGE_OPTIONS);
      const limit = positive(query.limit ?? DEFAULT_LIMIT, 'limit');
      const entries: Entry<Output>[] = [];
      let cursor: string | null = null;
      // One more match shows whether there is a next page.
      for await (const { sortKey, kv } of this.#scan(reader, range, query, limit + 1)) {
        if (cursor !== null) return { entries, cursor };
        const entry = await this.#codec.readListed(kv, query.onInvalid);
        if (entry !== null) entries.push(entry);
        if (entries.length === limit) cursor = range.cursorAt(sortKey);
      }
      return { entries, cursor: null };
    });
  }

  async *list(query: Query = {}): AsyncGenerator<Entry<Output>> {
    const range = this.rangeOf('list', query, PAGE_OPTIONS);
    const limit = wholeNumber(query.limit, 'limit');
    const matches = this.#scan(await this.#scope.open(query), range, query, limit || PAGE_SIZE);
    yield* this.#codec.entries(storedEntries(matches), limit, query.onInvalid);
  }

  count(query: Query = {}): Promise<number> {
    return this.#scope.run(query ?? {}, async (reader) => {
      let count = 0;
      for await (const _ of this.#scan(reader, this.rangeOf('count', query), query, PAGE_SIZE)) count += 1;
      return count;
    });
  }

  /** An unknown option is refused: it may be a filter, without which one user would get the entries of another. */
  rangeOf(call: string, query: Query, optionNames: Readonly<Record<string, true>> = {}): QueryRange {
    const known = { ...this.#ordering.optionNames, ...optionNames, ...this.#scope.optionNames };
    if (!isFields(query))
      throw new InvalidArgumentError(`${call}() takes { ${Object.keys(known).join(', ')} }: got ${describe(query)}`);
    const [unknown] = unknownNames(query, known);
    if (unknown !== undefined)
      throw new InvalidArgumentError(`${call}() has no option "${unknown}": ${adviceFor(unknown, known)}`);
    const { order = 'ascend' } = query;
    if (order !== 'ascend' && order !== 'descend')
      throw new InvalidArgumentError(`order must be 'ascend' or 'descend': got ${describe(order)}`);
    return this.#ordering.rangeOf(query);
  }

  #scan(reader: Reader, { keys }: QueryRange, { order = 'ascend' }: Query, wanted: number): AsyncIterable<Match> | [] {
    return keys === null ? [] : this.#ordering.scan(reader, keys, { order, pageSize: Math.min(wanted, PAGE_SIZE) });
  }
}

function keyOrdering(codec: EntryCodec<unknown, unknown>): Ordering {
  return {
    optionNames: BOUNDS,
    rangeOf: (query) => rangeByKey(codec.prefix, query),
    async *scan(reader, keys, shape) {
      for await (const kv of reader.range(keys, shape)) if (!(await codec.isLock(kv))) yield { sortKey: kv.key, kv };
    },
  };
}

async function* storedEntries(matches: AsyncIterable<Match> | []): AsyncGenerator<KeyValue> {
  for await (const { kv } of matches) yield kv;
}
