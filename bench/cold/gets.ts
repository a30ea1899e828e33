/**
 * Random gets of an embedded store, one at a time, beside SQLite with the same entries and limits.
 *
 * - `gets`: all keys are equally likely. A warm-up of a third of the measured time comes first.
 * - `hot`: nine gets in ten go to a tenth of the keys, which are spread evenly over the file. Each process has half as
 *   much memory again, so that these rows fit. If the kernel keeps them, fewer than one get in ten reads from the disk.
 *   The warm-up lasts until the process has read twice its memory from the disk, because the kernel chooses which
 *   pages to keep only once the cache is full. If that takes too long, the row says so.
 */
import { join } from 'node:path';
import { dropFromPageCache } from '../../test/support/cold-reads.ts';
import { Child } from '../child.ts';
import { figure, printTable } from '../markdown.ts';
import { Cgroups } from './cgroups.ts';
import { loadedStore, makeCold, startStoreProcess } from './embedded.ts';
import { prepared } from './prepared.ts';
import type { Setup, Side } from './setup.ts';
import type { SqliteCalls } from './sqlite-process.ts';

const WARM_UPS_MAX = 100;

interface Load {
  readonly title: string;
  /** Share of the gets that go to the hot keys. */
  readonly hotShare: number;
  readonly memoryBytes: number;
  readonly warmUpMs: number;
  /** The warm-up is repeated until this much has been read from the disk, at most `WARM_UPS_MAX` times. */
  readonly warmUpBytes: number;
  readonly measuredMs: number;
}

interface Rate {
  readonly title: string;
  readonly perSecond: number;
  readonly readsPerGet: number;
  readonly bytesPerGet: number;
}

export function measureGets(setup: Setup, sides: readonly Side[]): Promise<void> {
  return measureLoad(setup, sides, {
    title: 'Cold random gets (target ratio 0.6)',
    hotShare: 0,
    memoryBytes: setup.memoryBytes,
    warmUpMs: setup.durationMs / 3,
    warmUpBytes: 0,
    measuredMs: setup.durationMs,
  });
}

export function measureHotGets(setup: Setup, sides: readonly Side[]): Promise<void> {
  const memoryBytes = 1.5 * setup.memoryBytes;
  return measureLoad(setup, sides, {
    title: `Gets with a hot tenth, in ${figure(memoryBytes / 2 ** 20)} MiB`,
    hotShare: 0.9,
    memoryBytes,
    warmUpMs: setup.durationMs / 3,
    warmUpBytes: 2 * memoryBytes,
    measuredMs: 4 * setup.durationMs,
  });
}

async function measureLoad(setup: Setup, sides: readonly Side[], load: Load): Promise<void> {
  const sqlite = await measureSqlite(setup, load);
  const rates = [sqlite];
  for (const side of sides) rates.push(await measureStore(setup, side, load));
  printTable(
    [load.title, 'Per second', 'Disk reads for each', 'kB read for each', 'Ratio to SQLite'],
    rates.map(({ title, perSecond, readsPerGet, bytesPerGet }) => [
      title,
      figure(perSecond),
      readsPerGet.toFixed(3),
      ...[bytesPerGet / 1_000, perSecond / sqlite.perSecond].map(figure),
    ]),
  );
}

async function measureSqlite(setup: Setup, load: Load): Promise<Rate> {
  const directory = await prepared(setup, `sqlite-${setup.keys}`, async (empty) => {
    await using loader = startSqliteProcess(null);
    await loader.call('open', empty);
    await loader.call('load', setup.keys);
    await loader.call('close');
  });
  dropFromPageCache(directory);
  using cgroups = new Cgroups({ ...setup, memoryBytes: load.memoryBytes });
  await using sqlite = startSqliteProcess(cgroups);
  await sqlite.call('open', directory);
  return await rateOf('SQLite', load, cgroups, (ms) => sqlite.call('getFor', setup.keys, load.hotShare, ms));
}

async function measureStore(setup: Setup, side: Side, load: Load): Promise<Rate> {
  const directory = await loadedStore(setup);
  await makeCold(side, directory);
  using cgroups = new Cgroups({ ...setup, memoryBytes: load.memoryBytes });
  await using store = await startStoreProcess(side.tree, cgroups);
  await store.call('open', directory);
  return await rateOf(side.title, load, cgroups, (ms) => store.call('getFor', setup.keys, load.hotShare, ms));
}

function startSqliteProcess(cgroups: Cgroups | null): Child<SqliteCalls> {
  const module = join(import.meta.dirname, 'sqlite-process.ts');
  return new Child(module, ['--disable-warning=ExperimentalWarning'], cgroups?.launcher);
}

async function rateOf(
  title: string,
  load: Load,
  cgroups: Cgroups,
  getFor: (durationMs: number) => Promise<number>,
): Promise<Rate> {
  console.error(`${load.title}, ${title} ...`);
  const isWarm = (): boolean => cgroups.readBytes >= load.warmUpBytes;
  await getFor(load.warmUpMs);
  for (let warmUps = 1; warmUps < WARM_UPS_MAX && !isWarm(); warmUps += 1) await getFor(load.warmUpMs);
  const remark = isWarm() ? '' : ' (warm-up incomplete)';
  const [readsBefore, bytesBefore] = [cgroups.reads, cgroups.readBytes];
  const startMs = performance.now();
  const gets = await getFor(load.measuredMs);
  return {
    title: title + remark,
    perSecond: (1_000 * gets) / (performance.now() - startMs),
    readsPerGet: (cgroups.reads - readsBefore) / gets,
    bytesPerGet: (cgroups.readBytes - bytesBefore) / gets,
  };
}
