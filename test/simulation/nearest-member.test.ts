import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment, TOPOLOGIES } from '../service-levels/deployment.ts';

const ROUND_TRIP_MS = 70;

for (const topology of TOPOLOGIES) {
  test(`${topology}: clients avoid a distant member, wherever they list it`, () =>
    Deployment.run(topology, 1, async (deployment) => {
      const { simulation } = deployment;
      const assertNear = async (call) => {
        const startMs = simulation.nowMs;
        await call();
        assert(simulation.nowMs - startMs < ROUND_TRIP_MS, `${call} took ${simulation.nowMs - startMs} ms`);
      };
      for (let count = 0; count < 9; count += 1) {
        const { name, store } = deployment.addInstance();
        simulation.degrade([['a', name]], { loss: 0, extraMs: ROUND_TRIP_MS });
        await store.get('key', { consistency: 'stale' });
        await store.put('key', 'value');
        await deployment.sleep(1_500);
        await assertNear(() => store.get('key', { consistency: 'stale' }));
        if (topology === 'sharded') await assertNear(() => store.put('key', 'value'));
      }
    }));
}
