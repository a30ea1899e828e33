/** How long a closing member c waits for a handover that never finishes, on a fake clock. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { handOver } from './handover.ts';

async function close({ predecessor = 'c', down = [] as string[], replicas = ['a', 'b', 'c'], leader = 'a' }) {
  let nowMs = 0;
  const successors = new Map([['next', { predecessor, isTakingOver: true }]]);
  const membership = { ...membershipOf(['a', 'b', 'c']), learners: ['next'], successors };
  const map = { groups: new Map([[1, { replicas, move: null }]]) };
  const member = {
    name: 'c',
    lifecycle: { isStopped: false },
    status: () => ({}),
    core: { election: { leader }, learner: { membership }, machine: { state: { map } } },
    environment: { now: () => nowMs, sleep: async (ms: number) => (nowMs += ms) },
    changeMembers: async () => (down.includes(predecessor) ? 'not responding' : null),
    // A silent host is noticed only after three seconds.
    reachabilityOf: (node: string) =>
      down.includes(node) && (node === 'next' || nowMs > 3_000) ? 'unreachable' : 'reachable',
  };
  const isSafe = await handOver(member as never);
  return { isSafe, seconds: Math.floor(nowMs / 1_000) };
}

test('a closing member waits only five seconds for its replacement to take over its vote, if the others form a quorum', async () => {
  assert.deepEqual(await close({}), { isSafe: true, seconds: 5 });
});

test('a closing member does not wait if its replacement is down, or if only another member is being replaced', async () => {
  assert.deepEqual(await close({ down: ['next'] }), { isSafe: true, seconds: 0 });
  assert.deepEqual(await close({ predecessor: 'b' }), { isSafe: true, seconds: 0 });
});

test('a closing member that a quorum needs waits a minute for a replacement to finish, then reports that stopping is unsafe', async () => {
  for (const cause of [
    { down: ['b'] },
    { down: ['a', 'b'], leader: null },
    { down: ['next'], replicas: ['c'] },
    { replicas: ['a', 'c'] },
    { predecessor: 'b', down: ['b'] },
  ])
    assert.deepEqual(await close(cause), { isSafe: false, seconds: 60 }, JSON.stringify(cause));
});
