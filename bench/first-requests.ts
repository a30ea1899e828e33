/**
 * Measures a new three-member cluster's first requests against etcd's: gRPC puts, one at a time, without a warm-up.
 *
 *     node bench/first-requests.ts [--requests 5000] [--rounds 3]
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster, COTERIE, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { drive, workloads } from './etcd/load.ts';
import { median } from './etcd/quantile.ts';

const VALUE_BYTES = 256;

interface Sample {
  readonly perSecond: number;
  /** CPU time per put, summed over all members. */
  readonly cpuMicros: number;
}

const { values: flags } = parseArgs({
  options: { requests: { type: 'string', default: '5000' }, rounds: { type: 'string', default: '3' } },
});
const requests = Number(flags.requests);
const systems = etcdVersion() === null ? [COTERIE] : [COTERIE, ETCD];

const samples = new Map<System, Sample[]>(systems.map((system) => [system, []]));
for (let round = 0; round < Number(flags.rounds); round += 1) {
  for (const system of round % 2 === 0 ? systems : systems.toReversed())
    samples.get(system)?.push(await measure(system));
}
const medianOf = (system: System, field: keyof Sample): number =>
  median(samples.get(system)?.map((sample) => sample[field]) ?? []);
for (const system of systems) {
  const [perSecond, cpuMicros] = [medianOf(system, 'perSecond'), medianOf(system, 'cpuMicros')];
  const ratio = systems.includes(ETCD) ? `, ${(perSecond / medianOf(ETCD, 'perSecond')).toFixed(2)} times etcd` : '';
  console.log(
    `first ${requests} puts, ${system.name}: ${perSecond.toFixed(0)}/s${ratio}; ${cpuMicros.toFixed(0)} µs of CPU each`,
  );
}

async function measure(system: System): Promise<Sample> {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-bench-'));
  const cluster = await Cluster.start(system, directory);
  try {
    const [put] = await workloads(directory, VALUE_BYTES);
    const leader = await cluster.leader();
    const [{ revision }, cpuSeconds] = [await cluster.status(), cluster.cpuSeconds()];
    const { perSecond } = await drive(leader, put, { inFlight: 1, connections: 1 }, requests);
    const cpuMicros = (1e6 * (cluster.cpuSeconds() - cpuSeconds)) / requests;
    const written = (await cluster.status()).revision - revision;
    if (written !== requests) throw new Error(`${system.name} answered ${requests} puts and wrote ${written}`);
    return { perSecond, cpuMicros };
  } finally {
    await cluster.stop();
    await rm(directory, { recursive: true, force: true });
  }
}
