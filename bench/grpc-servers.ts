/**
 * Compares the store behind three gRPC servers (grpc-js, `node:http2` and Coterie's own HTTP/2), and etcd. Each cluster
 * has three members and is loaded in turn by h2load. Reports the median round.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Cluster, COTERIE, ETCD, etcdVersion, type System } from './etcd/cluster.ts';
import { calibrate, drive, type Workload, workloads } from './etcd/load.ts';

/** Throughput, and CPU time per request summed over all three members. */
type Cost = readonly [perSecond: number, cpuMicros: number];

const VALUE_BYTES = 256;
const FIRST_REQUESTS = 4_000;

const { values: flags } = parseArgs({
  options: { rounds: { type: 'string', default: '3' }, json: { type: 'boolean' }, help: { type: 'boolean' } },
});
if (flags.help) {
  console.log('usage: npm run -s example bench/grpc-servers.ts -- [--rounds 3] [--json]');
  process.exit(0);
}

const directory = await mkdtemp(join(tmpdir(), 'coterie-grpc-servers-'));
const clusters: Cluster[] = [];
try {
  const systems = [behind('grpc-js'), behind('http2'), COTERIE, ...(etcdVersion() === null ? [] : [ETCD])];
  for (const system of systems) clusters.push(await Cluster.start(system, directory));
  const table: Record<string, Record<string, Cost>> = {};
  for (const workload of await workloads(directory, VALUE_BYTES)) {
    for (const cluster of clusters)
      await drive(await cluster.leader(), workload, { inFlight: 4, connections: 1 }, FIRST_REQUESTS);
    for (const inFlight of [1, 16, 256]) table[`${workload.name} ×${inFlight}`] = await measure(workload, inFlight);
  }
  if (flags.json) console.log(JSON.stringify(table));
  else {
    console.log('[requests a second, microseconds of processor time each]');
    console.table(table);
  }
} finally {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  await rm(directory, { recursive: true, force: true });
}

function behind(name: string): System {
  const flag = `--import=${import.meta.resolve('./etcd/library-server.ts')}?${name}`;
  return { name, command: (member, members) => COTERIE.command(member, members).toSpliced(1, 0, flag) };
}

async function measure(workload: Workload, inFlight: number): Promise<Record<string, Cost>> {
  console.error(`${workload.name} ×${inFlight} ...`);
  const concurrency = { inFlight, connections: inFlight > 16 ? 4 : 1 };
  const rates = new Map<Cluster, Cost[]>(clusters.map((cluster) => [cluster, []]));
  for (let round = 0; round < Number(flags.rounds); round += 1) {
    for (const [cluster, measured] of rates) {
      const leader = await cluster.leader();
      const requests = await calibrate(leader, workload, concurrency, { seconds: 0.7, warmUpSeconds: 0.2 });
      const { revision } = await cluster.status();
      const cpuSeconds = cluster.cpuSeconds();
      const { perSecond, bytesPerResponse } = await drive(leader, workload, concurrency, requests);
      const cpuMicros = ((cluster.cpuSeconds() - cpuSeconds) * 1e6) / requests;
      const written = (await cluster.status()).revision - revision;
      const isRight = workload.name === 'put' ? written === requests : bytesPerResponse > VALUE_BYTES;
      if (!isRight) throw new Error(`some ${workload.name}s of ${cluster.name} failed`);
      measured.push([Math.round(perSecond), Math.round(cpuMicros)]);
    }
  }
  return Object.fromEntries(
    [...rates].map(([{ name }, all]) => [name, all.sort((a, b) => a[0] - b[0])[all.length >> 1] ?? [0, 0]]),
  );
}
