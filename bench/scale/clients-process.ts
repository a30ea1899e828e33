/** The clients of one real cluster. They share the members' slow clock, or they would retry early. Their CPU is not slowed. */
import assert from 'node:assert/strict';
import { createConnection } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from '../../src/exports/coterie.ts';
import { sleep } from '../../src/runtimes/host/time.ts';
import { kvService } from '../../src/store/api/kv_pb.ts';
import { put, range } from '../../src/store/machine/requests.ts';
import { inTurn, numbersBelow } from '../checkout/shop.ts';
import { serveParent } from '../child.ts';
import { Connection } from '../etcd/connection.ts';
import { Callers, type Reading, totalIncrease } from './callers.ts';
import type { Layout, Load, Measurement } from './load.ts';
import type { Counters } from './probe.ts';
import { type Phase, SlowMachine, threadCpuMs } from './slow-machine.ts';
import { checkoutWorkload, type KeyClient, keyWorkload, type Workload } from './workloads.ts';

export interface Target {
  readonly layout: Layout;
  readonly slowdown: number;
  /** Each member's client address, and the socket of its probe. */
  readonly members: readonly { readonly address: string; readonly probe: string }[];
}

export interface RealMeasurement extends Measurement {
  /** The share of the time for which a member waited for a real core. If it is high, the machine limited the rate. */
  readonly runQueueShare: number;
  /** The share of a real core that the clients used. If it is high, they limited the rate. */
  readonly clientCpuShare: number;
}

/** The steps of one load, in order. Those from `start` to `stop` can be repeated. */
export interface ClientCalls {
  /** Connects, and writes what the load needs. */
  open(target: Target, load: Load, callersMax: number): Promise<void>;
  /** Runs this many operations at the machine's full speed. */
  warmUp(callers: number, operations: number): Promise<void>;
  start(callers: number): Promise<void>;
  measure(secondsMin: number, awaitsFlushes: boolean): Promise<RealMeasurement>;
  stop(): Promise<void>;
  close(): Promise<void>;
}

const TIMEOUT_MS = 30_000;
const GRPC_CONNECTIONS_PER_NODE = 9;
/** Operations of each caller before a measurement, in which the queues reach their length. */
const RAMP_ROUNDS = 3;
/** A measurement of writes lasts until the members have flushed this share of the bytes that they wrote during it. */
const FLUSHED_SHARE_MIN = 0.8;
const POLL_MS = 100;

const connections = new AsyncDisposableStack();
let target: Target;
let workload: Workload;
let callers: Callers;

serveParent<ClientCalls>({
  async open(given, load, callersMax) {
    target = given;
    new SlowMachine(target.slowdown).enter('warmUp');
    await enter('warmUp');
    workload = await createWorkload(load, callersMax);
  },
  async warmUp(count, operations) {
    callers = new Callers(workload, count, () => performance.now());
    await callers.complete(operations);
    await callers.stop();
  },
  async start(count) {
    await enter('measure');
    callers = new Callers(workload, count, () => performance.now());
    await callers.complete(RAMP_ROUNDS * count);
  },
  async measure(secondsMin, awaitsFlushes) {
    const from = await read();
    const cpuBeforeMs = threadCpuMs();
    await Promise.all([sleep(1_000 * secondsMin), callers.complete(RAMP_ROUNDS * callers.count)]);
    let to = await read();
    while (awaitsFlushes && !hasFlushed(from, to)) to = await sleep(POLL_MS).then(read);
    const realMs = (to.atMs - from.atMs) * target.slowdown;
    return {
      ...callers.measureBetween(from, to),
      runQueueShare: totalIncrease(from, to, 'runQueueMs') / target.members.length / realMs,
      clientCpuShare: (threadCpuMs() - cpuBeforeMs) / realMs,
    };
  },
  async stop() {
    await Promise.all([callers.stop(), enter('warmUp')]);
  },
  async close() {
    await workload.verify?.();
    await connections.disposeAsync();
  },
});

function enter(phase: Phase): Promise<Counters[]> {
  return Promise.all(
    target.members.map(async ({ probe }) => JSON.parse(await text(createConnection(probe).end(phase)))),
  );
}

async function read(): Promise<Reading<Counters>> {
  return callers.read(await enter('measure'));
}

function hasFlushed(from: Reading<Counters>, to: Reading<Counters>): boolean {
  return totalIncrease(from, to, 'flushedBytes') >= FLUSHED_SHARE_MIN * totalIncrease(from, to, 'writtenBytes');
}

async function createWorkload({ operation, protocol, isHot }: Load, callersMax: number): Promise<Workload> {
  const { nodes, isSharded } = target.layout;
  const namespaces = isHot ? [nodes - 1] : numbersBelow(nodes);
  if (protocol === 'grpc') {
    assert(operation !== 'checkout', 'a checkout needs the native client');
    const clients = numbersBelow(GRPC_CONNECTIONS_PER_NODE * nodes).map(connectGrpc);
    return keyWorkload(operation, await Promise.all(clients), namespaces);
  }
  // A client for each node loads the routers evenly. The clients of one group find its leader.
  const stores = target.members.map(({ address }) =>
    connections.use(connect(address, { discover: !isSharded, timeoutMs: TIMEOUT_MS })),
  );
  if (operation === 'checkout') return checkoutWorkload(stores, nodes, callersMax);
  return keyWorkload(operation, stores, namespaces);
}

async function connectGrpc(index: number): Promise<KeyClient> {
  const connection = connections.use(await Connection.open(inTurn(target.members, index).address));
  return {
    put: (key, value) => connection.call(kvService.put, put(Buffer.from(key), value)),
    get: async (key) => (await connection.call(kvService.range, range(Buffer.from(key)))).kvs[0] ?? null,
  };
}
