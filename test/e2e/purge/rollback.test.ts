/**
 * A purge logs a revision jump. Release 0.10 sets the revision to a jump's target even if the store has already passed
 * it. A member may be rolled back to 0.10 with such a jump in its log, so no write may overtake the jump.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { LeaseGrantRequest } from '../../../src/store/api/lease_pb.ts';
import { put } from '../../../src/store/machine/requests.ts';
import { LONG_TIMEOUT, serveMembers } from '../../../src/store/server/served.fixture.ts';
import { eventually } from '../../support/until.ts';

/** Starts a cluster. `jumps` in the result collects the distance of each revision jump that the leader executes. */
async function start(t: TestContext) {
  const served = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const members = served.map(({ member }) => member);
  const leader = await eventually(() => members.find(({ core }) => core.isLeader));
  const follower = members.find((member) => member !== leader);
  const write = () => leader.call(put(Buffer.from('key'), Buffer.of()), LONG_TIMEOUT);
  await write();
  const { machine } = leader.core;
  const jumps: number[] = [];
  const execute = machine.executeCoreCommand.bind(machine);
  t.mock.method(machine, 'executeCoreCommand', (command) => {
    if (command.type === 'beginRecovery') jumps.push(command.revision - machine.versions.revision);
    execute(command);
  });
  return { leader, follower, write, jumps };
}

test("a write that races with a purge does not overtake the purge's revision jump", async (t) => {
  const { follower, write, jumps } = await start(t);
  assert.deepEqual((await follower.purge('all')).failures, []);
  assert.deepEqual(jumps, [1]);

  // The coordinator reads the revision once to choose its target, and again just before it jumps.
  const readStats = follower.keyspace.stats.bind(follower.keyspace);
  const stats = t.mock.method(follower.keyspace, 'stats');
  let racing: Promise<unknown> | undefined;
  stats.mock.mockImplementationOnce(() => {
    racing = write();
    return readStats();
  }, 1);
  assert.deepEqual((await follower.purge('all')).failures, []);
  assert.ok(await racing);
  assert.deepEqual(new Set(jumps), new Set([1]));
});

test('a leader proposes no revision jump if a write is in flight or has been executed meanwhile', async (t) => {
  const { leader, write, jumps } = await start(t);
  const revision = leader.core.machine.versions.revision + 1;
  const skip = () => leader.node.deliver('replica', { type: 'skipRevision', revision });
  const { term } = leader.core.leader;
  const written = write();
  while (term.proposals.size === 0 && leader.core.machine.versions.revision < revision) await setImmediate();
  skip();
  await written;
  skip();
  await write();
  assert.deepEqual(jumps, []);
});

test('a leader whose log is never idle still makes the revision jump if the commands in flight write nothing', async (t) => {
  const { leader, write, jumps } = await start(t);
  const revision = leader.core.machine.versions.revision + 1;
  const { term } = leader.core.leader;
  const grants: Promise<unknown>[] = [];
  const grant = () => grants.push(leader.call(LeaseGrantRequest.of({ ttlSeconds: 600 }), LONG_TIMEOUT));
  for (grant(); term.proposals.size === 0; grant()) await setImmediate();
  leader.node.deliver('replica', { type: 'skipRevision', revision });
  await Promise.all(grants);
  await write();
  assert.deepEqual(jumps, [1]);
});
