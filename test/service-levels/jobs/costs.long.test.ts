import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_WIDE, sample, seedCount } from '../../support/seeds.ts';
import { Deployment, TOPOLOGIES, type Topology } from '../deployment.ts';
import { COST_FACTOR_MAX } from './budgets.ts';

/** The load patterns. A backlog's jobs are added all at once. Each handler takes 5 ms. */
const LOADS = {
  quiet: { jobs: 10, intervalMs: 300 },
  busy: { jobs: 100, intervalMs: 20 },
  backlog: { jobs: 200, intervalMs: 0 },
};
/** Reads that a job without a group needs only if the queue is busy: one before its claim, and one with each write. */
const READS_SAVED_BY_WATCH = 3;

/**
 * Returns the requests per job under each load, including its `add`, minus the requests that idle workers send anyway.
 */
function measure(topology: Topology, seed: number, workers: number, groups: number): Promise<Record<string, number>> {
  return Deployment.run(topology, seed, async (deployment) => {
    const { meter, simulation } = deployment;
    let completed = 0;
    for (let count = 0; count < workers; count += 1) {
      const { store } = deployment.addInstance();
      const worker = store.queue('mail').work(() => store.clock.wait(5), { ttlSeconds: 600 });
      worker.on('completed', () => {
        completed += 1;
      });
    }
    const queue = deployment.addInstance().store.queue('mail');
    await deployment.sleep(2_000);
    const idlePerMs = (await meter.count(() => deployment.sleep(2_000))).requests / 2_000;
    const costs = {};
    for (const [load, { jobs, intervalMs }] of Object.entries(LOADS)) {
      const startMs = simulation.nowMs;
      completed = 0;
      const { requests } = await meter.count(async () => {
        for (let job = 0; job < jobs; job += 1) {
          void queue.add(job, { group: groups === 0 ? undefined : `group-${job % groups}` });
          await deployment.sleep(intervalMs);
        }
        await deployment.until('the jobs have completed', () => completed === jobs);
        await deployment.sleep(1_000); // let the other workers' turns to claim pass
      });
      costs[load] = (requests - idlePerMs * (simulation.nowMs - startMs)) / jobs;
    }
    return costs;
  });
}

for (let seed = 1; seed <= seedCount(1, 2); seed += 1) {
  for (const topology of TOPOLOGIES) {
    for (const groups of sample([0, 10], (count) => (count === 0) === (topology === 'sharded'))) {
      test(`seed ${seed}, ${topology}, ${groups} groups: requests per job do not grow with the number of workers`, async (t) => {
        const costs = [];
        for (const workers of IS_WIDE ? [1, 10, 50] : [1, 10])
          costs.push(await measure(topology, seed, workers, groups));
        const found = Object.keys(LOADS).map(
          (load) => `${load}: ${costs.map((cost) => cost[load].toFixed(1)).join(', ')}`,
        );
        t.diagnostic(found.join('; '));
        // A single busy worker batches the requests of its jobs, so the baseline is an isolated job.
        for (const load of Object.keys(LOADS)) {
          const reads = load === 'quiet' || groups > 0 ? 0 : READS_SAVED_BY_WATCH;
          const allowed = COST_FACTOR_MAX * (costs[0].quiet + reads);
          assert(
            Math.max(...costs.map((cost) => cost[load])) <= allowed,
            `${load} is over ${allowed}: ${found.join('; ')}`,
          );
        }
      });
    }
  }
}
