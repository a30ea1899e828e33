/** Measures one client that offers a fixed rate of small calls, after its path has become permanently slow. */
import { SendQueue } from '../../../src/replication/flow-control/send-queue.ts';
import { DEFAULT_DISK } from '../../../src/runtimes/sim/options.ts';
import type { Store } from '../../../src/store/facade/store.ts';
import { quantile } from '../../support/quantile.ts';
import type { Deployment, DeploymentOptions, Topology } from '../deployment.ts';
import { REGIONS, Regions } from '../pressure/regions.ts';

/** Duration of the load after the path becomes slow, and of its final part, which is evaluated. */
const SECONDS = { slow: 60, judged: 10 };
const VALUE = new Uint8Array(10);

const put = (store: Store, turn: number) => store.put(`a/${turn % 500}`, VALUE);
const get = (store: Store) => store.get('a/0');
const writeTwoShards = (store: Store, turn: number) =>
  store.transact((tx) => {
    for (const prefix of ['a', 't']) tx.put(`${prefix}/${turn}`, VALUE);
  });

export const WORKLOADS = {
  puts: { topology: 'single group', call: put },
  gets: { topology: 'single group', call: get },
  'puts in a shard': { topology: 'sharded', call: put },
  'gets in a shard': { topology: 'sharded', call: get },
  'transactions across shards': { topology: 'sharded', call: writeTwoShards },
} satisfies Record<string, { topology: Topology; call: (store: Store, turn: number) => Promise<unknown> }>;

interface Path {
  readonly deployment: Deployment;
  /** The client's machine. */
  readonly client: string;
  /** The distribution from which the simulator draws the latency of each disk sync. */
  readonly sync: object;
}

const CHANGES = {
  /** Sets the round-trip time of every link, including the client's. */
  'round trips': ({ deployment, client }, ms) => setRoundTrip(deployment, [...REGIONS, client], ms),
  /** Sets every member's disk sync latency, with a spread of 20% either way. */
  syncs: ({ sync }, ms) => Object.assign(sync, { minMs: 0.8 * ms, meanMs: ms, maxMs: 1.2 * ms }),
  /** Kills the leader near the client. The other two members are each in a separate region. */
  async failover({ deployment, client }, ms) {
    await deployment.erase(deployment.leader);
    setRoundTrip(deployment, [...deployment.members.map(({ name }) => name), client], ms);
  },
} satisfies Record<string, (path: Path, ms: number) => unknown>;

export interface Cell {
  readonly change: keyof typeof CHANGES;
  readonly ms: number;
  readonly timeoutMs: number;
  readonly perSecond: number;
  readonly workload: keyof typeof WORKLOADS;
  readonly protocol: 'native' | 'grpc';
  readonly reads?: DeploymentOptions['reads'];
}

/** The success rate and latency that callers saw at the end of the load. */
interface Service {
  readonly percent: number;
  /** Median latency of the successful calls, or Infinity if none succeeded. */
  readonly medianMs: number;
}

function setRoundTrip({ simulation }: Deployment, machines: readonly string[], ms: number): void {
  const links = machines.flatMap((from) => machines.filter((to) => to !== from).map((to) => [from, to] as const));
  simulation.degrade(links, { extraMs: ms / 2, loss: 0 });
}

export function measure(cell: Cell, seed = 1): Promise<Service> {
  const { change, ms, timeoutMs, perSecond, workload, protocol, reads } = cell;
  const { topology, call } = WORKLOADS[workload];
  const sync = { ...DEFAULT_DISK.sync };
  return Regions.run({ topology, protocol, seed, leader: 'a', links: null, reads, disk: { sync } }, async (regions) => {
    const instance = regions.deployment.addInstance(timeoutMs);
    const store = protocol === 'native' ? instance.store : instance.connectOverGrpc(timeoutMs);
    let turn = 0;
    const offer = (seconds: number) => regions.offer(perSecond, seconds, () => call(store, turn++));
    await put(store, 0);
    await offer(2);
    await CHANGES[change]({ deployment: regions.deployment, client: instance.name, sync }, ms);
    const judged = (await offer(SECONDS.slow)).slice(-SECONDS.judged * perSecond);
    const times = judged.filter(({ error }) => error === null).map(({ startMs, endMs }) => endMs - startMs);
    return {
      percent: Math.round((100 * times.length) / judged.length),
      medianMs: times.length === 0 ? Number.POSITIVE_INFINITY : Math.round(quantile(times, 0.5)),
    };
  });
}

/** Measures the control run, in which no client, gateway or router queues or sheds a request. */
export async function measureWithoutWindow(cell: Cell, seed?: number): Promise<Service> {
  const { add } = SendQueue.prototype;
  SendQueue.prototype.add = function (request, nowMs) {
    return add.call(this, { ...request, isExempt: true }, nowMs);
  };
  try {
    return await measure(cell, seed);
  } finally {
    SendQueue.prototype.add = add;
  }
}
