/**
 * Starts an idle worker or cron in each of many namespaces of one client. Reports what each adds to the member's watches
 * and leases, to the client's heap after a garbage collection, and to the member's memory, which includes garbage.
 */
import { setTimeout } from 'node:timers/promises';
import { connect, type Namespace } from '../src/exports/coterie.ts';
import { mebibytesOf } from '../test/support/process-usage.ts';
import { TestCluster } from '../test/support/servers/cluster.ts';
import { parseFlags, positiveInteger } from './flags.ts';
import { figure, printTable } from './markdown.ts';

const SETTLE_MS = 3_000;
const BATCH = 50;
const KB_PER_MIB = 2 ** 20 / 1_000;
const KINDS: Record<string, (tenant: Namespace) => unknown> = {
  Watch: (tenant) =>
    void tenant
      .watch('key')
      [Symbol.asyncIterator]()
      .next()
      .catch(() => {}), // it ends with the store
  Worker: (tenant) => tenant.queue('jobs').work(() => {}),
  Cron: (tenant) => tenant.cron('report', '0 0 1 1 *', () => {}),
};

const flags = parseFlags({
  usage: 'idle-tenants [--tenants 1000]',
  quick: '--tenants 5',
  options: { tenants: { type: 'string', default: '1000' } },
});
const tenants = positiveInteger('--tenants', flags.tenants);

async function measure(start: (tenant: Namespace) => unknown): Promise<string[]> {
  const cluster = await TestCluster.start(1);
  const member = cluster.node('a');
  try {
    await using store = connect(member.client, { timeoutMs: 60_000 });
    const startAndSample = async (from: number, to: number): Promise<number[]> => {
      for (let tenant = from; tenant < to; tenant += 1) {
        await start(store.namespace(`${tenant}/`));
        if (tenant % BATCH === 0) await store.put('paced', '');
      }
      await setTimeout(SETTLE_MS);
      const metrics = await (await fetch(`http://${member.client}/metrics`)).text();
      const watches = Number(/^etcd_debugging_mvcc_watcher_total (\d+)/m.exec(metrics)?.[1]);
      const { leases = 0 } = await store.status();
      globalThis.gc?.();
      return [watches, leases, process.memoryUsage().heapUsed / 1_000, mebibytesOf(member.pid) * KB_PER_MIB];
    };
    const before = await startAndSample(0, BATCH);
    const after = await startAndSample(BATCH, BATCH + tenants);
    return after.map((value, at) => figure((value - (before[at] ?? Number.NaN)) / tenants));
  } finally {
    await cluster.close();
  }
}

const rows: string[][] = [];
for (const [kind, start] of Object.entries(KINDS)) rows.push([kind, ...(await measure(start))]);
printTable(['For each tenant', 'Watches', 'Leases', "Client's heap, kB", "Member's memory, kB"], rows);
