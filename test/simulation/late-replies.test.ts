/** Restarts a real member in the simulator while the leader's replies to it are in flight. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../src/exports/coterie.ts';
import { simulate } from '../../src/exports/testing.ts';
import { LeaseTimeToLiveRequest } from '../../src/store/api/lease_pb.ts';
import { RunningMember } from '../../src/store/server/member/member.ts';
import { seedCount } from '../support/seeds.ts';

const DELAY_MS = 200;
const many = (call) => Promise.all(Array.from({ length: 20 }, call));

/** Runs `before` on a follower, restarts it before the replies arrive, and runs `after` on its next incarnation. */
async function acrossRestart(t, before, after) {
  const members = new Map<string, RunningMember>();
  const { onOutput } = RunningMember.prototype;
  t.mock.method(RunningMember.prototype, 'onOutput', function (process, output) {
    members.set(this.name, this);
    onOutput.call(this, process, output);
  });
  for (let seed = 1; seed <= seedCount(2, 50); seed += 1) {
    await simulate({ seed, faults: [] }, async ({ store, simulation }) => {
      const lease = await store.lease(3_600, { keepAlive: false });
      await store.put('key', 'value');
      await store.clock.wait(2_000);
      const leader = members.values().find(({ core }) => core.isLeader).name;
      const follower = members.keys().find((name) => name !== leader);
      simulation.degrade([[leader, follower]], { loss: 0, extraMs: DELAY_MS });
      await store.clock.wait(2_000);
      void before(members.get(follower), lease.id);
      await store.clock.wait(DELAY_MS / 2);
      simulation.crash(follower);
      simulation.restart(follower);
      const crashed = members.get(follower);
      while (members.get(follower) === crashed) await store.clock.wait(1);
      await after(members.get(follower));
    });
  }
}

const askForLease = (member, id) => many(() => member.call(LeaseTimeToLiveRequest.of({ id })));

test('a reply from before a restart does not answer a new read', (t) =>
  acrossRestart(t, askForLease, async (member) => {
    for (const { kvs } of await many(() => member.call(op.get('key')))) assert.equal(kvs?.length, 1);
  }));

test('a reply from before a restart does not answer a new lease query', (t) =>
  acrossRestart(t, askForLease, async (member) => {
    for (const { ttlSeconds } of await askForLease(member, 222n)) assert.equal(ttlSeconds, -1);
  }));

test('a reply from before a restart does not confirm a new membership change', (t) =>
  acrossRestart(
    t,
    (member) => member.changeMembers({ type: 'move', node: member.name, to: { peer: null, client: '' } }),
    async (member) => assert.match(String(await member.changeMembers({ type: 'promote', node: 'nobody' })), /nobody/),
  ));
