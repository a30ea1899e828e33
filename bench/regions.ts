/**
 * Compares three members of Coterie with three of etcd, both with default settings, over delayed and limited links.
 * Member c leads, and the clients are beside the follower b. Each load of each round has a new cluster. See `--help`.
 *
 * - In every load, a client sends ten puts of 256 bytes a second, whether or not earlier ones have been answered. A
 *   second client sends the large requests. A request times out after 7 s.
 * - In the load `kill`, a client beside the leader sends five puts of 1 MB at once, and the leader is killed when most
 *   of those bytes have been sent.
 * - Links have no packet loss and no slow start, so a real link is slower.
 * - A gRPC client knows only the member in its region. `connect()` also reaches the others, over the same links.
 * - Bytes are those that members and clients send between regions, until a second after the last request has ended.
 * - Latencies are those of successful requests. A pause is a time in which no small put succeeds.
 *
 * After a kill, Coterie sends more and pauses longer than etcd: its election moves the unchosen values to the new
 * leader and back, and `connect()` resends the puts that would otherwise fail. Where little but heartbeats crosses the
 * links, it also sends more bytes.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Store } from 'coterie';
import { connectBackend } from '../src/store/client/connection.ts';
import { BackedStore } from '../src/store/facade/backed-store.ts';
import { median, quantile } from '../test/support/quantile.ts';
import { builtPackage, coterieIn } from './built-package.ts';
import { Cluster, ETCD, etcdVersion, type Member } from './etcd/cluster.ts';
import { parseFlags, positiveInteger, positiveNumber, someOf, usageError } from './flags.ts';
import { figure, printTable } from './markdown.ts';
import { LOADS, type Load, type Outcome, smallPuts } from './regions/loads.ts';
import { WideAreaNetwork } from './regions/wide-area-network.ts';

const STORE_TITLES: Readonly<Record<string, string>> = {
  native: 'Coterie, `connect()`',
  grpc: 'Coterie, gRPC',
  etcd: 'etcd',
};
const LOAD_NAMES = LOADS.map(({ name }) => name);
const USAGE = `regions [flags]

  --loads A,B               some of ${LOAD_NAMES.join(', ')}
  --stores A,B              some of native and grpc, which are Coterie's protocols, and etcd
  --rounds 3                number of rounds
  --scale 1                 factor for the duration of the loads
  --round-trips 80,150,220  milliseconds between the members a and b, a and c, and b and c
  --mbit 25                 Mbit/s of each link in each direction
  --package DIR             a built package, or a checkout to run its sources. Default: build this checkout
  --serve-flag=FLAG         for coterie serve, repeatable: --serve-flag=--reads=lease`;
/** Time for the links to drain, before a load and after it. */
const SETTLE_MS = 1_000;

const COLUMNS = {
  requests: 'Requests',
  failed: 'Failed',
  megabytes: 'MB sent',
  smallP50Ms: 'Small, median ms',
  smallP99Ms: 'p99 ms',
  pauseMs: 'Longest pause, ms',
  largeP50Ms: 'Large, median ms',
} as const;
type Result = Record<keyof typeof COLUMNS, number>;
const FIELDS = Object.keys(COLUMNS) as (keyof Result)[];

const flags = parseFlags({
  usage: USAGE,
  quick: '--rounds 1 --scale 0.05 --loads large-puts --round-trips 2,4,6 --mbit 1000',
  options: {
    loads: { type: 'string' },
    stores: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    'round-trips': { type: 'string', default: '80,150,220' },
    mbit: { type: 'string', default: '25' },
    package: { type: 'string' },
    'serve-flag': { type: 'string', multiple: true, default: [] },
  },
});
const chosen = someOf('--loads', flags.loads, LOAD_NAMES);
const rounds = positiveInteger('--rounds', flags.rounds);
const scale = positiveNumber('--scale', flags.scale);
const megabitsPerSecond = positiveNumber('--mbit', flags.mbit);
const roundTripsMs = flags['round-trips'].split(',').map((text) => positiveNumber('--round-trips', text));
if (roundTripsMs.length !== 3) usageError(`--round-trips takes three numbers (got "${flags['round-trips']}")`);
const wanted = someOf('--stores', flags.stores, Object.keys(STORE_TITLES));
const version = wanted.includes('etcd') ? etcdVersion() : null;
if (wanted.includes('etcd') && version === null) console.error('no etcd: install Go to build it, or set ETCD');
const stores = wanted.filter((store) => store !== 'etcd' || version !== null);
const packageDirectory = stores.some((store) => store !== 'etcd') ? resolve(flags.package ?? builtPackage()) : '';

const links = `round trips: ${roundTripsMs.join(', ')} ms, ${megabitsPerSecond} Mbit/s`;
console.log(`${version?.replace('Version: ', '') ?? 'no etcd'}, ${links}, rounds: ${rounds}\n`);
for (const load of LOADS.filter(({ name }) => chosen.includes(name))) await compare(load);

async function compare(load: Load): Promise<void> {
  const results = new Map(stores.map((store): [string, Result[]] => [store, []]));
  for (let round = 0; round < rounds; round++) {
    for (const [store, ofStore] of results) {
      try {
        const result = await runOnNewCluster(store, load);
        ofStore.push(result);
        console.error(`${store} ${load.name}: ${FIELDS.map((field) => `${field} ${cell(result[field])}`).join(', ')}`);
      } catch (error) {
        console.log(`FAILED, a turn of ${store}: ${error}\n`);
        process.exitCode = 1;
      }
    }
  }
  const rows = [...results].map(([store, ofStore]) => [
    STORE_TITLES[store] ?? store,
    ...FIELDS.map((field) => cell(median(ofStore.map((result) => result[field])))),
  ]);
  printTable([load.title, ...Object.values(COLUMNS)], rows);
}

async function runOnNewCluster(store: string, load: Load): Promise<Result> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'));
  using network = new WideAreaNetwork(roundTripsMs, megabitsPerSecond);
  const system = store === 'etcd' ? ETCD : coterieIn(packageDirectory, [], flags['serve-flag']);
  const cluster = await Cluster.start(system, directory.path, 3, network);
  return await measure(store, load, cluster, network).finally(() => cluster.kill());
}

async function measure(store: string, load: Load, cluster: Cluster, network: WideAreaNetwork): Promise<Result> {
  const [, follower, leader] = cluster.members;
  assert(follower !== undefined && leader !== undefined);
  await cluster.moveLeader(leader);
  await using smallClient = await connectBeside(follower, store, network);
  await using nearFollower = await connectBeside(follower, store, network);
  await using nearLeader = await connectBeside(leader, store, network);
  await Promise.all([smallClient, nearFollower, nearLeader].map((client) => client.put('connected', '')));
  const setting = { nearFollower, nearLeader, leader, seconds: load.seconds * scale, megabitsPerSecond };
  await load.prepare?.(setting);
  await delay(SETTLE_MS);

  const bytesBefore = network.sentBytes;
  const [small, large = []] = await Promise.all([
    smallPuts(smallClient, setting.seconds),
    load.largeRequests?.(setting),
  ]);
  await delay(SETTLE_MS);
  return {
    requests: small.length + large.length,
    failed: [...small, ...large].filter(({ isSuccess }) => !isSuccess).length,
    megabytes: (network.sentBytes - bytesBefore) / 1e6,
    smallP50Ms: latencyMs(small, 0.5),
    smallP99Ms: latencyMs(small, 0.99),
    pauseMs: longestPauseMs(small),
    largeP50Ms: latencyMs(large, 0.5),
  };
}

/** A gRPC client knows only the member in its region. The native client reaches the others over the links. */
async function connectBeside(member: Member, store: string, network: WideAreaNetwork): Promise<Store> {
  if (store !== 'native') return new BackedStore(connectBackend([member.address], {}));
  // The addresses that members advertise would bypass the links.
  return connect(await network.addressesFrom(member), { discover: false });
}

/** Returns a quantile of the successful requests' latencies. */
function latencyMs(outcomes: readonly Outcome[], share: number): number {
  const latenciesMs = outcomes.filter(({ isSuccess }) => isSuccess).map(({ sentMs, endedMs }) => endedMs - sentMs);
  return quantile(latenciesMs, share);
}

/** Returns the longest time without a success, from the first request until the last has ended. */
function longestPauseMs(outcomes: readonly Outcome[]): number {
  let lastSuccessMs = Math.min(...outcomes.map(({ sentMs }) => sentMs));
  let longestMs = 0;
  for (const { isSuccess, endedMs } of outcomes.toSorted((a, b) => a.endedMs - b.endedMs)) {
    longestMs = Math.max(longestMs, endedMs - lastSuccessMs);
    if (isSuccess) lastSuccessMs = endedMs;
  }
  return longestMs;
}

function cell(value: number): string {
  return Number.isInteger(value) ? value.toLocaleString('en') : figure(value);
}
