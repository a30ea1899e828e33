/**
 * Compares job queues: an embedded store, one Coterie server, and BullMQ on Redis with `appendfsync always`.
 * The systems take turns. Reports medians over all rounds except the first, which warms up the JIT.
 * CPU time is that of this process and the server together.
 */

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { median } from './etcd/quantile.ts';
import { parseFlags, positiveInteger, positiveNumber, usageError } from './flags.ts';
import { type BenchQueue, bullMq, embedded, type QueueSystem, server } from './jobs/systems.ts';
import { figure, printTable } from './markdown.ts';

interface Workload {
  readonly name: string;
  readonly jobs: number;
  /** Null to measure adding the jobs. */
  readonly drain: { readonly workers: number; readonly concurrency: number } | null;
  /** Number of concurrent calls that add jobs. Default: 1. */
  readonly producers?: number;
}

interface Sample {
  readonly perSecond: number;
  readonly cpuMicros: number;
  readonly transactions: number;
  readonly lostClaims: number;
}

const WORKLOADS: readonly Workload[] = [
  { name: 'Draining, 10 workers with concurrency 10', jobs: 20_000, drain: { workers: 10, concurrency: 10 } },
  { name: 'Draining, 1 worker with concurrency 100', jobs: 20_000, drain: { workers: 1, concurrency: 100 } },
  { name: 'Working, one job at a time', jobs: 2_000, drain: { workers: 1, concurrency: 1 } },
  { name: 'Adding, one job at a time', jobs: 2_000, drain: null },
  { name: 'Adding, 100 jobs at once', jobs: 20_000, drain: null, producers: 100 },
];

const flags = parseFlags({
  usage: "jobs [--rounds 3] [--scale 1] [--only '10 workers']",
  quick: '--rounds 1 --scale 0.0005',
  options: {
    rounds: { type: 'string', default: '3' },
    scale: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
  },
});
const rounds = positiveInteger('--rounds', flags.rounds);
const scale = positiveNumber('--scale', flags.scale);
const workloads = WORKLOADS.filter(({ name }) => name.includes(flags.only));
if (workloads.length === 0)
  usageError(`--only must be part of one of: ${WORKLOADS.map(({ name }) => name).join('; ')}: got ${flags.only}`);

const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
const systems: QueueSystem[] = [];
let queuesUsed = 0;
process.once('SIGINT', () => cleanUp().then(() => process.exit(130)));
try {
  systems.push(await embedded(directory));
  systems.push(await server(directory));
  const peer = await bullMq(directory);
  if (typeof peer === 'string') console.log(`BullMQ is skipped: ${peer}`);
  else systems.push(peer);
  const rows: string[][] = [];
  for (const workload of workloads) {
    const samples = new Map(systems.map((system): [QueueSystem, Sample[]] => [system, []]));
    for (let round = flags.quick ? 1 : 0; round <= rounds; round += 1) {
      for (const system of round % 2 === 0 ? systems : systems.toReversed()) {
        const sample = await measure(system, workload);
        if (round > 0) samples.get(system)?.push(sample);
      }
    }
    logCosts(workload, samples);
    rows.push(row(workload, samples, typeof peer === 'string' ? undefined : samples.get(peer)));
  }
  printTable(['Jobs per second', 'Embedded', 'One server', ...(typeof peer === 'string' ? [] : ['BullMQ'])], rows);
} finally {
  await cleanUp();
}

async function cleanUp(): Promise<void> {
  await Promise.all(systems.map((system) => system.stop()));
  await rm(directory, { recursive: true, force: true });
}

async function measure(system: QueueSystem, workload: Workload): Promise<Sample> {
  const jobs = Math.ceil(workload.jobs * scale);
  const values = Array.from({ length: jobs }, (_, value) => value);
  queuesUsed += 1;
  const queue = system.queue(`jobs-${queuesUsed}`);
  try {
    if (workload.drain === null)
      await queue.add(-1); // opens the connection
    else await queue.addMany(values);
    const before = totals(system);
    if (workload.drain === null) await add(queue, values, workload.producers ?? 1);
    else await drain(queue, jobs, workload.drain.workers, workload.drain.concurrency);
    const after = totals(system);
    return {
      perSecond: (1_000 * jobs) / (after.atMs - before.atMs),
      cpuMicros: (after.cpuMicros - before.cpuMicros) / jobs,
      transactions: (after.transactions - before.transactions) / jobs,
      lostClaims: (after.lostClaims - before.lostClaims) / jobs,
    };
  } finally {
    await queue.close();
  }
}

async function add(queue: BenchQueue, values: readonly number[], producers: number): Promise<void> {
  const rest = values.values();
  const produce = async (): Promise<void> => {
    for (const value of rest) await queue.add(value);
  };
  await Promise.all(Array.from({ length: producers }, produce));
}

/** Resolves when the completions of all jobs are stored. */
function drain(queue: BenchQueue, jobs: number, workers: number, concurrency: number): Promise<void> {
  return new Promise((resolve) => {
    let left = jobs;
    const onCompleted = (): void => {
      left -= 1;
      if (left === 0) resolve();
    };
    for (let started = 0; started < workers; started += 1) queue.work(concurrency, onCompleted);
  });
}

function totals(system: QueueSystem): Omit<Sample, 'perSecond'> & { readonly atMs: number } {
  const { user, system: kernel } = process.cpuUsage();
  const cpuMicros = user + kernel + 1e6 * system.serverCpuSeconds();
  return { atMs: performance.now(), cpuMicros, transactions: 0, lostClaims: 0, ...system.counts };
}

function medianOf(samples: readonly Sample[], field: keyof Sample): number {
  return median(samples.map((sample) => sample[field]));
}

function row(workload: Workload, samples: Map<QueueSystem, Sample[]>, peer: Sample[] | undefined): string[] {
  const cells = [...samples.values()].map((all) => {
    const perSecond = medianOf(all, 'perSecond');
    if (peer === undefined || peer === all) return figure(perSecond);
    return `${figure(perSecond)} (${figure(perSecond / medianOf(peer, 'perSecond'))})`;
  });
  return [workload.name, ...cells];
}

function logCosts(workload: Workload, samples: Map<QueueSystem, Sample[]>): void {
  for (const [{ name, counts }, all] of samples) {
    const count = (field: keyof Sample): string => medianOf(all, field).toFixed(3);
    const claims = counts === null ? '' : `, ${count('transactions')} transactions, ${count('lostClaims')} lost claims`;
    console.error(`${workload.name}, ${name}, per job: ${figure(medianOf(all, 'cpuMicros'))} µs of CPU${claims}`);
  }
}
