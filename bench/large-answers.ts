/**
 * Measures whether large responses delay other clients, in Coterie and in etcd. One client puts small keys while
 * another process reads one large range over gRPC, then reads it through `connect()`, and then sends many concurrent
 * transactions that each read 15 MB. With `connect()`, both clients use the native protocol if the store is Coterie.
 *
 *     node bench/large-answers.ts [--megabytes 205] [--transactions 160] [--quick]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { kvService } from '../src/store/api/kv_pb.ts';
import { connect } from '../src/store/client/index.ts';
import { put, range, txn } from '../src/store/machine/requests.ts';
import { bytes, call, LARGE_PREFIX, LARGE_VALUE_BYTES, largeKey, putLargeValues } from './etcd/calls.ts';
import { Cluster, COTERIE, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { median } from './etcd/quantile.ts';

const TRANSACTION_KEYS = 150;
const WARM_UP_PUTS = 200;
/** Time for both systems to write the loaded values to disk, so that only the reads delay the puts. */
const SETTLE_MS = 12_000;

const { values: flags } = parseArgs({
  options: {
    megabytes: { type: 'string', default: '205' },
    transactions: { type: 'string', default: '160' },
    /** Runs one round instead of three, and leaves out the transactions. */
    quick: { type: 'boolean' },
    /** Makes this process the client that runs `--load`, against the leader at this address. */
    reader: { type: 'string' },
    load: { type: 'string' },
  },
});
const keys = Math.ceil((Number(flags.megabytes) * 1e6) / LARGE_VALUE_BYTES);
const LOADS = {
  range: `a range of ${flags.megabytes} MB over gRPC`,
  connect: `a range of ${flags.megabytes} MB through connect()`,
  transactions: `${flags.transactions} transactions at once over 15 MB each`,
};
type Load = keyof typeof LOADS;

if (flags.reader !== undefined) await read(flags.reader);
else await compare();

async function compare(): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
  try {
    const ours = await measure(COTERIE, directory);
    if (etcdVersion() === null) return;
    for (const [load, theirsMs] of await measure(ETCD, directory))
      console.log(`slowest put during ${LOADS[load]}: ${((ours.get(load) ?? 0) / theirsMs).toFixed(2)} times etcd's`);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns the milliseconds of the slowest put during each load. */
async function measure(system: System, directory: string): Promise<Map<Load, number>> {
  const cluster = await Cluster.start(system, directory);
  const address = await cluster.leader();
  const client = new Client(address, credentials.createInsecure());
  try {
    await using store = await connect(address);
    await putLargeValues(client, keys);
    await delay(SETTLE_MS);
    const { round } = await cluster.status();
    const putOverGrpc = () => call(client, kvService.put, put(bytes('small'), bytes('value')));
    const slowest = new Map<Load, number>();
    const medianOfRounds = async (load: Load, putOne: () => Promise<unknown>): Promise<void> => {
      const rounds = new Float64Array(flags.quick ? 1 : 3);
      for (const round of rounds.keys()) rounds[round] = await slowestPut(cluster, load, putOne);
      slowest.set(load, median(rounds));
    };
    await medianOfRounds('range', putOverGrpc);
    await medianOfRounds('connect', () => store.put('small', 'value'));
    if (!flags.quick) slowest.set('transactions', await slowestPut(cluster, 'transactions', putOverGrpc));
    const { round: after } = await cluster.status();
    console.log(
      `${cluster.name.padEnd(8)} ${after === round ? 'one leader all the time' : `${after - round} elections`}`,
    );
    return slowest;
  } finally {
    client.close();
    await cluster.stop();
  }
}

async function slowestPut(cluster: Cluster, load: Load, putOne: () => Promise<unknown>): Promise<number> {
  for (let count = 0; count < WARM_UP_PUTS; count += 1) await putOne();
  const words = [...process.argv.slice(2), '--reader', await cluster.leader(), '--load', load];
  const reader = fork(import.meta.filename, words);
  let described = '';
  reader.on('message', (message) => {
    described = String(message);
  });
  const closed = once(reader, 'close');
  let slowestMs = 0;
  let puts = 0;
  let failed = 0;
  while (reader.exitCode === null && reader.signalCode === null) {
    const start = performance.now();
    await putOne().catch(() => (failed += 1));
    slowestMs = Math.max(slowestMs, performance.now() - start);
    puts += 1;
  }
  await closed;
  if (reader.exitCode !== 0) throw new Error(`the reader of ${LOADS[load]} failed`);
  const others = `${puts} other puts, ${failed} failed, slowest ${slowestMs.toFixed(0)} ms`;
  console.log(
    `${cluster.name.padEnd(8)} ${LOADS[load]}: ${described}; ${others}; ${cluster.memoryPeakMegabytes()} MB at most in a member`,
  );
  return slowestMs;
}

async function read(address: string): Promise<void> {
  const client = new Client(address, credentials.createInsecure(), { 'grpc.max_receive_message_length': -1 });
  const start = performance.now();
  const results = await Promise.allSettled(startReads(address, client));
  const answered = results.filter(({ status }) => status === 'fulfilled').length;
  const failures = new Set(results.flatMap((result) => (result.status === 'rejected' ? [result.reason.message] : [])));
  const seconds = ((performance.now() - start) / 1_000).toFixed(1);
  process.send?.(`${answered} of ${results.length} answered in ${seconds} s ${[...failures].join('; ')}`.trim());
  client.close();
  process.disconnect();
}

function startReads(address: string, client: Client): Promise<unknown>[] {
  const first = (count: number) => range(largeKey(0), { end: largeKey(count) });
  if (flags.load === 'range') return [call(client, kvService.range, first(keys))];
  if (flags.load === 'connect') return [readThroughConnect(address)];
  return Array.from({ length: Number(flags.transactions) }, (_, index) =>
    call(client, kvService.txn, txn([], [put(bytes(`txn/${index}`), bytes('1')), first(TRANSACTION_KEYS)])),
  );
}

async function readThroughConnect(address: string): Promise<void> {
  await using store = await connect(address);
  let length = 0;
  for await (const _ of store.range({ prefix: LARGE_PREFIX })) length += 1;
  if (length !== keys) throw new Error(`expected ${keys} keys, got ${length}`);
}
