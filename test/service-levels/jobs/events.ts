/** Routine operational events for a service that runs jobs. */
import assert from 'node:assert/strict';
import type { Store } from '../../../src/exports/coterie.ts';
import type { Deployment } from '../deployment.ts';
import { EVENTS as STORE_EVENTS } from '../events.ts';
import { type Service, type ServiceInstance, TTL_MS } from './service.ts';

export const OUTAGE_MS = 1.2 * TTL_MS;
/** Time between two outages: long enough for the jobs to restart, and too short for the long jobs to finish. */
export const BETWEEN_OUTAGES_MS = 4_000;
export const REPORT_MS = 200;
export const GRACE_MS = 200;
export const CLOCK_AHEAD_FOR_MS = 2_000;
export const INSTANCES_MAX = 50;
const HOUR_MS = 3_600_000;

type Event = (deployment: Deployment, service: Service) => Promise<void>;
type Machines = readonly { readonly name: string }[];

async function cut(deployment: Deployment, some: Machines, others: Machines): Promise<void> {
  const links = some.flatMap((from) => others.map((to) => [from.name, to.name] as const));
  const partition = deployment.simulation.partition([...links, ...links.map(([from, to]) => [to, from] as const)]);
  await deployment.sleep(OUTAGE_MS);
  deployment.simulation.heal(partition);
  await deployment.sleep(BETWEEN_OUTAGES_MS);
}

function busiest({ instances }: Service): ServiceInstance {
  return instances.reduce((a, b) => (b.running > a.running ? b : a));
}

async function shutDown(service: Service, instance: ServiceInstance): Promise<void> {
  await service.deregister(instance);
  await Promise.all(instance.workers.map((worker) => worker.close({ timeoutMs: GRACE_MS })));
  await instance.store.close();
}

/** Checks that a job which `store` moves to the end of a queue, in any way, still runs despite a permanent backlog. */
async function moveJobsInBacklog(deployment: Deployment, producer: Store, store: Store): Promise<void> {
  const name = `backlog-${deployment.simulation.nowMs}`;
  const [produced, queue] = [producer.queue<string>(name), store.queue<string>(name, { attempts: 1 })];
  const firstRuns = new Map<string, (job) => unknown>([
    ['postponed', (job) => job.retryAfter(100)],
    ['released', (job) => job.release()],
    ['retried', () => assert.fail('the first run fails')],
  ]);
  const ids = await produced.addMany([...firstRuns.keys()].map((id) => ({ id, value: id })));
  ids.push(await produced.add('grouped', { id: 'grouped', group: 'g' }));
  await produced.addMany([{ value: 'backlog' }, { value: 'backlog' }]);
  const handle = (job) => {
    if (job.value === 'backlog') return deployment.sleep(100).then(() => produced.add('backlog'));
    const firstRun = firstRuns.get(job.id);
    firstRuns.delete(job.id);
    return firstRun?.(job);
  };
  await using _worker = queue.work(handle, { onError: () => {} });
  await deployment.sleep(1_000);
  await queue.retry('retried');
  await deployment.sleep(2_000);
  for (const id of ids) assert.equal((await queue.get(id)).state, 'completed', `the ${id} job has starved`);
}

export const EVENTS = {
  'no event': (deployment) => deployment.sleep(2_000),

  /** Replaces the instances in two halves. The grace period is too short for long jobs and cron runs. */
  deploy: async (deployment, service) => {
    const old = [...service.instances];
    for (const half of [old.splice(0, Math.ceil(old.length / 2)), old]) {
      await Promise.all(half.map(() => service.addInstance()));
      await Promise.all(half.map((instance) => shutDown(service, instance)));
      await deployment.sleep(500);
    }
  },

  'killed instance': async (deployment, service) => {
    await service.addInstance();
    const instance = busiest(service);
    await service.deregister(instance);
    deployment.simulation.crash(instance.name);
    await deployment.sleep(TTL_MS + 1_000);
  },

  'rolling restart': STORE_EVENTS['rolling restart'],

  /** All members are partitioned from each other, so no lease expires meanwhile. */
  outage: (deployment) => cut(deployment, deployment.members, deployment.members),
  /** The instances are partitioned from the store, which keeps running and expires the workers' leases. */
  'network cut': (deployment, { instances }) => cut(deployment, instances, deployment.members),
  'one instance cut off': (deployment, service) => cut(deployment, [busiest(service)], deployment.members),

  /** One instance's clock is an hour ahead while it adds a job, and is then set back. */
  'clock ahead once': async (deployment, { instances: [{ store, stepWallClock }], load }) => {
    stepWallClock(HOUR_MS);
    const added = store.queue('unused').add('');
    await deployment.sleep(0);
    stepWallClock(-HOUR_MS);
    await added;
    await moveJobsInBacklog(deployment, load.instances[0].store, store);
  },

  /** All clocks jump ahead, stay ahead for as long as that jump, and are then set back. */
  'clocks ahead and set back': async (deployment, { instances }) => {
    for (const sign of [1, -1]) {
      for (const { stepWallClock } of instances) stepWallClock(sign * CLOCK_AHEAD_FOR_MS);
      await deployment.sleep(CLOCK_AHEAD_FOR_MS);
    }
  },

  /** A slow transaction reads the stock, which another client changes during every attempt. */
  'losing transaction': async (deployment, { instances: [{ store }], load }) => {
    const abort = new AbortController();
    const report = async (tx) => {
      const stock = await Array.fromAsync(tx.range({ prefix: 'a/stock/' }));
      await Promise.all([load.instances[0].store.increment('a/stock/delivered'), store.clock.wait(REPORT_MS)]);
      tx.put('report', String(stock.length));
    };
    void deployment.sleep(5_000).then(() => abort.abort(new Error('enough')));
    await assert.rejects(store.transact(report, { signal: abort.signal }), /enough/);
  },

  'ten times the workers': async (deployment, service) => {
    const { length } = service.instances;
    await Promise.all(Array.from({ length: Math.min(9 * length, INSTANCES_MAX) }, () => service.addInstance()));
    await deployment.sleep(2_000);
  },
} satisfies Record<string, Event>;

export type EventName = keyof typeof EVENTS;
