/** Measures loads on real members, each of which is a slow machine of its own; see `slow-machine.ts`. */
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAIN } from '../../test/support/paths.ts';
import { boundsBetweenNamespaces } from '../checkout/coterie-shop.ts';
import { Child } from '../child.ts';
import { Cluster, COTERIE, type System } from '../etcd/cluster.ts';
import { growAt } from '../grow.ts';
import type { ClientCalls, RealMeasurement, Target } from './clients-process.ts';
import { type Concurrency, callersOf, describeLayout, type Layout, type Load, type Point } from './load.ts';

export interface RealPoint extends Point, RealMeasurement {
  /** Mean memory of a member at the end. */
  readonly mebibytes: number;
}

export interface Plan {
  /** The directories of the sources to compare. Their clusters run at the same time, so that they get the same noise. */
  readonly trees: readonly string[];
  readonly loads: readonly Load[];
  readonly concurrencies: readonly Concurrency[];
  /** Null to give the main threads `MAIN_THREAD_CORES` in all, so that every size keeps the machine equally busy. */
  readonly slowdown: number | null;
  readonly secondsMin: number;
  /** Skips most of the warm-up, and the waits for placement and for flushes. */
  readonly isQuick: boolean;
}

interface SlowCluster {
  readonly cluster: Cluster;
  readonly target: Target;
}

/** The members' other threads and the clients need about as much again. */
const MAIN_THREAD_CORES = 0.75;
/** By the members' clock. A step that takes this much longer than planned is stuck, for example on a lost job. */
const STEP_TIMEOUT_SECONDS = 120;
/** For each node. V8 has compiled the hot code after about this many. */
const WARM_UP_OPERATIONS = { put: 25_000, get: 25_000, checkout: 1_000 };
const WARM_UP_CONCURRENCY = { count: 216, isPerNode: true };
/** Time for placement to spread the leaders, and to reduce the core's voters. */
const SETTLE_MS = 12_000;
const SERVE_FLAGS = [
  // The members start on few cores, and must not suspect each other.
  ...['--election-timeout', '3s'],
  // A hash check would fall into some measurements, and not into others.
  ...['--hash-check-interval', '0s'],
  ...['--slow-request', '1h'],
];

/** Yields a point of each tree, for each load and concurrency. */
export async function* measureReal(layout: Layout, plan: Plan): AsyncGenerator<RealPoint[]> {
  await using started = new AsyncDisposableStack();
  const slowdown = plan.slowdown ?? Math.ceil((plan.trees.length * layout.nodes) / MAIN_THREAD_CORES);
  console.error(`${describeLayout(layout)}: starting, with 1/${slowdown} of a core for each member`);
  const clusters: SlowCluster[] = [];
  for (const tree of plan.trees) clusters.push(await startCluster(tree, layout, slowdown, started));
  if (layout.isSharded && !plan.isQuick) await sleep(SETTLE_MS);
  for (const load of plan.loads) yield* measureLoad(load, layout, clusters, plan);
}

async function* measureLoad(
  load: Load,
  layout: Layout,
  clusters: readonly SlowCluster[],
  { concurrencies, secondsMin, isQuick }: Plan,
): AsyncGenerator<RealPoint[]> {
  await using started = new AsyncDisposableStack();
  const program = join(import.meta.dirname, 'clients-process.ts');
  const sides = clusters.map((each) => ({ ...each, clients: started.use(new Child<ClientCalls>(program)) }));
  const onEachSide = <Result>(step: (side: (typeof sides)[number]) => Promise<Result>) =>
    Promise.all(
      sides.map((side) =>
        Promise.race([step(side), failAfter((STEP_TIMEOUT_SECONDS + secondsMin) * side.target.slowdown)]),
      ),
    );
  const callersAt = (concurrency: Concurrency): number => callersOf(load, concurrency, layout.nodes);
  const warmUpOperations = isQuick ? 1 : WARM_UP_OPERATIONS[load.operation] * layout.nodes;

  await onEachSide(({ clients, target }) =>
    clients.call('open', target, load, Math.max(...concurrencies.map(callersAt))),
  );
  await onEachSide(({ clients }) => clients.call('warmUp', callersAt(WARM_UP_CONCURRENCY), warmUpOperations));
  for (const concurrency of concurrencies) {
    await onEachSide(({ clients }) => clients.call('start', callersAt(concurrency)));
    yield await onEachSide(async ({ clients, cluster }) => {
      const measurement = await clients.call('measure', secondsMin, load.operation !== 'get' && !isQuick);
      const mebibytes = cluster.members.reduce((sum, member) => sum + member.ownMebibytes(), 0) / layout.nodes;
      return { load, layout, concurrency, ...measurement, mebibytes };
    });
    await onEachSide(({ clients }) => clients.call('stop'));
  }
  await onEachSide(({ clients }) => clients.call('close'));
}

async function failAfter(seconds: number): Promise<never> {
  await sleep(1_000 * seconds, null, { ref: false });
  throw new Error(`a step of the load has not ended in ${Math.round(seconds)} s`);
}

async function startCluster(
  tree: string,
  layout: Layout,
  slowdown: number,
  started: AsyncDisposableStack,
): Promise<SlowCluster> {
  const { nodes, isSharded } = layout;
  const main = join(tree, 'src/cli/main.ts');
  const directory = started.use(await mkdtempDisposable(join(tmpdir(), 'scale-'))).path;
  const cluster = await Cluster.start(withProbe(main, directory, slowdown), directory, nodes);
  started.defer(() => cluster.kill());
  if (isSharded) growAt(main, await cluster.leader(), boundsBetweenNamespaces(nodes, nodes));
  const members = cluster.members.map(({ address, pid }) => ({ address, probe: join(directory, String(pid)) }));
  return { cluster, target: { layout, slowdown, members } };
}

function withProbe(main: string, directory: string, slowdown: number): System {
  const probe = new URL(`probe.ts?${new URLSearchParams({ directory, slowdown: String(slowdown) })}`, import.meta.url);
  return {
    name: COTERIE.name,
    command: (...plan) => [
      ...COTERIE.command(...plan).flatMap((word) => (word === MAIN ? ['--import', probe.href, main] : word)),
      ...SERVE_FLAGS,
    ],
  };
}
