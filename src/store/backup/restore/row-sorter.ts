/** An external merge sort: rows are sorted in memory, written to a scratch file in runs, and merged when they are read. */
import { assert } from '../../../kernel/assert.ts';
import { type Page, takePage } from '../../machine/portable-state.ts';
import { mergeRows, type RunPage } from '../../server/keyspace/merge-rows.ts';
import { type Extent, ScratchFile } from './scratch-file.ts';

const BUFFER_BYTES_MAX = 32 * 2 ** 20;
/** An estimate of the memory that a buffered row takes besides its bytes. */
const ROW_OVERHEAD_BYTES = 150;
const PAGE_ROWS = 256;
const PAGE_BYTES = 64 * 1024;

interface Cursor {
  readonly run: readonly Extent[];
  readonly page: number;
  readonly from: string;
}

export class RowSorter implements AsyncDisposable {
  readonly #file = new ScratchFile<Page>();
  readonly #runs: Extent[][] = [];
  readonly #bufferBytesMax: number;
  #buffer = new Map<string, Uint8Array>();
  /**
   * Estimated memory of the buffered rows. It includes replaced rows, because a row may be a view that keeps a larger
   * buffer alive.
   */
  #bytes = 0;

  constructor(bufferBytesMax: number = BUFFER_BYTES_MAX) {
    this.#bufferBytesMax = bufferBytesMax;
  }

  /** The number of runs that have been written. */
  get runs(): number {
    return this.#runs.length;
  }

  /** Adds a row, replacing any with the same key in the current sort run. Two runs must not have the same key. */
  set(key: string, row: Uint8Array): void {
    this.#buffer.set(key, row);
    this.#bytes += key.length + row.length + ROW_OVERHEAD_BYTES;
  }

  async writeRunIfFull(): Promise<void> {
    if (this.#bytes >= this.#bufferBytesMax) await this.#writeRun();
  }

  /** Yields all rows in the order of their keys. It can be called again, and starts from the first row. */
  async *pages(): AsyncGenerator<Page> {
    if (this.#runs.length === 0) return yield* this.#bufferedPages();
    if (this.#buffer.size > 0) await this.#writeRun();
    const cursors = this.#runs.map((run) => ({ run, page: 0, from: '' }));
    yield* mergeRows<Cursor>(cursors, (cursor) => this.#read(cursor));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#buffer.clear();
    await this.#file[Symbol.asyncDispose]();
  }

  *#bufferedPages(): Generator<Page> {
    const buffer = this.#buffer;
    const sorted = [...buffer.keys()].sort(); // faster than sorting the entries with a comparator
    const unread = sorted.map((key) => [key, buffer.get(key) as Uint8Array] as const).values();
    for (;;) {
      const page = takePage(unread, PAGE_ROWS, PAGE_BYTES);
      if (page.length === 0) return;
      yield page;
    }
  }

  async #writeRun(): Promise<void> {
    const run: Extent[] = [];
    for (const page of this.#bufferedPages()) run.push(await this.#file.append(page));
    this.#runs.push(run);
    this.#buffer = new Map();
    this.#bytes = 0;
  }

  async #read({ run, page, from }: Cursor): Promise<RunPage<Cursor>> {
    const extent = run[page];
    assert(extent !== undefined, 'a cursor points into its run');
    const rows = (await this.#file.read(extent)).filter(([key]) => key >= from);
    const [last = from] = rows.at(-1) ?? [];
    return { rows, rest: page + 1 < run.length ? [{ run, page: page + 1, from: `${last}\0` }] : [] };
  }
}
