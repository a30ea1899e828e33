/**
 * Measures the memory of a member under load and afterwards, in Coterie and in etcd. Each figure is that of the largest
 * of three members.
 *
 *     node bench/memory.ts [--memory 256MiB] [--idle-seconds 25] [--quick] [--without-etcd]
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { kvService } from '../src/store/api/kv_pb.ts';
import { range } from '../src/store/machine/requests.ts';
import { call, LARGE_VALUE_BYTES, largeKey, putLargeValues } from './etcd/calls.ts';
import { Cluster, COTERIE, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { drive, workloads } from './etcd/load.ts';

interface Sample {
  readonly ownMb: number;
  readonly mappedMb: number;
  readonly seconds: number;
}

const { values: flags } = parseArgs({
  options: {
    memory: { type: 'string' },
    'idle-seconds': { type: 'string' },
    quick: { type: 'boolean' },
    'without-etcd': { type: 'boolean' },
  },
});
const SMALL_PUTS = flags.quick ? 150_000 : 600_000;
const LARGE_PUTS = flags.quick ? 1_500 : 5_000;
const READS = 40;
const KEYS_PER_READ = flags.quick ? 150 : 500;
const IDLE_SECONDS = Number(flags['idle-seconds'] ?? (flags.quick ? 20 : 25));
const SAMPLE_MS = 20;

const coterie: System = {
  name: COTERIE.name,
  command: (member, members) => [
    ...COTERIE.command(member, members),
    ...(flags.memory === undefined ? [] : ['--memory', flags.memory]),
  ],
};

const directory = await mkdtemp(join(tmpdir(), 'coterie-memory-'));
try {
  const ours = await measure(coterie);
  const theirs = flags['without-etcd'] || etcdVersion() === null ? null : await measure(ETCD);
  const table: Record<string, Record<string, number>> = {};
  for (const [phase, { ownMb, mappedMb, seconds }] of ours) {
    const etcd = theirs?.get(phase);
    table[phase] = {
      own: Math.round(ownMb),
      ...(etcd && { 'etcd own': Math.round(etcd.ownMb), ratio: Number((ownMb / etcd.ownMb).toFixed(2)) }),
      mapped: Math.round(mappedMb),
      ...(etcd && { 'etcd mapped': Math.round(etcd.mappedMb) }),
      seconds: Number(seconds.toFixed(1)),
      ...(etcd && { 'etcd seconds': Number(etcd.seconds.toFixed(1)) }),
    };
  }
  console.log(
    'Peak MB of a member. Own: heap and buffers (RssAnon). Mapped: file pages that the kernel can drop (RssFile).',
  );
  console.table(table);
} finally {
  await rm(directory, { recursive: true, force: true });
}

async function measure(system: System): Promise<Map<string, Sample>> {
  const [put] = await workloads(directory, 256);
  const cluster = await Cluster.start(system, directory);
  const { leader, others } = await cluster.roles();
  const client = new Client(leader.address, credentials.createInsecure(), { 'grpc.max_receive_message_length': -1 });
  const samples = new Map<string, Sample>();
  const peakDuring = async (phase: string, load: () => Promise<unknown>): Promise<void> => {
    const peak = { ownMb: 0, mappedMb: 0 };
    const sample = (): void => {
      for (const { ownMb, mappedMb } of [leader, ...others].map((member) => member.memory())) {
        peak.ownMb = Math.max(peak.ownMb, ownMb);
        peak.mappedMb = Math.max(peak.mappedMb, mappedMb);
      }
    };
    const timer = setInterval(sample, SAMPLE_MS);
    const beganAt = performance.now();
    await load().finally(() => clearInterval(timer));
    sample();
    samples.set(phase, { ...peak, seconds: (performance.now() - beganAt) / 1_000 });
  };
  const read = (): Promise<number> =>
    call(client, kvService.range, range(largeKey(0), { end: largeKey(KEYS_PER_READ) }));
  try {
    await peakDuring('at the start', async () => {});
    await peakDuring(`${SMALL_PUTS} puts of 256 bytes`, () =>
      drive(leader.address, put, { inFlight: 256, connections: 4 }, SMALL_PUTS),
    );
    await peakDuring(`${LARGE_PUTS} puts of 100 kB`, () => putLargeValues(client, LARGE_PUTS));
    await peakDuring(`${READS} reads of ${(KEYS_PER_READ * LARGE_VALUE_BYTES) / 1e6} MB at once`, () =>
      Promise.all(Array.from({ length: READS }, read)),
    );
    await delay(IDLE_SECONDS * 1_000);
    await peakDuring(`${IDLE_SECONDS} s later`, async () => {});
    return samples;
  } finally {
    client.close();
    await cluster.stop();
  }
}
