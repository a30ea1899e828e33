/**
 * An embedded store that fits in memory, within the same limits. It must not pay for what helps a larger store.
 * The sides take turns, with a new process in each round. The figures are medians.
 */
import { median } from '../../test/support/quantile.ts';
import { figure, printTable } from '../markdown.ts';
import { Cgroups } from './cgroups.ts';
import { loadedStore, makeCold, startStoreProcess } from './embedded.ts';
import { VALUE_BYTES } from './entries.ts';
import { timed } from './outcome.ts';
import type { Setup, Side } from './setup.ts';

/** Share of the memory that the values take. The file is about 1.6 times as large, and the process needs the rest. */
const MEMORY_SHARE = 1 / 5;
/** How often each key is read once the store is cached. */
const PASSES = 5;

const TITLES = {
  warmUpMs: 'Warm-up: open, and get each key from a cold cache, ms',
  getUs: 'Get, µs',
  backupMs: 'Backup, ms',
  cpuMs: 'CPU time of all that, ms',
};

type Round = Readonly<Record<keyof typeof TITLES, number>>;

export async function measureCached(setup: Setup, sides: readonly Side[], rounds: number): Promise<void> {
  const keys = Math.min(setup.keys, Math.floor((MEMORY_SHARE * setup.memoryBytes) / VALUE_BYTES));
  const directory = await loadedStore(setup, keys);
  const results = sides.map((side) => ({ side, measured: [] as Round[] }));
  for (let round = 1; round <= rounds; round += 1) {
    console.error(`cached, round ${round} of ${rounds} ...`);
    for (const { side, measured } of round % 2 === 0 ? results.toReversed() : results) {
      measured.push(await measureRound(setup, side, directory, keys));
    }
  }
  const rows = (Object.keys(TITLES) as (keyof Round)[]).map((name) => {
    const medians = results.map(({ measured }) => median(measured.map((round) => round[name])));
    const [earlier = Number.NaN, working = Number.NaN] = medians;
    return [TITLES[name], ...[...medians, working / earlier].map(figure)];
  });
  printTable(
    [`${figure(keys)} keys, which fit in memory`, ...sides.map(({ title }) => title), 'Ratio (target 1.05)'],
    rows,
  );
}

async function measureRound(setup: Setup, side: Side, directory: string, keys: number): Promise<Round> {
  await makeCold(side, directory);
  using cgroups = new Cgroups(setup);
  await using store = await startStoreProcess(side.tree, cgroups);
  const msOf = async (work: () => Promise<void>): Promise<number> => {
    const { seconds, failure } = await timed(setup.limitMs, [cgroups], work);
    if (failure !== null) throw new Error(`the store that fits in memory did not finish in ${side.title}: ${failure}`);
    return 1_000 * seconds;
  };
  const cpuSecondsBefore = await store.call('cpuSeconds');
  const warmUpMs = await msOf(async () => {
    await store.call('open', directory);
    await store.call('getEach', keys);
  });
  const getsMs = await msOf(async () => {
    for (let pass = 0; pass < PASSES; pass += 1) await store.call('getEach', keys);
  });
  const backupMs = await msOf(() => store.call('backup'));
  const cpuMs = 1_000 * ((await store.call('cpuSeconds')) - cpuSecondsBefore);
  return { warmUpMs, getUs: (1_000 * getsMs) / (PASSES * keys), backupMs, cpuMs };
}
