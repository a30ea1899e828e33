/** The workloads of bench/job-cost.ts. Numbers of jobs are those of one turn at `--scale 1`. */
import { setTimeout as delay } from 'node:timers/promises';
import { draining, quiet, type Workload } from '../jobs/workloads.ts';

export interface Row {
  readonly title: string;
  readonly store: 'embedded' | 'server' | 'sharded' | 'etcd';
  readonly workload: Workload['prepare'] | 'checkout';
  /** Number of queues among which the jobs are divided. Each has all the workers, on one client. Default: 1. */
  readonly queues?: number;
  /** Number of jobs that are added once, and still wait after each turn. */
  readonly backlog?: number;
  /** Whether all turns use the same queue and workers. */
  readonly keepsWorkers?: true;
}

const SCATTER_MS = 50;
/** Long enough for each worker to check its claims twice. */
const HOLD_MS = 2_000;

const tenWorkers = draining(5_000, 10, 10);
const oneWorker = draining(5_000, 1, 100);
const groups = draining(1_000, 10, 10, { groups: 100 });
const idleClients: Workload['prepare'] = (queue, size) => quiet(50, 'own', Math.ceil(30 * size.scale))(queue, size);

/** No job ends until all have started. */
const allRunning: Workload['prepare'] = (queue, size) => {
  const jobs = Math.ceil(10_000 * size.scale);
  const allStarted = Promise.withResolvers<void>();
  let started = 0;
  const handler = async (): Promise<void> => {
    started += 1;
    if (started === jobs) allStarted.resolve();
    await allStarted.promise;
    await delay(HOLD_MS);
  };
  return draining(jobs, 10, Math.ceil(jobs / 10), { handler })(queue, { ...size, scale: 1 });
};

export const ROWS: Readonly<Record<string, Row>> = {
  'ten-workers': { title: '10 workers with concurrency 10', store: 'server', workload: tenWorkers },
  'one-worker': { title: '1 worker with concurrency 100', store: 'server', workload: oneWorker },
  groups: { title: '100 groups', store: 'server', workload: groups },
  idle: { title: '50 idle clients', store: 'server', workload: idleClients, keepsWorkers: true },
  checkout: { title: 'Checkout', store: 'server', workload: 'checkout' },
  serial: { title: 'One job at a time', store: 'server', workload: draining(500, 1, 1) },
  large: {
    title: 'Values of 100 kB',
    store: 'server',
    workload: draining(300, 10, 10, { value: 'x'.repeat(100_000) }),
  },
  scattered: {
    title: `Handlers that take 0 to ${SCATTER_MS} ms`,
    store: 'server',
    workload: draining(2_500, 10, 10, { handler: () => delay(SCATTER_MS * Math.random()) }),
  },
  running: { title: '10,000 running jobs', store: 'server', workload: allRunning },
  waiting: { title: 'A million waiting jobs', store: 'server', workload: tenWorkers, backlog: 1_000_000 },
  queues: { title: '1,000 queues', store: 'server', workload: draining(5_000, 1, 10), queues: 1_000 },
  sharded: { title: '10 workers, sharded store', store: 'sharded', workload: tenWorkers },
  'etcd-busy': { title: '10 busy clients on etcd', store: 'etcd', workload: draining(2_000, 10, 10) },
  'etcd-idle': { title: '50 idle clients on etcd', store: 'etcd', workload: idleClients, keepsWorkers: true },
  'embedded-ten-workers': { title: 'Embedded, 10 workers', store: 'embedded', workload: tenWorkers },
  'embedded-one-worker': { title: 'Embedded, 1 worker', store: 'embedded', workload: oneWorker },
  'embedded-groups': { title: 'Embedded, 100 groups', store: 'embedded', workload: groups },
};
