import assert from 'node:assert/strict';
import { test } from 'node:test';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { SimulatedStore } from '../support/simulated-store.ts';

test('status reports an idle group whose leader is running but has lost its followers', async () => {
  const store = new SimulatedStore({
    simulation: { seed: 1 },
    initialMembers: ['a', 'b', 'c'],
    define: (options, joins) => defineMemberNode(options, joins),
    pollMs: 100,
    waitMsMax: 60_000,
  });
  await store.run(async () => {
    await store.grow({ bounds: ['h', 'p'], replicas: 2 });
    await store.sleep(10_000); // the groups become quiescent
    const { leader } = store;
    await leader.refresh();
    const { groups } = leader.keyspace.overview;
    const followersOf = (group) => group.replicas.filter((node) => node !== group.leader);
    const stopped = groups.flatMap(followersOf).find((node) => node !== leader.name);
    assert(stopped !== undefined);
    const leaderless = async () => {
      await store.sleep(10_000);
      await leader.refresh();
      return (leader.status().unwritableGroups ?? []).map(({ group }) => group);
    };

    store.simulation.pause(stopped);
    const affected = groups.filter(({ replicas }) => replicas.includes(stopped)).map(({ group }) => group);
    assert.deepEqual(await leaderless(), affected);
    store.simulation.resume(stopped);
    assert.deepEqual(await leaderless(), []);
  });
});
