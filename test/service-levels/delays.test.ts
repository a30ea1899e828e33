/** Tests for delays that occur only with unlucky timing. Each test arranges that timing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put, txn } from '../../src/store/machine/requests.ts';
import { ByHand } from '../../src/store/sharding/by-hand.fixture.ts';
import { PlacedCluster } from '../../src/store/sharding/placement/placed.fixture.ts';
import { FAILOVER, HANDOVER, UNNOTICED } from './budgets.ts';
import { Deployment } from './deployment.ts';
import { LARGE_VALUE } from './operations.ts';

const GROUP = 2;
const set = (key) => put(Buffer.from(key), LARGE_VALUE);

function assertTakesUnder(ms, { simulation }, run) {
  const startMs = simulation.nowMs;
  run();
  assert(simulation.nowMs - startMs < ms, `it took ${simulation.nowMs - startMs} ms`);
}

test('a leader that survives an outage resends its large proposals without backoff', () => {
  const store = new ByHand({ timing: { toleratedStallMs: 10_000 } });
  const leader = store.leaderOf(GROUP);
  store.call(set('b'), leader);
  const outage = store.isolate(GROUP, leader);
  const response = store.ask(set('b'), leader);
  store.wait(4_500);
  outage.lose();
  assertTakesUnder(500, store, response);
});

test('a member that stops just after it has answered a transaction leaves no locks', () =>
  Deployment.run('sharded', 1, async (deployment) => {
    const { leader: member, simulation } = deployment;
    await member.transferLeadership();
    const links = deployment.members.map(({ name }) => [member.name, name] as const);
    simulation.degrade(links, { loss: 0, extraMs: 20 });
    assert.equal((await member.call(txn([], [set('a'), set('z')]))).type, 'txn');
    await deployment.stop(member);
    await deployment.sleep(3_000);
    assert.deepEqual([...deployment.meter.fired], []);
  }));

test("after a move removes a group's leader, an existing voter leads it, and writes need no retry", () => {
  const store = new PlacedCluster([...'abc'], ['d']).growBy({ movesMax: 0 });
  store.move(GROUP, [...'abc']);
  store.put('b');
  const staying = [...'abc'].filter((node) => !store.replica(node, GROUP)?.isLeader);
  // The new voter is the first to acknowledge each step of the move.
  store.simulation.degrade(
    staying.flatMap((from) => [...'abc'].map((to) => [from, to])),
    { loss: 0, extraMs: 3 },
  );
  store.move(GROUP, [...staying, 'd']);
  store.wait(500);
  assertTakesUnder(UNNOTICED, store, () => store.put('b'));
  assert.equal(store.replica('d', GROUP)?.isLeader, false);
});

/** Writes the keys while `goesOn` returns true, and checks that watches at the members get each event promptly. */
async function assertPromptWatches(deployment, members, keys, goesOn) {
  const { simulation } = deployment;
  const { connectOverGrpc } = deployment.addInstance();
  await using store = connectOverGrpc(5_000, members[0]);
  const { revision } = await store.put('start', '');
  const writtenAtMs = new Map();
  const watch = async (member, key) => {
    await using client = connectOverGrpc(5_000, member);
    const delaysMs = [];
    for await (const change of client.watch(key, { revision })) {
      if (change.type === 'delete') return delaysMs;
      delaysMs.push(simulation.nowMs - (writtenAtMs.get(change.revision) ?? simulation.nowMs));
    }
  };
  const watches = members.flatMap((member) => keys.map((key) => watch(member, key)));
  do {
    for (const key of keys) writtenAtMs.set((await store.put(key, '')).revision, simulation.nowMs);
  } while (goesOn());
  for (const key of keys) await store.delete(key);

  for (const delaysMs of await Promise.all(watches)) {
    assert.equal(delaysMs.length, writtenAtMs.size / keys.length);
    assert(Math.max(...delaysMs) < HANDOVER, `an event came ${Math.max(...delaysMs)} ms after the put had ended`);
  }
}

test('watches fail over from a replica that a move has removed, without waiting for the shard map', () =>
  Deployment.run('sharded', 1, async (deployment) => {
    const isMoving = () => deployment.map.groups.values().some(({ move }) => move !== null);
    await deployment.sleep(6_000); // placement does not touch a group for a while after moving its leader
    await deployment.join({ isAdvertised: false });
    await deployment.until('a replica moves', isMoving);
    await assertPromptWatches(deployment, [...'abc'], ['a', 'k', 'w'], isMoving);
  }));

test('while a move is stuck, the outgoing replica serves its watches, although a remaining replica is dead', () =>
  Deployment.run('sharded', 1, async (deployment) => {
    const { simulation } = deployment;
    const move = () => deployment.map.groups.get(GROUP).move;
    await deployment.request({ type: 'grow', settings: { movesMax: 0 } });
    await deployment.join({ isAdvertised: false });
    await deployment.sleep(2_500);
    simulation.partition([...'abc'].map((node) => [node, 'd']));
    await deployment.request({ type: 'move', group: GROUP, to: [...'abd'] });
    await deployment.until('the move has begun', () => move() !== null);
    await deployment.kill(deployment.members.find(({ name }) => name === 'a'));
    await deployment.sleep(FAILOVER);
    const endMs = simulation.nowMs + 500;
    await assertPromptWatches(deployment, ['c'], ['a'], () => simulation.nowMs < endMs);
    assert.notEqual(move(), null);
  }));
