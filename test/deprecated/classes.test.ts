import assert from 'node:assert/strict';
import { test } from 'node:test';
import { multiPaxosSpec, Replica, SessionClient } from '../../src/exports/protocols.ts';
import { simulate } from '../../src/exports/testing.ts';

test("the processes of a simulated store are instances of the public classes, and not of a user's subclasses", async () => {
  class OwnReplica extends Replica {}
  await simulate({ seed: 1, members: 3, faults: [] }, async ({ store, simulation: world }) => {
    await store.put('key', 'value');
    assert.equal(world.all(Replica).length, 3);
    assert.ok(world.all(SessionClient).length >= 3);
    assert.deepEqual(world.all(OwnReplica), []);
    assert.equal(multiPaxosSpec.goals.someoneLeads(world), true);
  });
  assert.ok(Object.create(OwnReplica.prototype) instanceof OwnReplica);
  assert.ok(Object.create(OwnReplica.prototype) instanceof Replica);
  for (const other of [null, 1, {}, Object.create(SessionClient.prototype)]) assert.ok(!(other instanceof Replica));
});
