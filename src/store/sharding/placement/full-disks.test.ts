// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { put } from '../../machine/requests.ts';
import { REPLICA_MANAGER } from '../map.ts';
import { findFullGroups } from './disk-budget.ts';
import { Layout } from './layout.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { describeObstacles, planCoreChange, planMoves } from './policy.ts';
import { DEFAULT_SETTINGS } from './settings.ts';

const NONE = new Set();

function setDisk(store, node, freeBytes, totalBytes = 1e6) {
  const room = { type: 'room', isShort: freeBytes === 0, flushBytesMax: 1e9, disk: { freeBytes, totalBytes } };
  for (const process of [REPLICA, REPLICA_MANAGER]) store.simulation.deliver(node, process, room);
}

test('with two of five disks full, replicas move until every shard accepts writes, and then stay put', () => {
  const store = new PlacedCluster([...'ade'], [...'bc']).growBy({ bounds: ['m'], movesMax: 0 });
  store.move(2, [...'abc']);
  store.move(3, [...'cde']);
  store.put('x');
  for (const node of 'de') setDisk(store, node, 0);
  store.wait(500);
  assert.equal(store.call(put(bytes('y'), bytes('v'))).code, 'noSpace');
  assert.deepEqual(findFullGroups(store.overview()).at(-1), { group: 3, nodes: [...'de'] });
  assert.match(store.overview().obstacles.join(), /group 3 rejects writes, because d and e are low on disk.*--moves 8/);

  store.wish({ type: 'grow', settings: { movesMax: 8 } });
  store.until(() => store.held('d') + store.held('e') === 0 && store.members.voters.toSorted().join('') === 'abc');
  store.put('y');
  store.assertWhole();
  assert.deepEqual([findFullGroups(store.overview()), store.overview().obstacles], [[], []]);
  const { version } = store.map;
  store.assertNever(() => store.map.version !== version, 5_000);
});

test('replicas move off small disks before they fill, and no write fails', () => {
  // With about one seed in thirty, the moves fall behind these writes, which fill a small disk within seconds.
  const store = new PlacedCluster([...'abc'], [...'de'], { seed: 2 }).growBy({ partitions: 10 });
  const sizes = { a: 1e7, b: 1e7, c: 1e7, d: 150_000, e: 150_000 };
  for (let key = 0; key < 100; key += 1) {
    for (const [node, total] of Object.entries(sizes)) {
      const used = [...store.map.groups.keys()].map((group) => store.replica(node, group)?.machine.versions.bytes ?? 0);
      const free = total - used.reduce((sum, size) => sum + size);
      assert(free > 0, `${node} is full`);
      setDisk(store, node, free, total);
    }
    store.put(`${key}`, 'v'.repeat(4_000));
    store.wait(150);
  }
  assert(store.held('d') > 0);
});

test('no move, split or merge places a replica on a disk without space for it', () => {
  const store = new PlacedCluster([...'abc'], ['d']).growBy({ bounds: ['m'], movesMax: 0 });
  store.move(3, [...'abc']);
  store.put('x', 'v'.repeat(100_000));
  for (const node of 'bcd') setDisk(store, node, 50_000, 100_000);
  store.wait(1_000);
  assert.match(
    store.wish({ type: 'move', group: 3, to: [...'abd'] }),
    /d cannot host .* needs 200\.\d kB.* has 50\.0 kB/,
  );
  assert.match(store.wish({ type: 'split', at: 't' }), /too few nodes can host the new group/);
  assert.match(store.wish({ type: 'merge', at: 'm' }), /too few nodes can host the new group/);
  store.wish({ type: 'grow', settings: { movesMax: 8 } });
  store.wish({ type: 'drain', node: 'c' });
  store.assertNever(() => store.map.groups.get(3).replicas.includes('d'), 3_000);
  assert.match(store.overview().obstacles.join(), /group 3 .* no other node has the 200\.\d kB/);
});

test('enabling sharding waits until there is disk space for the copies, and reports why', () => {
  const store = new PlacedCluster([...'abc']);
  store.put('x', 'v'.repeat(100_000));
  for (const node of 'abc') setDisk(store, node, 50_000);
  store.wish({ type: 'grow', settings: { reportMs: 200 } });
  store.assertNever(() => store.map.groups.size > 0, 2_000);
  assert.match(store.overview().obstacles.join(), /sharding has not started.*disk space/);
  for (const node of 'abc') setDisk(store, node, 500_000);
  store.settle();
  store.assertWhole();
});

/**
 * Builds a cluster view. A null capacity simulates a node of version 0.3, which reports none. Each replica takes
 * `overhead` times its size.
 */
function viewOf(capacities, groups, overhead = 1) {
  const nodes = capacities.map((totalBytes, index) => {
    const node = `${index}`;
    const held = groups.filter(({ replicas }) => replicas.includes(node));
    const freeBytes = Math.max(0, totalBytes - overhead * held.reduce((sum, group) => sum + group.bytes, 0));
    const space = totalBytes !== null && { isLowOnSpace: freeBytes === 0, disk: { freeBytes, totalBytes } };
    const usual = { health: 'live', core: 'learner', isDraining: false };
    return { node, domain: `${index % 3}`, ...usual, isClosed: space.isLowOnSpace ?? false, ...space };
  });
  const views = groups.map((one, group) => ({ group, move: null, load: 0, isFilled: true, ...one }));
  return { settings: DEFAULT_SETTINGS, nodes, groups: views, splits: [] };
}

const domainsOf = (nodes) => new Set(nodes.map((node) => node % 3)).size;

test('nodes that do not report their free space get replicas, and lose them only when low on space', () => {
  assert.equal(new Layout(viewOf([null, null, null], [])).placeNewGroup(1e12).length, 3);
  const view = viewOf([null, null, null, null], [{ replicas: [...'012'], bytes: 1e12 }]);
  view.nodes[0].isClosed = true;
  assert.equal(planMoves(view, NONE).size, 0);
  view.nodes[0].isLowOnSpace = true;
  assert.deepEqual(planMoves(view, NONE).get(0).to, [...'123']);
});

test('a single move gives a group whose disks are all full a majority of replicas with free space', () => {
  const view = viewOf([100, 100, 100, 1e6, 1e6], [{ replicas: [...'012'], bytes: 100 }]);
  assert.deepEqual(planMoves(view, NONE).get(0).to, [...'234']);
});

test('a node that is low on space does not lose all its replicas at once', () => {
  const groups = Array.from({ length: 10 }, () => ({ replicas: [...'012'], bytes: 100 }));
  const view = viewOf([1_000, 1e6, 1e6, 1e6], groups);
  assert.equal(planMoves(view, new Set(groups.keys())).size, 1);
});

test('moves in progress count against the free space of their targets', () => {
  const groups = Array.from({ length: 3 }, () => ({ replicas: [...'012'], bytes: 100 }));
  groups[0] = { ...groups[0], replicas: [...'0123'], move: { from: [...'012'], to: [...'123'], why: 'balance' } };
  const view = viewOf([300, 300, 1e6, 550], groups);
  assert.equal(planMoves(view, NONE).size, 1);
  assert.match(describeObstacles(viewOf([300, 300, 1e6, 150], groups.slice(1), 2)).join(), /no other node has/);
});

for (const freeBytes of [3e9, 1e9]) {
  test(`nodes that share a disk with ${freeBytes / 1e9} of 100 GB free are balanced, and spread over domains`, () => {
    const movesOf = (count, replicas) => {
      const groups = Array.from({ length: count }, () => ({ replicas: [...replicas], bytes: 1e6 }));
      const view = viewOf([1e11, 1e11, 1e11, 1e11], groups);
      for (const [index, { disk }] of view.nodes.entries()) disk.freeBytes = freeBytes - index * 1e6;
      assert.equal(new Layout(view).placeNewGroup(1e6).length, 3);
      return [...planMoves(view, NONE).values()].map(({ why }) => why);
    };
    assert.deepEqual(movesOf(4, '012'), ['balance', 'balance']);
    assert.deepEqual(movesOf(1, '013'), ['diversity']);
  });
}

test('with any disk sizes, replica moves converge and fill no disk', async () => {
  const capacities = fc.array(fc.option(fc.integer({ min: 100, max: 3_000 })), { minLength: 5, maxLength: 7 });
  const group = fc.record({
    replicas: fc.shuffledSubarray([...'01234'], { minLength: 3, maxLength: 3 }),
    bytes: fc.integer({ min: 0, max: 200 }),
  });
  const overhead = fc.constantFrom(1, 1.5, 2);
  const property = fc.property(capacities, fc.array(group, { maxLength: 20 }), overhead, (sizes, first, factor) => {
    for (let [groups, rounds] = [first, 0]; ; rounds += 1) {
      const before = viewOf(sizes, groups, factor);
      const moves = planMoves(before, NONE);
      if (moves.size === 0) return;
      assert(rounds < 50, 'the moves oscillate');
      for (const [at, { to }] of moves) assert(domainsOf(to) >= domainsOf(groups[at].replicas), 'a domain is lost');
      groups = groups.map((one, at) => ({ ...one, replicas: moves.get(at)?.to ?? one.replicas }));
      for (const [at, { isLowOnSpace }] of viewOf(sizes, groups, factor).nodes.entries())
        assert(!isLowOnSpace || before.nodes[at].isLowOnSpace);
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 200 });
});

test('a move off a filling disk counts as a drain, so that it is never abandoned', () => {
  const view = viewOf([1e11, 1e11, 1e11, 1e11], [{ replicas: [...'012'], bytes: 1e9 }]);
  view.nodes[0].disk.freeBytes = 1e9;
  assert.deepEqual([...planMoves(view, NONE).values()], [{ to: [...'123'], why: 'drain' }]);
});

test('a replica or core voter stays on a filling or full disk rather than share a failure domain', () => {
  for (const capacity of [105, 100]) {
    const view = viewOf([1e6, 1e6, capacity, 1e6], [{ replicas: [...'012'], bytes: 100 }]);
    for (const node of view.nodes.slice(0, 3)) node.core = 'voter';
    assert.deepEqual([planMoves(view, NONE).size, planCoreChange(view)], [0, null]);
  }
});

test('a replica that must stay on its filling disk does not hold back the others', () => {
  const view = viewOf([1e6, 105, 105, 1e6], [{ replicas: [...'120'], bytes: 100 }]);
  view.nodes[3].domain = '2';
  assert.deepEqual(planMoves(view, NONE).get(0).to, [...'103']);
});

test('a group rejects writes rather than share a failure domain, and reports why', () => {
  const groups = [{ replicas: [...'012'], bytes: 100 }];
  const view = viewOf([1e6, 100, 100, 1e6], groups);
  assert.equal(planMoves(view, NONE).size, 0);
  assert.match(describeObstacles(view).join(), /group 0 rejects writes, because 1 and 2 are low .* failure domain/);
  const grown = viewOf([1e6, 100, 100, 1e6, 1e6], groups);
  assert.deepEqual([planMoves(grown, NONE).get(0).to, describeObstacles(grown)], [[...'024'], []]);
});

test('a replica is placed on a nearly full disk rather than in the same failure domain as another replica', () => {
  const view = viewOf([1e6, 1e6, 1e6, 1e6], [{ replicas: [...'013'], bytes: 100 }]);
  view.nodes[2].disk.freeBytes = 1_000;
  assert.equal(domainsOf(new Layout(view).placeNewGroup(100)), 3);
  assert.equal(domainsOf(planMoves(view, NONE).get(0).to), 3);
  assert.deepEqual(describeObstacles(view), []);
});

test('a group that shares a failure domain for lack of disk space is reported', () => {
  for (const capacity of [150, 0]) {
    const view = viewOf([1e6, 1e6, capacity, 1e6], [{ replicas: [...'013'], bytes: 100 }]);
    assert.match(describeObstacles(view).join(), /group 0 has replicas that share a failure domain, because 2 lacks/);
  }
});

test("if one target of a move off two full disks dies, the old replica in that target's failure domain stays", () => {
  const move = { from: [...'012'], to: [...'234'], why: 'drain' };
  const view = viewOf([100, 100, 1e6, 1e6, 1e6], [{ replicas: [...'01234'], bytes: 100, move }]);
  view.nodes[4].health = 'dead';
  assert.deepEqual(planMoves(view, NONE).get(0).to, [...'231']);
});

test('a replica stays on a filling disk rather than give one zone the majority, even if it then shares no rack', () => {
  const view = viewOf([1e6, 1e6, 105, 1e6, 1e6, 1e6], [{ replicas: [...'01234'], bytes: 100 }]);
  const domains = ['east/1', 'east/2', 'west/1', 'west/1', 'north/1', 'east/3'];
  for (const [index, node] of view.nodes.entries()) node.domain = domains[index];
  view.settings = { ...view.settings, replicas: 5 };
  assert.deepEqual([...planMoves(view, NONE).values()], []);
  view.nodes[5].domain = 'west/2';
  assert.deepEqual(planMoves(view, NONE).get(0).to, [...'01345']);
});

test('a move for diversity does not start if the copy could fill its target, which would undo the move', () => {
  const view = viewOf([1e6, 1e6, 250, 1e6], [{ replicas: [...'013'], bytes: 100 }]);
  assert.equal(planMoves(view, NONE).size, 0);
  assert.match(describeObstacles(view).join(), /group 0 has replicas that share a failure domain, because 2 lacks/);
});
