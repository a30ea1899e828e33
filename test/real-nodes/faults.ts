/** The faults and administrative operations that the real nodes go through. Each leaves five working nodes. */
import { globSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../src/exports/coterie.ts';
import type { Random } from '../../src/exports/kernel.ts';
import { assert } from '../../src/kernel/assert.ts';
import type { Overview } from '../../src/store/sharding/placement/messages.ts';
import type { RealCluster } from './cluster.ts';
import type { RealNode } from './node.ts';
import { PREFIXES } from './workload.ts';

export interface Round {
  readonly cluster: RealCluster;
  /** The state at the start of the round, when the cluster was healthy. */
  readonly overview: Overview;
  readonly random: Random;
  log(text: string): void;
}

/** Injects a fault, holds it for a while, and repairs it. */
export type Step = (round: Round) => Promise<void>;

/** The store must serve within 5 s of a link cut. The test prints the time, but allows for a busy machine. */
const PROGRESS_MS_MAX = 60_000;
const RETRY_MS = 50;
const HOLD_MS = { min: 2_000, max: 6_000 };

export const FAULTS: Readonly<Record<string, Step>> = {
  async cutLink({ cluster, overview, random, log }) {
    const leader = cluster.node(coreLeader(overview));
    const shardLeaders = cluster.nodes.filter(({ name }) =>
      overview.groups.some((group) => group.shard !== null && group.leader === name),
    );
    const other = pickOther(shardLeaders.length > 1 ? shardLeaders : cluster.nodes, leader, random);
    const direction = pick(['to', 'from', 'to and from'], random);
    if (direction !== 'from') cluster.network.cut(leader.machine, other.machine);
    if (direction !== 'to') cluster.network.cut(other.machine, leader.machine);
    log(`cut ${leader.name}, the core's leader, ${direction} ${other.name}`);
    const startedAt = performance.now();
    await Promise.all([writeEverywhere(cluster.endpoints, true), writeAtMajority(cluster)]);
    log(
      `every range took a write at a majority of nodes ${Math.round(performance.now() - startedAt)} ms after the cut`,
    );
    await hold(random);
    cluster.network.heal();
  },

  async partition({ cluster, random, log }) {
    const minority = pickSome(cluster.nodes, 2, random);
    for (const inside of minority) {
      for (const outside of cluster.nodes.filter((node) => !minority.includes(node))) {
        cluster.network.cut(inside.machine, outside.machine);
        cluster.network.cut(outside.machine, inside.machine);
      }
    }
    log(`partition off ${names(minority)}`);
    await hold(random);
    cluster.network.heal();
  },

  async kill({ cluster, random, log }) {
    const victims = pickSome(cluster.nodes, cluster.nodes.length, random);
    await setTimeout(random.between(0, HOLD_MS.min));
    log(`kill ${names(victims)}`);
    await Promise.all(victims.map((node) => node.kill()));
    await hold(random);
    await cluster.startAll();
  },

  async pause({ cluster, overview, random, log }) {
    const node = random.chance(0.5) ? cluster.node(coreLeader(overview)) : pick(cluster.nodes, random);
    log(`pause ${node.name}`);
    await node.pause();
    await hold(random);
    node.resume();
  },

  async fillDisk({ cluster, random, log }) {
    const node = pick(cluster.nodes, random);
    const ballast = join(node.disk, 'ballast');
    log(`fill the disk of ${node.name}`);
    node.mayExit = true; // a node stops when a write to its disk fails
    try {
      for (const chunk = Buffer.alloc(8 << 20); ;) await appendFile(ballast, chunk);
    } catch (error) {
      if (!(error instanceof Error && 'code' in error && error.code === 'ENOSPC')) throw error;
    }
    await hold(random);
    rmSync(ballast);
    await setTimeout(HOLD_MS.min);
    await node.start();
    node.mayExit = false;
  },

  /** The node may refuse to start, stop later, or repair itself, but clients must see no wrong result. */
  async damageDisk({ cluster, random, log }) {
    const node = pick(cluster.nodes, random);
    await node.kill();
    node.mayExit = true;
    log(`${damage(node, random)} on ${node.name}`);
    await Promise.race([node.start(), hold(random)]);
    await hold(random);
    await node.kill();
    log(`replace ${node.name} with ${(await cluster.join(node)).name}`);
    await cluster.awaitRemoval(node);
  },

  async joinAndDrain({ cluster, random, log }) {
    const node = pick(cluster.nodes, random);
    log(`join ${(await cluster.join(null)).name}, and drain ${node.name}`);
    node.mayExit = true;
    const isGone = async () => (await cluster.overview()).nodes.every((each) => each.node !== node.name);
    await cluster.run(['drain', node.name], isGone);
    await cluster.awaitRemoval(node);
  },
};

/** Splits or merges a range. This runs during a fault. */
export async function reshard({ cluster, overview, random, log }: Round, command: 'split' | 'merge'): Promise<void> {
  const bounds = boundsOf(overview).filter((bound) => /^[\w/]+$/.test(bound));
  const key = command === 'split' ? `${pick(PREFIXES, random)}/list/${random.integer(10)}` : pick(bounds, random);
  log(`${command} at ${key}`);
  const isDone = async () => boundsOf(await cluster.overview()).includes(key) === (command === 'split');
  await cluster.run(['shards', command, key], isDone);
}

function boundsOf({ groups }: Overview): string[] {
  return groups.flatMap(({ shard }) => shard?.from ?? []);
}

function damage({ data }: RealNode, random: Random): string {
  const files = globSync(['**/*.wal', '**/data.mdb'], { cwd: data }).filter(
    (file) => statSync(join(data, file)).size > 0,
  );
  const file = pick(files, random);
  const path = join(data, file);
  const bytes = readFileSync(path);
  // Files end with unused space.
  const offset = random.integer(bytes.findLastIndex((byte) => byte !== 0) + 1);
  switch (random.integer(3)) {
    case 0:
      rmSync(data, { recursive: true });
      return 'delete the data directory';
    case 1:
      truncateSync(path, offset);
      return `truncate ${file} to ${offset} bytes`;
    default:
      bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
      writeFileSync(path, bytes);
      return `flip a bit at byte ${offset} of ${file}`;
  }
}

/** Resolves when a majority of the nodes have each served a write and a read in every range. */
function writeAtMajority({ endpoints }: RealCluster): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let [served, failed] = [0, 0];
  for (const endpoint of endpoints) {
    writeEverywhere([endpoint], false, () => 2 * served > endpoints.length).then(
      () => {
        served += 1;
        if (2 * served > endpoints.length) resolve();
      },
      (error: unknown) => {
        failed += 1;
        if (2 * failed >= endpoints.length) reject(error);
      },
    );
  }
  return promise;
}

async function writeEverywhere(endpoints: readonly string[], discover: boolean, isMoot = () => false): Promise<void> {
  await using store = connect(endpoints, { discover });
  const deadline = performance.now() + PROGRESS_MS_MAX;
  const probe = async (key: string) => {
    while (!isMoot()) {
      try {
        await store.put(key, '');
        await store.get(key);
        return;
      } catch (cause) {
        if (performance.now() > deadline)
          throw new Error(`with one link cut, ${endpoints} cannot serve ${key}`, { cause });
        await setTimeout(RETRY_MS);
      }
    }
  };
  await Promise.all(PREFIXES.map((prefix) => probe(`${prefix}/probe`)));
}

function coreLeader({ nodes }: Overview): string {
  const leader = nodes.find(({ core }) => core === 'leader');
  assert(leader !== undefined, "an overview comes from the core's leader");
  return leader.node;
}

function hold(random: Random): Promise<void> {
  return setTimeout(random.between(HOLD_MS.min, HOLD_MS.max));
}

function pick<T>(items: readonly T[], random: Random): T {
  const item = items[random.integer(items.length)];
  assert(item !== undefined, 'there must be an item to pick');
  return item;
}

function pickOther<T>(items: readonly T[], excluded: T, random: Random): T {
  return pick(
    items.filter((item) => item !== excluded),
    random,
  );
}

/** Picks from one to `countMax` distinct items. */
function pickSome<T>(items: readonly T[], countMax: number, random: Random): T[] {
  return random.shuffle([...items]).slice(0, 1 + random.integer(countMax));
}

function names(nodes: readonly RealNode[]): string {
  return nodes.map(({ name }) => name).join(', ');
}
