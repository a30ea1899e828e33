/**
 * Measures the time from a leader failure until a new put is acknowledged, on three-member Coterie and etcd clusters.
 * Two clients write continuously: one lists the leader first, and the other knows only the followers. The slower
 * one counts.
 *
 * The clients use `connect()`, which speaks the native protocol to Coterie and gRPC to etcd. The read mode is
 * Coterie's, so etcd has the same settings in both rows for a killed leader, and their difference is noise. With lease
 * reads, a new leader waits out the old one's lease of 250 ms.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from 'coterie';
import { median } from '../test/support/quantile.ts';
import { builtPackage, coterieIn } from './built-package.ts';
import { Cluster, ETCD, etcdVersion, type Member } from './etcd/cluster.ts';
import { Network } from './etcd/network.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

/** Interval between a client's puts, regardless of outstanding replies. */
const PUT_EVERY_MS = 5;
const CALM_MS = 1_000;
const TIMEOUT_MS = 3_000;
const VALUE = new Uint8Array(256);

/** Injects a fault, and returns a function that heals it. */
type Fault = (leader: Member, network: Network) => () => unknown;

const kill: Fault = (leader) => {
  const ended = leader.kill();
  return () => ended.then(() => leader.start());
};
const freeze: Fault = (leader) => {
  leader.signal('SIGSTOP');
  return () => leader.signal('SIGCONT');
};
const partition: Fault = (leader, network) => network.isolate(leader);

/** `serveFlags` are Coterie's. etcd always has its defaults, which include quorum reads. */
const CASES: readonly { name: string; fault: Fault; serveFlags?: readonly string[] }[] = [
  { name: 'killed', fault: kill },
  { name: 'killed, with lease reads', fault: kill, serveFlags: ['--reads', 'lease'] },
  { name: 'frozen', fault: freeze },
  { name: 'partitioned', fault: partition },
];

const flags = parseFlags({
  usage: "failover [--rounds 30] [--only 'coterie killed, with lease'] [--package DIR]",
  quick: '--rounds 1 --only partitioned',
  options: {
    rounds: { type: 'string', default: '30' },
    only: { type: 'string', default: '' },
    package: { type: 'string' },
  },
});
const roundCount = positiveInteger('--rounds', flags.rounds);
await main();

async function main(): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort());
  const packageDirectory = flags.package ?? builtPackage();
  const peers = etcdVersion() === null ? [] : [ETCD];
  const rows: string[][] = [];
  try {
    for (const { name, fault, serveFlags } of CASES) {
      const row = [name];
      for (const system of [coterieIn(packageDirectory, [], serveFlags), ...peers]) {
        if (!`${system.name} ${name}`.includes(flags.only) || interrupted.signal.aborted) {
          row.push('-', '-');
          continue;
        }
        using network = new Network();
        const cluster = await Cluster.start(system, join(directory, name), 3, fault === partition ? network : null);
        const fail = (leader: Member): (() => unknown) => fault(leader, network);
        const times = await rounds(cluster, fail, interrupted.signal).finally(() => cluster.kill());
        const slowerMs = times.map((round) => Math.max(...round));
        row.push(format(median(slowerMs)), format(Math.max(...slowerMs)));
      }
      if (row.slice(1).some((cell) => cell !== '-')) rows.push(row);
    }
    printTable(['The leader is', 'Coterie', 'Worst', ...peers.flatMap(({ name }) => [name, 'Worst'])], rows);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Returns for each round how long each client went without a write. */
async function rounds(
  cluster: Cluster,
  fail: (leader: Member) => () => unknown,
  signal: AbortSignal,
): Promise<number[][]> {
  const times: number[][] = [];
  while (times.length < roundCount && !signal.aborted) {
    const { leader, others } = await cluster.roles();
    const clients = await Promise.all([[leader, ...others], others].map(write));
    await delay((flags.quick ? 0 : CALM_MS) + 100 * Math.random()); // at any moment between two heartbeats
    if ((await cluster.leader()) === leader.address) {
      const heal = fail(leader);
      times.push(await Promise.all(clients.map(({ nextWriteMs }) => nextWriteMs())));
      await heal();
      console.error(`${times.length}/${flags.rounds} ${cluster.name}: ${times.at(-1)?.map(format).join(', ')}`);
    } else console.error(`${cluster.name} changed its leader without a fault`);
    await Promise.all(clients.map(({ stop }) => stop()));
  }
  return times;
}

async function write(
  members: readonly Member[],
): Promise<{ nextWriteMs: () => Promise<number>; stop: () => Promise<void> }> {
  const store = connect(members.map(({ address }) => address));
  const ignore = (): void => undefined;
  let onWritten = ignore;
  const put = () => store.put('key', VALUE).then(onWritten, ignore);
  await put();
  const puts = setInterval(put, PUT_EVERY_MS);
  return {
    nextWriteMs: () =>
      new Promise((resolve) => {
        const fromMs = performance.now();
        onWritten = () => resolve(Math.round(performance.now() - fromMs));
        setTimeout(resolve, TIMEOUT_MS, Number.POSITIVE_INFINITY).unref();
      }),
    stop: () => {
      clearInterval(puts);
      return store.close();
    },
  };
}

function format(ms: number): string {
  return ms === Number.POSITIVE_INFINITY ? `over ${TIMEOUT_MS / 1_000} s` : `${figure(ms)} ms`;
}
