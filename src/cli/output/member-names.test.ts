import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { requireDisaster } from '../../store/admin/recovery/plan.ts';
import { describeExtraMembers } from '../../store/server/membership/differences.ts';
import { serveMember } from '../../store/server/served.fixture.ts';
import { Layout } from '../../store/sharding/placement/layout.ts';
import { describeQuarantined } from '../../store/sharding/placement/quarantined.ts';
import { DEFAULT_SETTINGS } from '../../store/sharding/placement/settings.ts';
import { describeSkippedRepairs } from '../../store/sharding/placement/under-replication.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';

const posix = { skip: skipWithoutPosix() };

test("a suggested command keeps a member's name quoted when the connection flags are added", posix, async () => {
  await using served = await serveMember();
  for (const [name, quoted] of [
    ['b', 'b'],
    ['b c;d', '"b c;d"'],
    ['$(b)', "'$(b)'"],
    ["it's $b", `"it"\\''s $b'`],
  ]) {
    const { stderr } = await runRecorded(['drain', name, '--endpoints', served.address]);
    assert.ok(stderr.endsWith(` member remove ${quoted} --endpoints ${served.address}'\n`), stderr);
  }
});

test('advice about recovery and about embedded instances shell-quotes member names', posix, () => {
  const plan = { core: { hasQuorum: true }, groups: [], missing: [], lost: [{ node: 'b c' }] };
  assert.throws(() => requireDisaster(plan), /run 'coterie drain "b c"'$/);
  const members = [{ name: '-b c', peerAddress: 'b:1' }];
  const [advice] = describeExtraMembers(members, new Map([['a', { host: 'a', port: 1 }]]), 'a:2');
  assert.match(advice, /run: coterie member remove --endpoints a:2 -- '-b c'$/);
});

test('shard placement advice shell-quotes member names', () => {
  const node = { core: 'voter', health: 'live', isDraining: false, isClosed: false };
  const nodes = ['a', 'b c', 'd'].map((name) => ({ ...node, node: name, domain: name }));
  const groups = [{ group: 2, replicas: ['a'], move: null, leader: 'a', bytes: 0, load: 0, keys: 0, shard: null }];
  const view = { nodes, groups, splits: [], settings: { ...DEFAULT_SETTINGS, movesMax: 0 } };
  assert.match(describeSkippedRepairs(view, new Layout(view)).join(), /run 'shards move 2 "a,b c,d"'/);
  nodes[1].quarantined = [2];
  assert.match(describeQuarantined(view, new Layout(view)).join(), /run 'shards discard 2 "b c"'/);
});
