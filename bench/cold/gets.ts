/**
 * Random gets of an embedded store, one at a time, beside SQLite with the same entries and limits. A warm-up of a third
 * of the measured time comes first.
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

const WARM_UP_SHARE = 1 / 3;

interface Rate {
  readonly title: string;
  readonly perSecond: number;
  readonly bytesPerGet: number;
}

export async function measureGets(setup: Setup, sides: readonly Side[]): Promise<void> {
  const sqlite = await measureSqlite(setup);
  const rates = [sqlite];
  for (const side of sides) rates.push(await measureStore(setup, side));
  printTable(
    ['Cold random gets', 'Per second', 'kB read for each', 'Ratio to SQLite (target 0.6)'],
    rates.map(({ title, perSecond, bytesPerGet }) => [
      title,
      ...[perSecond, bytesPerGet / 1_000, perSecond / sqlite.perSecond].map(figure),
    ]),
  );
}

async function measureSqlite(setup: Setup): Promise<Rate> {
  const directory = await prepared(setup, `sqlite-${setup.keys}`, async (empty) => {
    await using loader = startSqliteProcess(null);
    await loader.call('open', empty);
    await loader.call('load', setup.keys);
    await loader.call('close');
  });
  dropFromPageCache(directory);
  using cgroups = new Cgroups(setup);
  await using sqlite = startSqliteProcess(cgroups);
  await sqlite.call('open', directory);
  return await rateOf('SQLite', setup, cgroups, (durationMs) => sqlite.call('getFor', setup.keys, durationMs));
}

async function measureStore(setup: Setup, side: Side): Promise<Rate> {
  const directory = await loadedStore(setup);
  await makeCold(side, directory);
  using cgroups = new Cgroups(setup);
  await using store = await startStoreProcess(side.tree, cgroups);
  await store.call('open', directory);
  return await rateOf(side.title, setup, cgroups, (durationMs) => store.call('getFor', setup.keys, durationMs));
}

function startSqliteProcess(cgroups: Cgroups | null): Child<SqliteCalls> {
  const module = join(import.meta.dirname, 'sqlite-process.ts');
  return new Child(module, ['--disable-warning=ExperimentalWarning'], cgroups?.launcher);
}

async function rateOf(
  title: string,
  { durationMs }: Setup,
  cgroups: Cgroups,
  getFor: (durationMs: number) => Promise<number>,
): Promise<Rate> {
  console.error(`gets, ${title} ...`);
  await getFor(WARM_UP_SHARE * durationMs);
  const bytesBefore = cgroups.readBytes;
  const startMs = performance.now();
  const gets = await getFor(durationMs);
  const perSecond = (1_000 * gets) / (performance.now() - startMs);
  return { title, perSecond, bytesPerGet: (cgroups.readBytes - bytesBefore) / gets };
}
