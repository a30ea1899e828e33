/**
 * Measures puts and gets of one key from one Node process: with `open()`, and with `connect()` to the leader of three
 * members of Coterie and of etcd. The stores take turns. Reports the medians of the rounds.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, open, type Store } from 'coterie';
import { median } from '../test/support/quantile.ts';
import { builtPackage, coterieIn } from './built-package.ts';
import { drive, type Sample } from './closed-loop.ts';
import { Cluster, ETCD, etcdVersion } from './etcd/cluster.ts';
import { parseFlags, positiveInteger, positiveNumber } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const flags = parseFlags({
  usage: 'client [--rounds 3] [--seconds 2]',
  quick: '--rounds 1 --seconds 0.02',
  options: { rounds: { type: 'string', default: '3' }, seconds: { type: 'string', default: '2' } },
});
const rounds = positiveInteger('--rounds', flags.rounds);
const seconds = positiveNumber('--seconds', flags.seconds);
const size = flags.quick ? 1 : 3;
const VALUE = new Uint8Array(256);
const COLUMNS = ['perSecond', 'p50Us', 'p99Us', 'clientCpuUs', 'serverCpuUs'] as const;

await using started = new AsyncDisposableStack();
const directory = started.use(await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'))).path;
const embedded: Store = started.use(await open(join(directory, 'embedded')));
const subjects = [{ name: 'embedded', store: embedded, serverCpuUs: async () => 0 }];
for (const system of [coterieIn(builtPackage()), ...(etcdVersion() === null ? [] : [ETCD])]) {
  const cluster = started.adopt(await Cluster.start(system, directory, size), (running) => running.kill());
  const store = started.use(connect(await cluster.leader()));
  subjects.push({ name: system.name, store, serverCpuUs: async () => 1e6 * cluster.cpuSeconds() });
}

const rows: string[][] = [];
for (const inFlight of flags.quick ? [16] : [256, 1]) {
  rows.push(...(await compare('Put', inFlight, (store) => store.put('key', VALUE))));
  rows.push(...(await compare('Get', inFlight, (store) => store.get('key'))));
}
printTable(['Load', 'Per second', 'Median µs', 'p99 µs', 'CPU µs of this process', 'Of the members'], rows);

async function compare(title: string, inFlight: number, call: (store: Store) => Promise<unknown>): Promise<string[][]> {
  const turns = subjects.map((subject) => ({ ...subject, samples: [] as Sample[] }));
  for (let round = 0; round < rounds; round += 1) {
    for (const { name, store, serverCpuUs, samples } of round % 2 === 0 ? turns : turns.toReversed()) {
      const sample = await drive(() => call(store), { inFlight, seconds, serverCpuUs });
      assert.equal(sample.failures, 0, `${title}, ${name}: ${sample.failures} calls failed`);
      samples.push(sample);
    }
  }
  return turns.map(({ name, samples }) => [
    `${title}, ${inFlight} in flight, ${name}`,
    ...COLUMNS.map((column) => figure(median(samples.map((sample) => sample[column])))),
  ]);
}
