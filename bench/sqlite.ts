/**
 * Compares the embedded store with SQLite, on disk. Each has a process of its own, and they take turns.
 *
 * - Orders have about 230 bytes, random keys, a unique index and a compound index. Both systems parse JSON, and neither
 *   validates it. The results of reads are checked, and the checkouts must add up.
 * - Coterie is the built package with default settings. SQLite has a write-ahead log, `synchronous = FULL`, prepared
 *   statements and a cache of 64 MiB.
 * - A rate is the median of five turns after a warm-up of two. A background flush can fall into the other system's
 *   turn. The bulk load runs once, with 250 orders in a transaction.
 * - SQLite's calls block, so its 48 callers commit one by one. Its best case groups the transactions of one turn of the
 *   event loop into one commit.
 * - The counts select the orders of one shop. By default, Coterie reads and checks each of them. SQLite counts its
 *   index, and in a second row also reads and checks each order.
 * - SQLite's queue has no leases, retries, outcomes or statistics. Coterie's worker does not batch completions.
 * - Memory is `RssAnon`, and files are in the page cache. Most of Coterie's memory at the end is garbage and free space
 *   that V8 keeps, because an embedded store does not tune the application's heap.
 */
import { existsSync, mkdtempDisposableSync, readdirSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { median } from '../test/support/quantile.ts';
import { builtPackage } from './built-package.ts';
import type { Turn } from './embedded/database-process.ts';
import { type DatabaseProcess, parseEntries, parseRows, startDatabaseProcess } from './embedded/setup.ts';
import type { Variant } from './embedded/sqlite-database.ts';
import { BATCH_ORDERS, WORKLOADS, type WorkloadName } from './embedded/workloads.ts';
import { parseFlags, positiveInteger, positiveNumber, usageError } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const flags = parseFlags({
  usage: `sqlite [flags]

  --entries 100000   orders in the collection. A million take many minutes to load
  --rows NAMES       some of ${Object.keys(WORKLOADS).join()}
  --turns 5          measured turns of each row
  --scale 1          length of a turn
  --package DIR      a built package to measure, in place of this checkout`,
  quick: '--entries 1000 --turns 1 --scale 0.02',
  options: {
    entries: { type: 'string', default: '100000' },
    rows: { type: 'string' },
    turns: { type: 'string', default: '5' },
    scale: { type: 'string', default: '1' },
    package: { type: 'string' },
  },
});
const entries = parseEntries(flags.entries);
const rows = parseRows(flags.rows);
const turns = positiveInteger('--turns', flags.turns);
const scale = positiveNumber('--scale', flags.scale);

const WARM_UP_TURNS = 2;
const LOAD_TURN_BATCHES = 40;
const MIB = 2 ** 20;
const BLOCK_BYTES = 512;
/** SQLite's log and its index, and Coterie's segments, including those that wait to be reused. */
const LOG_FILE = /-(wal|shm)$|\.wal\b/;

/** One of the two systems, with its directory. */
class System implements AsyncDisposable {
  process: DatabaseProcess = startDatabaseProcess();
  readonly #directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-bench-'));
  readonly #library: string | null;

  constructor(library: string | null) {
    this.#library = library;
  }

  open(written: number): Promise<Turn> {
    return this.process.call('open', this.#library, this.#directory.path, entries, written);
  }

  /** Kills the process. Resolves with the milliseconds in which a new one imports, opens and reads an entry. */
  async restart(): Promise<number> {
    await this.process[Symbol.asyncDispose]();
    this.process = startDatabaseProcess();
    return (await this.open(entries)).elapsedMs;
  }

  /** Returns the disk space that the write-ahead log takes, or that all other files take. */
  diskBytes(part: 'log' | 'data'): number {
    const { path } = this.#directory;
    const files = readdirSync(path, { recursive: true, encoding: 'utf8' });
    // An open store may delete a segment of its log at any time.
    const blocksOf = (file: string): number => statSync(join(path, file), { throwIfNoEntry: false })?.blocks ?? 0;
    return files
      .filter((file) => LOG_FILE.test(file) === (part === 'log'))
      .reduce((bytes, file) => bytes + BLOCK_BYTES * blocksOf(file), 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.process[Symbol.asyncDispose]();
    this.#directory.remove();
  }
}

type Pair<T> = readonly [sqlite: T, coterie: T];

const entryPoint = resolve(flags.package ?? builtPackage(), 'dist/exports/coterie.js');
if (!existsSync(entryPoint)) usageError(`--package must be a built package, but ${entryPoint} does not exist`);
await using sqlite = new System(null);
await using coterie = new System(pathToFileURL(entryPoint).href);

await inTurns((system) => system.open(0));
const rates = [row(WORKLOADS.load.title, await measureLoad())];
// SQLite deletes its log when it closes, and moves the log's pages into the data file.
const logMib = await measureDisk('log');
await inTurns((system) => system.process.call('close'));
const costs = [
  row('Data file after the load, MiB', await measureDisk('data')),
  row('Write-ahead log before closing, MiB', logMib),
  row('Import, open and one get, ms', await inTurns((system) => system.restart())),
  row('Memory after that, MiB', await measureMemory()),
];
for (const name of rows.filter((each) => each !== 'load')) rates.push(...(await measureWorkload(name)));
costs.push(row('Memory at the end, MiB', await measureMemory()));
await inTurns((system) => system.process.call('audit'));
costs.push(row('Import, open and one get after a kill, ms', await inTurns((system) => system.restart())));

console.log(`Node ${process.versions.node}, SQLite ${process.versions['sqlite']}, ${figure(entries)} orders\n`);
printTable(['Per second', 'SQLite', 'Coterie', 'Ratio'], rates);
printTable(['Less is better', 'SQLite', 'Coterie', 'Ratio'], costs);

async function inTurns<T>(work: (system: System) => Promise<T>): Promise<Pair<T>> {
  return [await work(sqlite), await work(coterie)];
}

function row(title: string, [theirs, ours]: Pair<number>): string[] {
  const ratio = ours / theirs;
  return [title, figure(theirs), figure(ours), ratio < 0.05 ? ratio.toFixed(3) : figure(ratio)];
}

function measureDisk(part: 'log' | 'data'): Promise<Pair<number>> {
  return inTurns(async (system) => system.diskBytes(part) / MIB);
}

function measureMemory(): Promise<Pair<number>> {
  return inTurns(async (system) => (await system.process.call('memoryBytes')) / MIB);
}

async function measureLoad(): Promise<Pair<number>> {
  console.error(`${WORKLOADS.load.title} ...`);
  let theirMs = 0;
  let ourMs = 0;
  for (let left = entries / BATCH_ORDERS; left > 0; left -= LOAD_TURN_BATCHES) {
    const batches = Math.min(left, LOAD_TURN_BATCHES);
    const [theirs, ours] = await inTurns((system) => system.process.call('run', 'load', batches));
    theirMs += theirs.elapsedMs;
    ourMs += ours.elapsedMs;
  }
  return [(1_000 * entries) / theirMs, (1_000 * entries) / ourMs];
}

function variantOf(name: WorkloadName): Variant | null {
  if (WORKLOADS[name].callers > 1) return 'groups commits';
  return name === 'count' ? 'checks each row' : null;
}

/** A workload with a variant has a second row. */
async function measureWorkload(name: WorkloadName): Promise<string[][]> {
  const { title, calls } = WORKLOADS[name];
  const variant = variantOf(name);
  console.error(`${title} ...`);
  const rateOf = async (system: System): Promise<number> => {
    const { operations, elapsedMs } = await system.process.call('run', name, Math.ceil(calls * scale));
    return (1_000 * operations) / elapsedMs;
  };
  for (let turn = 0; turn < WARM_UP_TURNS; turn += 1) await inTurns(rateOf);
  const theirs: number[] = [];
  const ours: number[] = [];
  const varied: number[] = [];
  for (let turn = 0; turn < turns; turn += 1) {
    theirs.push(await rateOf(sqlite));
    ours.push(await rateOf(coterie));
    if (variant === null) continue;
    await sqlite.process.call('setVariant', variant);
    varied.push(await rateOf(sqlite));
    await sqlite.process.call('setVariant', null);
  }
  const usual = row(title, [median(theirs), median(ours)]);
  return variant === null ? [usual] : [usual, row(`The same, if SQLite ${variant}`, [median(varied), median(ours)])];
}
