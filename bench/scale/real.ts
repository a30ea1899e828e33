/** Measures what a load costs real members. Their throughput would only reflect how many cores they share. */
import { mkdtempDisposable } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from '../../src/exports/coterie.ts';
import { MAIN } from '../../test/support/paths.ts';
import type { CpuUsage } from '../../test/support/simulated-cpu.ts';
import { boundsBetweenNamespaces } from '../checkout/coterie-shop.ts';
import { Cluster, COTERIE, type Member, type System } from '../etcd/cluster.ts';
import { growAt } from '../grow.ts';
import { type Load, nameOf, type Point, pointBetween, runLoad } from './load.ts';

export interface RealPoint extends Point {
  /** Like `cpuUs`, but with the threads that write to the disk, compile and collect garbage. */
  readonly allThreadsCpuUs: number;
}

const TIMEOUT_MS = 60_000;

export async function measureReal(load: Load): Promise<RealPoint> {
  console.error(`running ${nameOf(load)} as real processes`);
  const { nodes, shards, operations } = load;
  await using started = new AsyncDisposableStack();
  const directory = started.use(await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'))).path;
  const cluster = started.adopt(await Cluster.start(withProbe(directory), directory, nodes), (running) =>
    running.kill(),
  );
  if (shards !== null) growAt(MAIN, await cluster.leader(), boundsBetweenNamespaces(shards, shards));
  const clients = cluster.members.map(({ address }) =>
    started.use(connect(address, { discover: shards === null, timeoutMs: TIMEOUT_MS })),
  );
  const readProbe = async ({ pid }: Member): Promise<CpuUsage> =>
    JSON.parse(await text(createConnection(join(directory, String(pid)))));
  const [from, to] = await runLoad(load, clients, async () => ({
    atMs: performance.now(),
    allThreadsUs: 1e6 * cluster.cpuSeconds(),
    members: await Promise.all(cluster.members.map(readProbe)),
  }));
  return { ...pointBetween(load, from, to), allThreadsCpuUs: (to.allThreadsUs - from.allThreadsUs) / operations };
}

function withProbe(directory: string): System {
  const probe = new URL('probe.ts', import.meta.url);
  probe.searchParams.set('directory', directory);
  return {
    name: COTERIE.name,
    command: (...plan) => [
      ...COTERIE.command(...plan).flatMap((word) => (word === MAIN ? ['--import', probe.href, MAIN] : word)),
      // The members share this machine's cores with the load, and must not suspect each other.
      ...['--election-timeout', '2s'],
    ],
  };
}
