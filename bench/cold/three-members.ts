/** Prepares and runs the cluster. Its data is too large to copy for each scenario, so the scenarios share it. */
import { randomInt } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect, type Store } from '../../src/exports/coterie.ts';
import { dropFromPageCache } from '../../test/support/cold-reads.ts';
import { isFree } from '../../test/support/ports.ts';
import { Subprocess } from '../../test/support/subprocess.ts';
import { Cgroups } from './cgroups.ts';
import { load, overwrite, randomKey } from './entries.ts';
import { Member } from './member.ts';
import { compactAll } from './operations.ts';
import { prepared } from './prepared.ts';
import type { Setup, Side } from './setup.ts';

const NAMES = ['a', 'b', 'c'];
/** Members store their peer addresses. These ports are above those of tests, and below those that the system assigns. */
const PEER_PORTS = { first: 32_100, end: 32_700 };
const PORTS_FILE = 'peer-ports.json';
/** For the calls that prepare a scenario. */
const TIMEOUT_MS = 120_000;

export interface Cluster extends AsyncDisposable {
  readonly members: readonly Member[];
  /** Empty if the members have no limits. */
  readonly cgroups: readonly Cgroups[];
  /** For a fourth member. The next scenario removes that member. */
  readonly sparePeerAddress: string;
  /** Returns a new client of all members, which is closed with the cluster. */
  connect(timeoutMs: number): Store;
  /** Runs a `coterie` command against the cluster, and discards its output. */
  command(...words: string[]): Promise<void>;
}

/**
 * Starts the cluster with limits, and with its files out of the page cache. Its only history is that of `overwrites`
 * random keys.
 */
export async function startColdCluster(setup: Setup, side: Side, overwrites: number): Promise<Cluster> {
  const directory = await prepared(setup, `cluster-${setup.keys}`, async (empty) => {
    await writeFile(join(empty, PORTS_FILE), JSON.stringify(await choosePeerPorts()));
    await withoutLimits(setup, side, empty, (store) => load(store, setup.keys, randomKey));
  });
  await withoutLimits(setup, side, directory, async (store, cluster) => {
    await removeAddedMembers(store, cluster);
    const revision = await compactAll(store);
    await Promise.all(cluster.members.map((member) => member.untilSwept(revision)));
    await overwrite(store, setup.keys, overwrites);
  });
  dropFromPageCache(directory);
  return await start(setup, side, directory, true);
}

/** Runs the cluster for `work`, and stops it cleanly, so that the next start has nothing to replay or check. */
async function withoutLimits(
  setup: Setup,
  side: Side,
  directory: string,
  work: (store: Store, cluster: Cluster) => Promise<void>,
): Promise<void> {
  await using cluster = await start(setup, side, directory, false);
  const store = cluster.connect(TIMEOUT_MS);
  await work(store, cluster);
  // A linearizable read waits until its member has caught up.
  for (const { client } of cluster.members) {
    await using own = connect(client, { timeoutMs: TIMEOUT_MS, discover: false });
    await own.get('caught-up');
  }
  await store.close();
  await Promise.all(cluster.members.map((member) => member.stop()));
}

async function start(setup: Setup, side: Side, directory: string, isLimited: boolean): Promise<Cluster> {
  const ports: number[] = JSON.parse(await readFile(join(directory, PORTS_FILE), 'utf8'));
  for (const port of ports) {
    if (!(await isFree(port))) throw new Error(`the cluster in ${directory} needs port ${port}, which is in use`);
  }
  await using started = new AsyncDisposableStack();
  const cgroups = isLimited ? NAMES.map(() => started.use(new Cgroups(setup))) : [];
  const members: Member[] = [];
  for (const name of NAMES) members.push(started.use(await Member.create(setup, side, name, join(directory, name))));
  const peers = NAMES.map((name, index) => `${name}=127.0.0.1:${ports[index]}`);
  await Promise.all(members.map((member, index) => member.start(cgroups[index] ?? null, [`--cluster=${peers}`])));
  const endpoints = members.map(({ client }) => client);
  const owned = started.move();
  return {
    members,
    cgroups,
    sparePeerAddress: `127.0.0.1:${ports[NAMES.length]}`,
    connect: (timeoutMs) => owned.use(connect(endpoints, { timeoutMs, discover: false })),
    async command(...words) {
      const program = [join(side.tree, 'src/cli/main.ts'), ...words, `--endpoints=${endpoints}`];
      const run = owned.use(new Subprocess('coterie'));
      run.spawn(process.execPath, program, { stdio: ['ignore', 'ignore', 'pipe'] });
      if ((await run.ended) !== 0) throw new Error(`coterie ${words.join(' ')} failed: ${run.complaints}`);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

/** Returns a port for each member, and a spare one. */
async function choosePeerPorts(): Promise<number[]> {
  const ports: number[] = [];
  // A random start keeps clear of another prepared cluster, whose ports are free between its scenarios.
  for (let port = randomInt(PEER_PORTS.first, PEER_PORTS.end); ports.length <= NAMES.length; port += 1)
    if (await isFree(port)) ports.push(port);
  return ports;
}

async function removeAddedMembers(store: Store, cluster: Cluster): Promise<void> {
  await store.put('started', ''); // waits for a leader
  for (const { name } of (await store.status()).members) {
    if (!NAMES.includes(name)) await cluster.command('member', 'remove', name);
  }
}
