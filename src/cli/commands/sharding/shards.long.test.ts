import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { execute } from '../../../../test/support/command.ts';
import { eventually } from '../../../../test/support/until.ts';
import { connect, op, UnavailableError } from '../../../exports/coterie.ts';
import { encode, MAX_KEY } from '../../../exports/kernel.ts';
import { nodesInTrace } from '../../../lab/scenarios/protocol.ts';
import { recordingFiles } from '../../../runtimes/host/recording/recording-ring.ts';
import { maintenanceService } from '../../../store/api/maintenance_pb.ts';
import { shardsService } from '../../../store/api/shards_pb.ts';
import { WatchCreate } from '../../../store/api/watch_pb.ts';
import { shardsSection } from '../../../store/server/monitoring/shards-section.ts';
import {
  enableSharding,
  LONG_TIMEOUT,
  type Served,
  serveMember,
  serveMembers,
} from '../../../store/server/served.fixture.ts';
import { TestClient } from '../../../store/server/transport/grpc/test-client.fixture.ts';
import type { Overview } from '../../../store/sharding/placement/messages.ts';
import { DEFAULT_SETTINGS } from '../../../store/sharding/placement/settings.ts';
import { withoutValues } from '../../../store/verification/recordings/store-trace.ts';
import { Arguments } from '../../arguments.ts';
import { loadRecording } from '../../input/recording.ts';
import { tracedProtocol } from '../../modules/trials.ts';
import { describeOverview } from '../../output/shards-report.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const at = ({ address }: Served, line: string) => runRecorded([...line.split(' '), '--endpoints', address]);
const reportOften = ({ member }: Served) =>
  member.run({ type: 'wish', wish: { type: 'grow', settings: { reportMs: 200 } } }, LONG_TIMEOUT);

test('the shard diagram shows leaders, moves, splits and unresponsive nodes, and escapes keys for terminals and browsers', (t: TestContext) => {
  const shard = { group: 2, epoch: 1, from: '', to: '<b>\x1b\xff', partition: null };
  const group = {
    shard: null,
    replicas: ['a', 'b', 'c'],
    move: null,
    leader: 'a',
    keys: 0,
    bytes: 0,
    load: 0,
    leases: 0,
    revisions: 0,
    isFilled: true,
  };
  const move = { from: ['a', 'b', 'c'], to: ['a', 'c', 'd'], why: 'drain' } as const;
  const overview: Overview = {
    version: 9,
    settings: DEFAULT_SETTINGS,
    nodes: [...'abcd'].map((node) => ({
      node,
      domain: node,
      core: node === 'a' ? 'leader' : 'voter',
      health: node === 'c' ? 'silent' : 'live',
      isDraining: node === 'b',
      isClosed: false,
    })),
    groups: [
      { ...group, group: 1, load: 12 },
      { ...group, group: 2, shard, keys: 9_000, bytes: 300e6, load: 40 },
      {
        ...group,
        group: 3,
        shard: { ...shard, group: 3, from: shard.to, to: MAX_KEY },
        replicas: [...'abcd'],
        move,
        keys: 70,
        bytes: 40e6,
        load: 900,
      },
      { ...group, group: 4, leader: null, bytes: 90e6 },
    ],
    splits: [{ kept: shard, heirs: [{ ...shard, group: 4 }] }],
    obstacles: [],
  };
  t.assert.fileSnapshot(
    describeOverview(overview, new SuggestedCommands(new Arguments([], new Map()))),
    fileURLToPath(new URL('../../golden/shards.txt', import.meta.url)),
    {
      serializers: [String],
    },
  );
  assert.match(shardsSection(overview, true).markup, /&lt;b.*x1b/);
  assert.doesNotMatch(shardsSection(overview, false).markup, /x1b/);
});

test('the shard overview shows a merge while it copies, and while its source groups await deletion', () => {
  const left = { group: 2, epoch: 1, from: '', to: 'm', partition: null };
  const right = { ...left, group: 3, from: 'm', to: MAX_KEY };
  const merged = { ...left, group: 4, to: MAX_KEY };
  const usage = { keys: 0, bytes: 0, load: 0, leases: 0, revisions: 0, isFilled: true };
  const withShards = (shards): Overview => ({
    version: 9,
    settings: DEFAULT_SETTINGS,
    nodes: [{ node: 'a', domain: 'a', core: 'leader', health: 'live', isDraining: false, isClosed: false }],
    groups: shards.map((shard, index) => ({
      ...usage,
      group: 2 + index,
      shard,
      replicas: ['a'],
      move: null,
      leader: 'a',
    })),
    splits: [],
    merges: [{ left, right, merged, isAutomatic: true }],
    obstacles: [],
  });
  const suggestions = new SuggestedCommands(new Arguments([], new Map()));
  for (const render of [(one) => describeOverview(one, suggestions), (one) => shardsSection(one, false).markup]) {
    assert.match(
      render(withShards([left, right, null])),
      /groups 2 and 3 are merging into group 4, because they are small/,
    );
    assert.match(render(withShards([null, null, merged])), /merged into 4.*have merged into group 4/s);
  }
});

test('a split that times out behind a slow split of its range names that split', async (t) => {
  await using served = await serveMember();
  await served.member.catchUp(LONG_TIMEOUT.timeoutMs);
  const kept = { group: 3, epoch: 2, from: 'm', to: 'x', partition: null };
  const splits = [{ kept, heirs: [{ ...kept, group: 4, from: 'x', to: MAX_KEY }] }];
  t.mock.method(served.member, 'run', async ({ type }) => {
    if (type === 'overview') return { groups: [], splits, merges: [] };
    throw new UnavailableError('timed out');
  });
  assert.match((await at(served, 'shards split y')).stderr, /the split must wait, because group 3 is splitting/);
  assert.match((await at(served, 'shards split b')).stderr, /timed out/);
});

test('a split can be cancelled by any of its group ids, and having nothing to cancel is reported', async (t) => {
  await using served = await serveMember();
  await served.member.catchUp(LONG_TIMEOUT.timeoutMs);
  const kept = { group: 3, epoch: 2, from: 'm', to: 'x', partition: null };
  const splitInto = (group: number) => [{ kept, heirs: [{ ...kept, group, from: 'x', to: MAX_KEY }] }];
  let splits = splitInto(4);
  const canceled: number[] = [];
  t.mock.method(served.member, 'run', async ({ type, wish }) => {
    if (type === 'overview') return { version: 9, groups: [{ group: 1 }, { group: 3 }], splits, merges: [] };
    canceled.push(wish.group);
    splits = wish.group === 4 ? splitInto(5) : []; // the store has just restarted the split
    return null;
  });
  assert.equal((await at(served, 'shards cancel 3')).stdout, 'canceled the split at "x": group 3 keeps its range\n');
  assert.deepEqual(canceled, [4, 5]);
  assert.match(
    (await at(served, 'shards cancel 3')).stderr,
    /group 3 is not splitting or merging, so there is nothing/,
  );
  assert.match((await at(served, 'shards cancel 1')).stderr, /group 1 holds the leases/);
  assert.match((await at(served, 'shards cancel 7')).stderr, /group 7 does not exist/);
});

test('a blocked merge reports only what blocks it, and how it was canceled', async (t) => {
  await using served = await serveMember();
  await served.member.catchUp(LONG_TIMEOUT.timeoutMs);
  const left = { group: 2, epoch: 1, from: '', to: 'm', partition: null };
  const right = { ...left, group: 3, from: 'm', to: MAX_KEY };
  const groups = [left, right].map((shard) => ({ group: shard.group, shard, replicas: [], move: null, bytes: 0 }));
  const blockedTransfers = ['the merge is blocked'];
  const overview = { version: 9, settings: DEFAULT_SETTINGS, nodes: [], groups, splits: [], blockedTransfers };
  const merges = [];
  t.mock.method(served.member, 'run', async ({ type }) => {
    if (type === 'overview')
      return { ...overview, merges: merges.splice(0), obstacles: ['moves are off', ...blockedTransfers] };
    merges.push({ left, right, merged: { ...left, group: 4, to: MAX_KEY }, isAutomatic: false });
    return null;
  });
  const { stderr } = await at(served, 'shards merge m');
  assert.match(stderr, /waiting: the merge is blocked.*was canceled by an operator$/ms);
  assert.doesNotMatch(stderr, /moves are off/);
});

describe('shard administration on a three-member cluster', () => {
  let all: Served[];
  let a: Served;
  after(() => Promise.all(all.map((one) => one[Symbol.asyncDispose]())));
  before(async () => {
    all = await serveMembers(['a', 'b', 'c']);
    a = all[0] ?? assert.fail();
    await a.member.catchUp(LONG_TIMEOUT.timeoutMs);
  });

  it('reports that the store is not sharded, and how to shard it', async () => {
    assert.match((await at(a, 'shards')).stdout, /is not sharded.*shards grow/s);
    assert.match((await at(a, 'shards set --replicas 1')).stderr, /shards grow/);
    assert.match((await at(a, 'shards split k')).stderr, /the store is not sharded/);
    assert.match((await at(a, 'drain c')).stderr, /member remove c/);
    assert.match((await at(a, 'shards grwo')).stderr, /did you mean 'shards grow'/);
  });

  it('rejects malformed admin requests', async () => {
    using client = new TestClient(a.address);
    const wishes = [
      null,
      { type: 'report' },
      { type: 'split', at: MAX_KEY },
      { type: 'grow', settings: { bounds: 1 } },
      { type: 'move', group: 2 },
      { type: 'cancel', group: '2' },
    ];
    for (const json of ['{', ...wishes.map((wish) => JSON.stringify(wish))])
      await assert.rejects(client.call(shardsService.change, { json }), /INVALID_ARGUMENT/);
  });

  it('enables sharding, splits a range and changes a setting', async () => {
    await at(a, 'put early 1');
    assert.match((await at(a, 'shards grow --at p,g --moves 0')).stdout, /^4 groups on 3 nodes: 1 key/);
    assert.match((await at(a, 'shards split ü')).stdout, /^group 5 holds the range from "ü", on a, b, c/);
    assert.match((await at(a, 'shards set --dead-after 5m')).stdout, /--dead-after 300s --moves 0/);
    assert.match((await at(a, 'shards set --merge-after 0')).stderr, /--merge-after must be above 0.*never/);
    assert.match((await at(a, 'shards grow --partitions 2')).stderr, /is already sharded/);
    const { groups }: Overview = JSON.parse((await at(a, 'shards --json')).stdout);
    assert.deepEqual(
      groups.map(({ shard }) => shard?.to),
      ['g', 'p', 'ü', null, undefined],
    );
  });

  it("every member reports a write's revision and the same hash", async () => {
    const { revision } = JSON.parse((await at(a, 'put z 1 --json')).stdout);
    const hashes = new Set<number>();
    for (const { address } of all) {
      using client = new TestClient(address);
      assert((await client.call(maintenanceService.defragment, {})).revision >= revision);
      hashes.add((await client.call(maintenanceService.hashKV, { revision })).hash);
    }
    assert.deepEqual([hashes.size, hashes.has(0)], [1, false]);
  });

  it('every member reports a leaderless group, and stays ready', async () => {
    const get = async (path: string) => (await fetch(`http://${a.address}${path}`)).text();
    assert.match((await at(a, 'shards move 2 c')).stderr, /needs 3 replicas, but the list has 1/);
    await at(a, 'shards set --replicas 1');
    assert.equal((await at(a, 'shards move 2 c')).stdout, 'group 2 is on c\n');
    await reportOften(a);
    await all[2]?.[Symbol.asyncDispose]();
    await Promise.all([
      eventually(async () => (await get('/health')).includes('NO LEADER IN 1 OF 5'), 'health'),
      eventually(async () => (await get('/metrics')).includes('\ncoterie_groups_leaderless 1\n'), 'metrics'),
      eventually(async () => (await get('/')).includes('No leader in 1 of 5'), 'the page'),
      eventually(async () => (await at(a, 'status')).stdout.includes('problem: no leader in 1 of 5'), 'status'),
    ]);
    await eventually(async () => (await get('/readyz')) === 'ok\n', 'ready');
  });
});

test('the quota covers all groups together, and automatic compaction frees space', async () => {
  await using served = await serveMember({ quotaBytes: 150_000, keepHistory: { seconds: 0.5 } });
  await enableSharding([served], ['m']);
  await reportOften(served);
  await using store = connect(served.address, LONG_TIMEOUT);
  const isRefused = () =>
    store.put('k', '').then(
      () => false,
      ({ code }) => code === 'noSpace',
    );
  for (const key of 'az') await store.put(key, new Uint8Array(100_000));
  await eventually(isRefused, 'the alarm');
  await store.delete('z');
  await eventually(async () => (await store.status()).storageBytesInUse < 150_000, 'room');
  await at(served, 'alarm disarm');
  await store.put('k', '');
});

test('groups report their leases, and history retention counts a cross-shard revision once', async () => {
  await using served = await serveMember({ keepHistory: { revisions: 4 } });
  await enableSharding([served], ['m']);
  await reportOften(served);
  await using store = connect(served.address, LONG_TIMEOUT);
  const write = () => store.txn().then(op.put('a', ''), op.put('z', '')).commit();
  await served.member.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 600 }, LONG_TIMEOUT);
  const { revision } = await write();
  await store.delete('absent');
  await store.put('a', '');
  await write();
  await eventually(
    async () => (await served.member.keyspace.sharded.statsCache.countRevisions()) === 3,
    'three revisions',
  );
  await eventually(
    async () => (await (await fetch(`http://${served.address}/metrics`)).text()).includes('\ncoterie_leases 1\n'),
    'the lease',
  );
  assert(await store.get('a', { revision }));
  await eventually(async () => {
    await store.put('a', '');
    return store.get('a', { revision }).then(
      () => false,
      ({ code }) => code === 'compacted',
    );
  }, 'a compaction');
});

describe('the directory of a member of a sharded store', () => {
  let directory: string;
  after(() => rm(directory, { recursive: true }));
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'coterie-shards-'));
    const recording = { directory: join(directory, 'recording'), bytesMax: 2 ** 24 };
    for (const isFirst of [true, false]) {
      await using served = await serveMember({ directory, recording });
      await using store = connect(served.address, LONG_TIMEOUT);
      await store.put('z', 'secret');
      served.member.watches.openWatch(WatchCreate.of({ key: Buffer.from('z') }), () => {});
      served.member.node.record(); // starts a new recording file while the member is leader and has a watcher
      if (isFirst) await enableSharding([served], ['m']);
      await store.txn().then(op.put('a', 'secret'), op.put('z', 'secret'), op.get('a')).commit();
      await store.txn().then(op.put('a', 'secret'), op.get('a')).commit(); // the shard's reply carries the response
    }
  });

  it('has a recording that replays, and can be shared with its values redacted', async () => {
    for (const asked of [{ from: 1 }, { last: 20 }]) {
      const { divergence, trace } = await loadRecording(join(directory, 'recording'), asked);
      assert.equal(divergence, null);
      const shared = withoutValues(trace, nodesInTrace(await tracedProtocol(trace.header)));
      const tells = [trace, shared].map(({ steps }) => Buffer.from(encode(steps)).includes('secret'));
      assert.deepEqual(tells, [true, false]);
    }
    assert.match((await runRecorded(['replay', directory, '--from', '1'])).stdout, /group\/\d/);
  });

  it('has a recording that replays without its oldest files, starting as a leader with watchers', async () => {
    for (const path of recordingFiles(join(directory, 'recording')).slice(0, -1)) await rm(path);
    assert.equal((await loadRecording(join(directory, 'recording'), {})).divergence, null);
  });

  it('can be opened by a program that exits without closing it', async () => {
    const library = import.meta.resolve('../../../exports/coterie.ts');
    const program = `const store = await (await import(process.argv[2])).open(process.argv[1]);
      await store.put('b', ''); console.log(await store.count({ prefix: '' }))`;
    assert.deepEqual(await execute(process.execPath, ['--input-type=module', '-e', program, directory, library]), {
      code: 0,
      stdout: '3\n',
      stderr: '',
    });
  });
});
