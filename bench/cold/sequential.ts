/**
 * Work that reads much of a cold store, mostly in the order of its file, and so depends on the kernel's readahead.
 *
 * - The store is embedded, except for the snapshot. There it is a server, and the new member has the same limits. The
 *   time runs until the new member votes, and the bytes are those of both.
 * - The snapshot and the sweep change the store, so they get a copy.
 * - The longest turn is the longest gap between the ticks of a 10 ms timer.
 */
import { cp, mkdtempDisposable, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from '../../test/support/ports.ts';
import { figure, printTable } from '../markdown.ts';
import { Cgroups } from './cgroups.ts';
import { ascendingKeysOf, loadedStore, makeCold, type StoreProcess, startStoreProcess } from './embedded.ts';
import { ASCENDING_PREFIX, RANDOM_PREFIX } from './entries.ts';
import { Member } from './member.ts';
import { type Outcome, secondsCell, timed } from './outcome.ts';
import type { Setup, Side } from './setup.ts';

/** Each of these keys costs a wait for the disk. */
const RANDOM_SCAN_KEYS = 4_000;

interface Result extends Outcome {
  /** NaN if it was not measured. */
  readonly longestTurnMs: number;
}

/** Gets the directory of a store that is closed and cold. */
type Measure = (setup: Setup, side: Side, directory: string) => Promise<Result>;

interface Scenario {
  readonly title: string;
  readonly measure: Measure;
  readonly changesStore?: true;
}

export const SEQUENTIAL_SCENARIOS: Readonly<Record<string, Scenario>> = {
  backup: { title: 'Backup', measure: onOpenStore((store) => store.call('backup')) },
  snapshot: { title: 'Snapshot to a new member', measure: measureSnapshot, changesStore: true },
  watch: { title: 'Watch from the first revision', measure: onOpenStore((store, keys) => store.call('replay', keys)) },
  sweep: { title: 'First sweep', measure: onOpenStore((store) => store.call('sweep')), changesStore: true },
  ascending: {
    title: 'Scan of the ascending keys',
    measure: onOpenStore((store, keys) => store.call('scan', ASCENDING_PREFIX, ascendingKeysOf(keys))),
  },
  random: {
    title: `Scan of up to ${figure(RANDOM_SCAN_KEYS)} random keys`,
    measure: onOpenStore((store, keys) => store.call('scan', RANDOM_PREFIX, Math.min(keys, RANDOM_SCAN_KEYS))),
  },
  check: { title: '`open()` that checks the file', measure: measureCheck },
};

export async function measureSequential(setup: Setup, sides: readonly Side[], names: readonly string[]): Promise<void> {
  const rows: string[][] = [];
  for (const [name, scenario] of Object.entries(SEQUENTIAL_SCENARIOS)) {
    if (!names.includes(name)) continue;
    let first: Result | null = null;
    for (const side of sides) {
      const result = await run(setup, side, scenario);
      console.error(`sequential/${name}, ${side.title}: ${secondsCell(result)} s`);
      const ratio = first?.failure === null && result.failure === null ? result.seconds / first.seconds : Number.NaN;
      const figures = [result.readBytes / 1e6, result.longestTurnMs, ratio].map(figure);
      rows.push([`${scenario.title}, ${side.title}`, secondsCell(result), ...figures]);
      first ??= result;
    }
  }
  printTable(['Cold store', 'Seconds', 'MB read', 'Longest turn, ms', 'Ratio of seconds'], rows);
}

async function run(setup: Setup, side: Side, { measure, changesStore }: Scenario): Promise<Result> {
  const loaded = await loadedStore(setup);
  await makeCold(side, loaded);
  if (!changesStore) return await measure(setup, side, loaded);
  await using copy = await mkdtempDisposable(join(setup.scratch, 'copy-'));
  await cp(loaded, copy.path, { recursive: true });
  await makeCold(side, copy.path);
  return await measure(setup, side, copy.path);
}

function onOpenStore(work: (store: StoreProcess, keys: number) => Promise<void>): Measure {
  return async (setup, side, directory) => {
    using cgroups = new Cgroups(setup);
    await using store = await startStoreProcess(side.tree, cgroups);
    await store.call('open', directory);
    return await timedWithTurns(setup, cgroups, store, () => work(store, setup.keys));
  };
}

async function measureCheck(setup: Setup, side: Side, directory: string): Promise<Result> {
  // A changed timestamp causes the same check as a power failure.
  await utimes(join(directory, 'storage/data.mdb'), new Date(), new Date());
  using cgroups = new Cgroups(setup);
  await using store = await startStoreProcess(side.tree, cgroups);
  return await timedWithTurns(setup, cgroups, store, () => store.call('open', directory));
}

async function measureSnapshot(setup: Setup, side: Side, directory: string): Promise<Result> {
  await using empty = await mkdtempDisposable(join(setup.scratch, 'new-'));
  using senderCgroups = new Cgroups(setup);
  using receiverCgroups = new Cgroups(setup);
  const [senderPeer, receiverPeer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  await using sender = await Member.create(setup, side, 'a', directory);
  await using receiver = await Member.create(setup, side, 'b', empty.path);
  await sender.start(senderCgroups, [`--peer=${senderPeer}`]);
  const outcome = await timed(setup.limitMs, [senderCgroups, receiverCgroups], () =>
    receiver.join(receiverCgroups, sender, `${receiverPeer}`),
  );
  return { ...outcome, longestTurnMs: Number.NaN };
}

async function timedWithTurns(
  { limitMs }: Setup,
  cgroups: Cgroups,
  store: StoreProcess,
  work: () => Promise<void>,
): Promise<Result> {
  await store.call('longestTurnMs');
  const outcome = await timed(limitMs, [cgroups], work);
  return { ...outcome, longestTurnMs: outcome.failure === null ? await store.call('longestTurnMs') : Number.NaN };
}
