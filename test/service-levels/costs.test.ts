import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COSTS, OVERHEAD_BYTES, VALUE_COPIES } from './budgets.ts';
import { Deployment, TOPOLOGIES } from './deployment.ts';
import { LARGE_VALUE, OPERATIONS } from './operations.ts';

const CALLS = 10;
const REPLICAS = 3;
/** Long enough for the work that follows a response, so that no two calls share a batch. */
const PAUSE_MS = 20;

for (const topology of TOPOLOGIES) {
  test(`${topology}: each operation stays within its requests, writes and bytes, heartbeats included`, (t) =>
    Deployment.run(topology, 1, async (deployment) => {
      const instance = deployment.addInstance();
      for (const [name, { run }] of Object.entries(OPERATIONS)) {
        await run(instance, 0);
        await deployment.sleep(500);
        const total = await deployment.meter.count(async () => {
          for (let turn = 1; turn <= CALLS; turn += 1) await run(instance, turn).then(() => deployment.sleep(PAUSE_MS));
        });
        const [requests, writes, bytes] = [total.requests / CALLS, total.writes / CALLS, total.bytes / CALLS];
        const found = `${name}: ${requests} requests, ${writes} writes, ${bytes} bytes`;
        t.diagnostic(found);
        const rounds = COSTS[name].rounds[topology];
        const valueBytes = name === 'large put' ? LARGE_VALUE.length : 0;
        // Rounding down leaves out the occasional entry of a background task.
        assert.deepEqual([requests, Math.floor(writes / REPLICAS)], [COSTS[name].requests, rounds], found);
        assert(bytes > valueBytes && bytes <= VALUE_COPIES * valueBytes + (requests + rounds) * OVERHEAD_BYTES, found);
      }
    }));
}
