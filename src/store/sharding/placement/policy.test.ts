import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type ClusterView, Layout } from './layout.ts';
import { planLeaderTransfers } from './leaders.ts';
import type { GroupView, NodeView } from './messages.ts';
import { describeObstacles, planCoreChange, planMoves } from './policy.ts';
import { checkSettings, DEFAULT_SETTINGS } from './settings.ts';

const NONE = new Set<number>();
const DEAD = { health: 'dead' } as const;
const VOTER = { core: 'voter' } as const;

/** A node's domain is the first letter of its name, and a group's first replica leads. */
function surveyOf(
  nodes: string,
  groups: readonly string[],
  unusual: Record<string, Partial<NodeView>> = {},
  movesMax = 8,
): ClusterView {
  const usual = { health: 'live', core: 'learner', isDraining: false, isClosed: false } as const;
  return {
    settings: { ...DEFAULT_SETTINGS, movesMax },
    nodes: nodes.split(' ').map((node) => ({ node, domain: node.charAt(0), ...usual, ...unusual[node] })),
    groups: groups.map((names, group) => {
      const replicas = names.split(' ');
      return {
        group,
        shard: null,
        replicas,
        move: null,
        leader: replicas[0] ?? null,
        keys: 0,
        bytes: 0,
        load: 0,
        leases: 0,
        revisions: 0,
        isFilled: true,
      };
    }),
    splits: [],
  };
}

function changing(survey: ClusterView, change: (group: GroupView) => Partial<GroupView>): ClusterView {
  return { ...survey, groups: survey.groups.map((group) => ({ ...group, ...change(group) })) };
}

/** Applies planned moves until no more are planned, and lists their reasons. */
function settled(
  survey: ClusterView,
  reasons: readonly string[] = [],
): ClusterView & { readonly reasons: readonly string[] } {
  const moves = planMoves(survey, NONE);
  assert(moves.size <= survey.settings.movesMax && reasons.length <= 10 * survey.groups.length);
  if (moves.size === 0) return { ...survey, reasons };
  const after = changing(survey, ({ group, replicas }) => ({ replicas: moves.get(group)?.to ?? replicas }));
  return settled(after, [...reasons, ...moves.values().map(({ why }) => why)]);
}

function founded(nodes: string, count: number): string[] {
  const layout = new Layout(surveyOf(nodes, []));
  return Array.from({ length: count }, () => layout.placeNewGroup().join(' '));
}

const heldIn = ({ nodes, groups }: ClusterView) =>
  nodes.map(({ node }) => groups.filter(({ replicas }) => replicas.includes(node)).length);

test('moves are prioritized in this order: repair, drain, domain diversity, balance', () => {
  const groups = ['a b c', 'a b c', 'a a2 b', 'a b y', 'a b x'];
  const { reasons } = settled(surveyOf('a a2 b c d x y', groups, { x: DEAD, y: { isDraining: true } }, 1));
  assert.deepEqual([...new Set(reasons)], ['heal', 'drain', 'diversity', 'balance']);
});

test('moves in progress count against the limit, but a move whose target died is redirected regardless', () => {
  const move = { from: ['a', 'b', 'x'], to: ['a', 'b', 'c'], why: 'heal' } as const;
  const movesWith = (c: Partial<NodeView>) =>
    planMoves(
      changing(surveyOf('a b c d x', ['a b x c', 'a b x'], { x: DEAD, c }, 1), ({ group }) =>
        group === 0 ? { move } : {},
      ),
      NONE,
    );
  assert.equal(movesWith({}).size, 0);
  assert.deepEqual([...movesWith(DEAD)], [[0, { to: ['a', 'b', 'd'], why: 'heal' }]]);
});

test("if two of a group's three nodes are dead, its move is not replanned to leave a single replica", () => {
  const move = { from: ['a', 'b', 'c'], to: ['a', 'b'], why: 'heal' } as const;
  assert.equal(
    planMoves(
      changing(surveyOf('a b c', ['a b c'], { b: DEAD, c: DEAD }), () => ({ move })),
      NONE,
    ).size,
    0,
  );
});

test('a briefly unreachable node keeps its replicas, and a node low on disk space gets no new ones', () => {
  assert.deepEqual(settled(surveyOf('a b c d', ['a b c'], { c: { health: 'silent' } })).reasons, []);
  assert.deepEqual(settled(surveyOf('a b c d', ['a b c'], { c: DEAD, d: { isClosed: true } })).reasons, []);
});

test('no replica is replaced while a whole zone is unreachable, until an operator drains its nodes', () => {
  const nodes = 'a1 a2 a3 b1 b2 b3 c1 c2 c3';
  const zone = (view: Partial<NodeView>) => surveyOf(nodes, founded(nodes, 6), { c1: view, c2: view, c3: view });
  assert.deepEqual(settled(zone(DEAD)).reasons, []);
  assert.match(describeObstacles(zone(DEAD)).join(), /3 nodes are unreachable at once/);
  assert.deepEqual(heldIn(settled(zone({ ...DEAD, isDraining: true }))), [3, 3, 3, 3, 3, 3, 0, 0, 0]);
});

test('a new node gets its share of replicas, and nothing else moves', () => {
  for (const nodes of ['a b c', 'a b c d', 'a b c d e f g']) {
    for (const count of [5, 16, 41]) {
      const after = settled(surveyOf(`${nodes} z`, founded(nodes, count)));
      const share = Math.floor((3 * count) / after.nodes.length);
      assert.deepEqual([heldIn(after).at(-1), after.reasons.length], [share, share]);
    }
  }
});

test('moves converge from any layout and use all domains, and small load fluctuations cause no further moves', async () => {
  const nodes = 'a1 a2 a3 b1 b2 c1 c2 d1';
  const group = fc.tuple(fc.shuffledSubarray(nodes.split(' '), { minLength: 1, maxLength: 5 }), fc.nat(20_000));
  const holds = fc.property(fc.array(group, { maxLength: 20 }), (groups) => {
    const under = (survey: ClusterView, phase: number) =>
      settled(changing(survey, ({ group }) => ({ load: (groups[group]?.[1] ?? 0) + 100 * ((group + phase) % 2) })));
    const after = [0, 1, 0, 1].reduce(
      under,
      surveyOf(
        nodes,
        groups.map(([replicas]) => replicas.join(' ')),
      ),
    );
    for (const { replicas } of after.groups)
      assert.deepEqual([replicas.length, new Set(replicas.map(([domain]) => domain)).size], [3, 3]);
    assert.deepEqual(under(after, 0).reasons, []);
  });
  await fc.assert(holds, { seed: 1 });
});

test('leaders are balanced by load', () => {
  const idle = surveyOf('a b c', ['a b c', 'a b c', 'b a c', 'b a c', 'c a b', 'c a b']);
  assert.equal(planLeaderTransfers(idle, NONE).size, 0);
  assert.deepEqual(
    [
      ...planLeaderTransfers(
        changing(idle, ({ group }) => ({ load: group < 2 ? 4_000 : 0 })),
        NONE,
      ),
    ][0],
    [0, 'b'],
  );
});

test('the core adds a voter in a new failure domain before it removes one from a crowded domain', () => {
  const voters = { a1: VOTER, a2: VOTER, b: VOTER };
  assert.deepEqual(planCoreChange(surveyOf('a1 a2 b b2 c', [], voters)), { type: 'promote', node: 'c' });
  assert.deepEqual(planCoreChange(surveyOf('a1 a2 b b2 c', [], { ...voters, c: VOTER })), {
    type: 'demote',
    node: 'a1',
  });
  assert.equal(planCoreChange(surveyOf('a1 a2 b b2', [], voters)), null);
});

test('invalid settings are rejected with an error that names the setting', () => {
  assert.equal(checkSettings({ ...DEFAULT_SETTINGS, replicas: 0 }), 'replicas must be an integer from 1 to 9 (got 0)');
  assert.match(checkSettings({ ...DEFAULT_SETTINGS, bounds: ['b', 'a'] }) ?? '', /ascending/);
});
