/** An outage fills the send windows as an overload does, but must not fail calls that could succeed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment } from '../deployment.ts';

for (const protocol of ['native', 'grpc'] as const) {
  test(`a stale read does not wait behind reads that need a leader: ${protocol}`, () =>
    Deployment.run('single group', 1, async (deployment) => {
      const instance = deployment.addInstance();
      const store = protocol === 'native' ? instance.store : instance.connectOverGrpc(5_000, 'a');
      await store.put('key', 'value');
      await deployment.sleep(500);
      for (const member of deployment.members.slice(1)) await deployment.kill(member);
      await deployment.sleep(1_000);
      const waiting = Promise.allSettled(Array.from({ length: 50 }, () => store.get('key')));
      await deployment.sleep(300);
      const startMs = deployment.simulation.nowMs;
      await store.get('key', { consistency: 'stale' });
      const waitedMs = deployment.simulation.nowMs - startMs;
      assert(waitedMs < 500, `waited ${waitedMs} ms`);
      await waiting;
    }));
}
