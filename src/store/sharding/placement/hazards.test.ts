// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seedCount } from '../../../../test/support/seeds.ts';
import { address, type Event, type Message, step } from '../../../exports/kernel.ts';
import { DEFAULT_TIMING, NO_BALLOT } from '../../../exports/protocols.ts';
import { applyMapChange } from '../core/map-changes.ts';
import { NO_MAP, replicaName, type StoreMap } from '../map.ts';
import { shardableNode } from '../node.ts';
import { ReplicaManager, type ReplicaSeed } from '../replica-manager.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { Placer } from './placer.ts';

const moving = (map: StoreMap, to: string[]) =>
  applyMapChange(map, { type: 'amend', version: map.version, moves: new Map([[2, { to, why: 'operator' }]]) });
const moved = (map: StoreMap) => applyMapChange(map, { type: 'amend', version: map.version, moved: [2] });
/** Group 2 starts on c, moves away, and moves back. */
const FOUNDED = applyMapChange(NO_MAP, { type: 'grow', bounds: [], replicas: [['a'], ['c']] });
const LEFT = moved(moving(FOUNDED, ['a']));
const RETURNING = moving(LEFT, ['c']);

test('a replica manager whose shard map regresses in a crash neither bootstraps a group again nor removes a live replica', () => {
  const boot = () => new ReplicaManager({ node: 'c', domain: 'c', timing: DEFAULT_TIMING });
  const self = address('c', 'steward');
  let [steward, records]: [ReplicaManager, readonly unknown[]] = [boot(), []];
  const give = (event: Event) => step(steward, event, { self, now: 0, choose: () => 0 });
  const tell = <Told extends Message>(message: Told) =>
    give({ type: 'message', from: self, message }).flatMap((effect) => {
      if (effect.type === 'checkpoint') records = effect.records;
      if (effect.type === 'spawn') return (effect.argument as ReplicaSeed).initial === null ? 'join' : 'found';
      return effect.type === 'send' ? effect.message.type : effect.type === 'retire' ? 'retire' : [];
    });
  const show = (map: StoreMap) => tell({ type: 'core', map, leader: null, quarantined: [], declinesLeadership: false });
  const start = () => tell({ type: 'status', group: 2, lead: null, stored: null });
  const crash = () => {
    steward = boot();
    for (const record of records) give({ type: 'recover', record });
  };

  assert.deepEqual([show(FOUNDED), start(), show(LEFT)], [['found'], [], ['dismiss']]);
  assert.deepEqual(
    tell({ type: 'tombstone', group: 2, version: LEFT.version, promised: NO_BALLOT, lastSequence: 0, nextQuestion: 0 }),
    ['retire'],
  );
  crash();
  assert.deepEqual([show(FOUNDED), show(RETURNING)], [[], ['join']]);
  crash();
  assert.deepEqual([start(), show(LEFT), show(RETURNING)], [[], [], []]);
});

test('a group does not add a node whose stale shard map would still make it delete the replica', () => {
  const placer = new Placer();
  const statuses = [{ type: 'status', group: 2, lead: null, stored: null }] as const;
  const report = (node: string, { version }: StoreMap) =>
    placer.answer({ type: 'report', node, domain: node, isClosed: false, version, statuses }, RETURNING, 0);
  report('c', FOUNDED);
  assert.deepEqual(report('a', RETURNING), []);
  report('c', RETURNING);
  assert.deepEqual(report('a', RETURNING), [[2, { type: 'plan', version: RETURNING.version, voters: ['c'] }]]);
});

test("a deposed placer's map update does not change a later map", () => {
  assert.equal(applyMapChange(RETURNING, { type: 'amend', version: FOUNDED.version + 1, moved: [2] }), RETURNING);
});

function lead(cluster: PlacedCluster, heir: string): void {
  for (let attempt = 0; !cluster.replica(heir, 2)?.isLeader; attempt += 1) {
    assert(attempt < 20);
    for (const node of cluster.map.groups.get(2)?.replicas ?? [])
      cluster.simulation.deliver(node, replicaName(2), { type: 'abdicate', heir });
    cluster.wait(300);
  }
  cluster.put('k');
}

test('a lagging replica, as old leader or as candidate, forms no quorum with a removed and recreated replica', () => {
  const cluster = new PlacedCluster(['a'], ['b', 'c', 'd', 'e', 'f'], { relays: false }).growBy({
    movesMax: 0,
    replicas: 1,
  });
  const { simulation } = cluster;
  cluster.move(2, ['b', 'c', 'd']);
  lead(cluster, 'b');
  cluster.cut(['b'], ['a', 'd', 'e', 'f']);
  const apart = cluster.cut(['b'], ['c']);
  simulation.pause('b');
  cluster.put('k');
  cluster.move(2, ['d', 'e', 'f']);
  cluster.until(() => cluster.replica('c', 2) === undefined);
  cluster.cut(['c'], ['d', 'e', 'f']);
  cluster.beginMove(2, ['c', 'e', 'f']);
  cluster.until(() => cluster.replica('c', 2) !== undefined);

  simulation.heal(apart);
  simulation.resume('b');
  cluster.assertNever(() => cluster.replica('b', 2)?.holdsLease(simulation.clockMs('b')) !== false, 4_000);
  assert.deepEqual(cluster.replica('b', 2)?.learner.membership.voters.toSorted(), ['b', 'c', 'd']);
  simulation.heal();
  cluster.until(() => cluster.isAt(2, ['c', 'e', 'f']));
  cluster.assertWhole();
});

test('a group ignores stale move plans and membership changes, and a replica that moves away and back reuses no request id', () => {
  const cluster = new PlacedCluster(['a'], ['b']).growBy({ movesMax: 0, replicas: 1 });
  const { simulation } = cluster;
  cluster.move(2, ['a', 'b']);
  const late = { type: 'plan', version: cluster.map.version - 1, voters: ['a', 'b'] };
  lead(cluster, 'b');
  const first = cluster.replica('b', 2);
  assert(first !== undefined && first.lastSequence > 0);
  first.reader.nextReadIndexId += 1;
  cluster.move(2, ['a']);
  cluster.until(() => cluster.replica('b', 2) === undefined);

  simulation.crash('a');
  simulation.restart('a');
  cluster.put('k');
  const membership = () => cluster.replica('a', 2)?.learner.membership;
  simulation.deliver('a', replicaName(2), late);
  simulation.deliver('a', replicaName(2), {
    type: 'changeMembership',
    client: address('operator'),
    id: 1,
    change: { type: 'addLearner', node: 'b' },
  });
  cluster.assertNever(() => membership()?.learners.length !== 0, 1_000);
  assert.deepEqual(membership()?.removed, []);

  cluster.move(2, ['a', 'b']);
  const second = cluster.replica('b', 2);
  assert(second !== undefined && second !== first);
  assert(second.lastSequence >= first.lastSequence && second.reader.nextReadIndexId >= first.reader.nextReadIndexId);
});

test('no data is lost and every move finishes, despite crashes and redirected moves at any moment', async () => {
  const nodes = ['a', 'b', 'c', 'd', 'e'];
  for (let seed = Number(process.env['FIRST'] ?? 1); seed <= seedCount(1, 4); seed += 1) {
    const cluster = new PlacedCluster(
      nodes.slice(0, 3),
      nodes.slice(3),
      { seed, paranoid: false, network: { loss: 0.02, duplication: 0.05 } },
      { retainedBytes: 200 },
    );
    const { simulation } = cluster.growBy({ movesMax: seed % 2, deadMs: 700 });
    const some = (minLength: number) => fc.shuffledSubarray(nodes, { minLength, maxLength: 3 });
    const turns = fc.tuple(some(1), some(0), fc.nat(600), fc.nat(1_500));
    const drawn = await fc.sample(turns, { seed, numRuns: 10, plugins: [fc.unbiased()] });
    for (const [at, [to, crashed, upMs, downMs]] of drawn.entries()) {
      cluster.put(`k${at}`);
      cluster.wish(at === 5 ? { type: 'split', at: 'k7' } : { type: 'move', group: 2, to });
      cluster.wait(upMs);
      for (const node of crashed) simulation.crash(node);
      cluster.wait(downMs);
      for (const node of crashed) simulation.restart(node);
    }
    cluster.assertWhole();
    cluster.until(() =>
      [...cluster.map.groups].every(([group]) =>
        cluster.isAt(
          group,
          nodes.filter((node) => cluster.replica(node, group)),
        ),
      ),
    );
  }
});

test('a member whose replacement began before the store was sharded is drained before it is removed', () => {
  const cluster = new PlacedCluster(['a', 'b', 'c']);
  const to = { peer: null, client: '' };
  cluster.put('k');
  assert.equal(cluster.changeMembers({ type: 'join', node: 'z', to, replaces: 'c' }), null);
  cluster.growBy({ replicas: 1, bounds: ['m'] });
  cluster.put('x');
  assert(cluster.held('c') > 0);

  cluster.simulation.add('z', shardableNode({ initial: null }));
  cluster.until(() => cluster.members.removed.includes('c'));
  assert.equal(cluster.held('c'), 0);
  cluster.simulation.crash('c');
  cluster.assertWhole();
  cluster.until(() => cluster.members.voters.toSorted().join() === 'a,b,z' && cluster.members.joining.size === 0);
});
