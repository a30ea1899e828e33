import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { encode, nodeOf, Random } from '../../src/exports/kernel.ts';
import { membershipOf } from '../../src/exports/protocols.ts';
import { type Fault, linksBetween } from '../../src/exports/sim.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import { fromByteString as bytes } from '../../src/store/api/byte-string.ts';
import { AuthRequest, type StoreRequest } from '../../src/store/api/command_pb.ts';
import type { KeyValue } from '../../src/store/api/kv_pb.ts';
import { TRUSTED } from '../../src/store/machine/auth/principal.ts';
import { Versions } from '../../src/store/machine/mvcc/versions.ts';
import type { StoreResult } from '../../src/store/machine/outcome.ts';
import { compact, EVERYTHING, put, remove, txn } from '../../src/store/machine/requests.ts';
import { CORE, lastGroup, shardsForSpan } from '../../src/store/sharding/map.ts';
import type { MapChange, SequencerReply } from '../../src/store/sharding/messages.ts';
import { shardableNode } from '../../src/store/sharding/node.ts';
import { ChangesTask } from '../../src/store/sharding/router/changes.ts';
import { LongPolls } from '../../src/store/sharding/shard/changes.ts';
import { GroupReplica } from '../../src/store/sharding/shard/replica.ts';
import { Participant } from '../../src/store/sharding/txn/participant.ts';
import { singleKeySpan } from '../../src/store/sharding/txn/read-write-set.ts';
import { Feed } from '../../src/store/sharding/watch/feed.ts';
import { Watcher } from '../../src/store/sharding/watch/watcher.ts';
import type { WatchClient } from '../../src/store/verification/scenarios/shards/watch-client.ts';
import { seedCount } from '../support/seeds.ts';
import { judgeWatch, Truth } from './watch-guarantees.ts';
import { WatchedCluster } from './watched-cluster.ts';

const SEEDS = seedCount(1, 4);
const [NODES, KEYS] = [[...'abcde'], [...'acfhkmpsuy']];
/** Replica placement in which the failure of two nodes costs some groups their quorum, but not others. */
const REPLICAS = [[...'abc'], [...'abc'], [...'cde'], [...'bde']];
const STORM_MS = 12_000;

const write = (...keys: string[]) =>
  txn(
    [],
    keys.map((key) => put(bytes(key), bytes('v'))),
  );
const job = (request: StoreRequest) => ({ type: 'request', request, principal: TRUSTED }) as const;
const change = (command: MapChange) => ({ type: 'order', group: CORE, command }) as const;

function fiveNodes(options: ConstructorParameters<typeof WatchedCluster>[0] = {}): WatchedCluster {
  const definition = shardableNode({ initial: { ...membershipOf(NODES), format: FORMAT } });
  return new WatchedCluster({ nodes: new Map(NODES.map((node) => [node, definition])), paranoid: false, ...options });
}

function grown(options: Parameters<typeof fiveNodes>[0] = {}): WatchedCluster {
  const cluster = fiveNodes(options);
  cluster.begin(change({ type: 'grow', bounds: ['m'], replicas: REPLICAS.slice(0, 3) }));
  cluster.settle();
  return cluster;
}

function faultsOf(random: Random): Fault[] {
  return Array.from({ length: 8 }, () => {
    const nodes = [...new Set([random.pick(NODES), random.pick(NODES)])];
    const links = linksBetween(
      nodes,
      NODES.filter((node) => !nodes.includes(node)),
    );
    const when = { atMs: random.between(1_000, STORM_MS - 2_500), forMs: random.between(50, 2_500) };
    return random.pick<Fault>([
      { type: 'crash', nodes, ...when },
      { type: 'pause', nodes, ...when },
      { type: 'partition', links, ...when },
    ]);
  });
}

/**
 * Starts recording the rows that any replica of any group writes. Returns a function that builds the reference history
 * from them.
 */
function recordRows(): () => Truth {
  const revisions = new Map<number, KeyValue[]>();
  const { append } = Versions.prototype;
  Versions.prototype.append = function (key, kv, sub, ...rest) {
    append.call(this, key, kv, sub, ...rest);
    revisions.set(kv.modRevision, Object.assign(revisions.get(kv.modRevision) ?? [], { [sub]: kv }));
  };
  return () => {
    Versions.prototype.append = append;
    const truth = new Truth();
    for (const [, kvs] of [...revisions].sort(([a], [b]) => a - b))
      truth.note(inEventOrder(kvs).map((kv) => ({ type: kv.version === 0 ? 'delete' : 'put', kv })));
    return truth;
  };
}

/**
 * Sorts rows into event order. In this test, a revision with deletes is one range delete, whose events are in key order
 * while its rows are in hash partition order.
 */
function inEventOrder(rows: KeyValue[]): KeyValue[] {
  return rows.every(({ version }) => version === 0) ? rows.toSorted((a, b) => Buffer.compare(a.key, b.key)) : rows;
}

/** Writes at a random node, and occasionally compacts, moves, splits or merges. */
function act(cluster: WatchedCluster, random: Random): void {
  const run = cluster.runnerAt(random.pick(NODES));
  const [key, other] = [random.pick(KEYS), random.pick(KEYS)];
  const request = random.pick([
    write(key),
    write(key),
    write(...new Set([key, other])),
    remove(bytes(key), { end: bytes(`${key}z`) }),
  ]);
  run<StoreResult>(job(random.chance(0.03) ? remove(bytes(key), { end: bytes(other) }) : request), 1_000, (told) => {
    if (told === null || told.type === 'refused' || !random.chance(0.01)) return;
    cluster.compacted = Math.max(cluster.compacted, told.revision);
    run(job(compact(told.revision)), 1_000, () => {});
  });
  const move = { type: 'move', group: 2 + random.integer(3), to: random.pick(REPLICAS) } as const;
  if (random.chance(0.01)) run({ type: 'wish', wish: move }, 1_000, () => {});
  const [shard] = random.chance(0.01) ? shardsForSpan(cluster.map, singleKeySpan(key)) : [];
  if (shard !== undefined)
    run(change({ type: 'split', shard, at: key, replicas: random.pick(REPLICAS) }), 1_000, () => {});
  const { shards } = cluster.map;
  const [left, right] = shards.length > 1 && random.chance(0.01) ? shards.slice(random.integer(shards.length - 1)) : [];
  if (right !== undefined)
    run(change({ type: 'merge', left, right, replicas: random.pick(REPLICAS), isAutomatic: false }), 1_000, () => {});
}

function storm(seed: number): {
  readonly wrong: string | null;
  readonly events: number;
  readonly splits: number;
  readonly merges: number;
} {
  const random = new Random(seed);
  const tellTruth = recordRows();
  const cluster = fiveNodes({ seed, faults: faultsOf(random), network: { loss: 0.002, duplication: 0.02 } });
  const requests = [
    EVERYTHING,
    { ...EVERYTHING, filters: ['noPut'] as const },
    { key: bytes('f'), end: bytes('q') },
    ...KEYS.map((key) => ({ key: bytes(key) })),
  ];
  const clients = requests.map((request) => cluster.watch({ ...request, previous: true, startRevision: 1 }));
  for (const client of clients) client.delayMs = random.pick([0, 0, 100]);
  cluster.call(write(...KEYS));
  cluster.begin(change({ type: 'grow', bounds: seed % 4 === 0 ? 'hashed' : ['g', 'r'], replicas: REPLICAS }));
  const resume = (client: WatchClient) => client.moveTo(random.pick(NODES));
  while (cluster.simulation.nowMs < STORM_MS) {
    act(cluster, random);
    for (const client of clients) if (random.chance(client.isServed ? 0.02 : 0.1)) resume(client);
    cluster.wait(random.pick([0.2, 1, 3, 90]));
  }
  const { position } = cluster.reply<SequencerReply>(cluster.begin({ type: 'position' }));
  for (const client of clients) client.reach(position);
  while (clients.some(({ next }) => next <= position)) {
    assert(cluster.simulation.nowMs < 3 * STORM_MS, `seed ${seed}: a watch does not reach ${position}`);
    clients.filter(({ isServed }) => !isServed).forEach(resume);
    cluster.wait(200);
  }
  const truth = tellTruth();
  const wrong =
    clients
      .values()
      .map(({ responses, request }) => judgeWatch(responses, request, truth))
      .find(Boolean) ?? null;
  const { map } = cluster;
  const merges = (lastGroup(map) - map.groups.size) / 2;
  return { wrong, events: clients.flatMap(({ keys }) => keys).length, splits: map.shards.length - 3 + merges, merges };
}

test(`watches keep etcd's nine guarantees through sharding, splits, merges, moves, compactions and faults, in ${SEEDS} seeds`, (t) => {
  let [events, splits, merges] = [0, 0, 0];
  const isCovered = () => events > 100 * SEEDS && splits >= SEEDS / 2 && merges >= SEEDS / 2;
  // Run extra seeds if needed, because after a code change the first seeds may complete no split or merge.
  for (let seed = 1; seed <= SEEDS || (!isCovered() && seed <= SEEDS + 8); seed += 1) {
    const run = storm(seed);
    assert.equal(run.wrong, null, `seed ${seed}: ${run.wrong}`);
    events += run.events;
    splits += run.splits;
    merges += run.merges;
  }
  t.diagnostic(`${events} events, ${splits} splits, ${merges} merges`);
  assert(isCovered());
});

const { onExecuted } = LongPolls.prototype;
const { incompleteWatchers } = Feed.prototype;
const FLAWS: Readonly<Record<string, (mock: TestContext['mock']) => unknown>> = {
  'a replica that ignores prepared transactions': (mock) =>
    mock.method(LongPolls.prototype, 'onExecuted', function (this: LongPolls, slot: number, machine: object) {
      onExecuted.call(this, slot, Object.create(machine, { participant: { value: new Participant() } }));
    }),
  'a watch that does not wait for its other shards': (mock) =>
    mock.getter(Watcher.prototype, 'completeThrough', function (this: Watcher) {
      return Math.max(...this.feeds.map(({ through }) => through));
    }),
  'a feed that silently skips a stuck transaction': (mock) =>
    mock.method(Feed.prototype, 'incompleteWatchers', function (this: Feed) {
      return this.uncovered;
    }),
  'a new watch that trusts the response to an earlier poll': (mock) =>
    mock.method(Feed.prototype, 'incompleteWatchers', function (this: Feed, stuck: Feed['stuck']) {
      this.uncovered.clear();
      return incompleteWatchers.call(this, stuck);
    }),
};

/** The seed that last caught each injected bug. The search for that bug starts there. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'a feed that silently skips a stuck transaction': 16,
};

for (const [name, inject] of Object.entries(FLAWS)) {
  test(`simulation catches ${name}`, (t) => {
    inject(t.mock);
    const first = FIRST_SEEDS[name] ?? 1;
    for (let seed = first; seed < first + 40; seed += 1)
      if (storm(seed).wrong !== null) return t.diagnostic(`seed ${seed}`);
    assert.fail('40 seeds did not catch it');
  });
}

/**
 * Returns the keys that a watch sees across a merge. At the merge, its node has received the upper shard's write, but
 * not the lower shard's earlier write.
 */
function keysAcrossMerge(): string[] {
  const cluster = fiveNodes();
  cluster.begin(change({ type: 'grow', bounds: ['m'], replicas: [[...'abc'], ['e'], [...'abc']] }));
  cluster.settle();
  const clients = [{ key: bytes('c') }, { key: bytes('x') }, EVERYTHING].map((keys) => cluster.watch(keys, 'd'));
  cluster.wait(1_000);
  const cut = cluster.simulation.partition([['e', 'd']]);
  for (const key of 'cx') cluster.call(write(key));
  cluster.wait(300);
  cluster.merge('m');
  cluster.settle();
  cluster.simulation.heal(cut);
  cluster.call(write('c', 'x'));
  cluster.wait(2_000);
  return clients.map(({ keys }) => keys.join(''));
}

test('a merge of two shards whose feeds are at different revisions neither skips nor repeats an event', (t) => {
  assert.deepEqual(keysAcrossMerge(), ['cc', 'xx', 'cxcx']);
  t.mock.method(Watcher.prototype, 'raiseBase', () => {});
  assert.notEqual(keysAcrossMerge()[0], 'cc', 'the feeds were at the same revision');
});

test('idle watches let groups quiesce, survive compactions, splits and merges, and see a write at once', () => {
  const cluster = grown();
  const clients = [{ key: bytes('x') }, { key: bytes('c'), end: bytes('y') }].map((keys) => cluster.watch(keys));
  const replicas = () => cluster.simulation.all(GroupReplica).map(([, replica]) => replica);
  for (const at of ['p', 'd', 'w']) {
    cluster.call(write('a', 'z'));
    cluster.split(at);
    if (at === 'd') cluster.merge('m');
    cluster.compacted = cluster.reply<SequencerReply>(cluster.begin({ type: 'position' })).position;
    cluster.call(compact(cluster.compacted));
    cluster.wait(3_000);
  }
  assert(
    replicas().every(({ machine }) => machine.shard.to === '' || machine.compaction.revision === cluster.compacted),
  );
  const rests = () => replicas().every(({ quiescence }) => quiescence?.isQuiescent);
  cluster.until(rests);
  assert.equal(cluster.simulation.run({ until: () => !rests(), untilMs: cluster.simulation.nowMs + 12_000 }), 'time');
  cluster.call(write('x'));
  cluster.wait(20);
  for (const { keys, cancellations } of clients) assert.deepEqual([keys, cancellations], [['x'], 0]);
});

test("a watch on an idle shard advances with other shards' revisions, and the groups then quiesce", () => {
  const cluster = grown();
  const client = cluster.watch({ key: bytes('x') });
  cluster.wait(500);
  const { watches } = cluster.servers.at(client.node);
  const revisions = Array.from({ length: 10 }, () => cluster.call(write('a')).revision);
  for (let check = 0; check < 2; check += 1) watches.advanceIdleFeeds(revisions.at(-1));
  cluster.wait(500);
  client.reach(0);
  cluster.wait(100);
  assert.ok(client.next > revisions.at(-1), `the watch is at ${client.next}`);

  const rests = () => cluster.simulation.all(GroupReplica).every(([, { quiescence }]) => quiescence?.isQuiescent);
  cluster.until(rests);
  for (let check = 0; check < 3; check += 1) watches.advanceIdleFeeds(revisions.at(-1));
  assert.equal(cluster.simulation.run({ until: () => !rests(), untilMs: cluster.simulation.nowMs + 3_000 }), 'time');
});

test('a group without a quorum blocks only watches of its keys, and of keys locked by its transactions', () => {
  const cluster = grown();
  const clients = [{ key: bytes('a') }, { key: bytes('b') }, EVERYTHING].map((keys) => cluster.watch(keys));
  const heard = () => clients.map(({ keys }) => keys.join(''));
  cluster.wait(500);
  for (const node of 'de') cluster.simulation.crash(node);
  cluster.wait(2_000);
  const stuck = cluster.begin(job(write('b', 'x')));
  cluster.wait(100);
  const a = cluster.call(write('a'));
  cluster.wait(1_500);
  assert.deepEqual(heard(), ['a', '', '']);
  cluster.simulation.restart('d');
  const b = cluster.reply(stuck);
  assert(a.type === 'txn' && b.type === 'txn');
  cluster.wait(2_000);
  assert.deepEqual(heard(), ['a', 'b', a.revision < b.revision ? 'abx' : 'bxa']);
});

test('a replica that was partitioned with a stuck transaction blocks no watch at its node', (t) => {
  const cluster = grown();
  const [at, lagging] =
    cluster.simulation.all(GroupReplica).find(([, one]) => one.machine.shard.group === 2 && !one.isLeader) ??
    assert.fail();
  for (const node of 'de') cluster.simulation.crash(node);
  const stuck = cluster.begin(job(write('b', 'x')));
  cluster.wait(4_000);
  const hear = lagging.onMessage.bind(lagging);
  t.mock.method(
    lagging,
    'onMessage',
    (...event: Parameters<typeof hear>) => event[1].type === 'consult' && hear(...event),
  );
  cluster.simulation.restart('d');
  cluster.reply(stuck);
  cluster.wait(4_000);
  const client = cluster.watch({ key: bytes('b'), startRevision: 1 }, nodeOf(at));
  client.delayMs = 100;
  cluster.until(() => client.keys.length === 1);
});

test('a write costs one small query regardless of the number of watches, and unwatched keys are not fetched', (t) => {
  const cluster = grown();
  const clients = Array.from({ length: 2_000 }, (_, at) => cluster.watch({ key: bytes(`x${at}`) }));
  cluster.wait(1_000);
  const questions = t.mock.method(Feed.prototype, 'nextQuery').mock;
  const pages = t.mock.method(ChangesTask.prototype, 'onPage').mock;
  for (let at = 0; at < 20; at += 1) for (const key of ['n', 'y', `x${at * 100}`]) cluster.call(write(key));
  cluster.wait(20);
  assert.equal(clients.flatMap(({ keys }) => keys).length, 20);
  assert(pages.callCount() <= 21 && questions.calls.every(({ result }) => encode(result).length < 4_000));
  assert.equal(pages.calls.flatMap(({ arguments: [, page] }) => (page === 'outdated' ? [] : page.events)).length, 20);
});

test('a slow watch drops its overflowing buffer without losing events, and a multi-page revision arrives whole', (t) => {
  const cluster = grown();
  const [slow, fast] = [cluster.watch(EVERYTHING), cluster.watch(EVERYTHING)];
  cluster.wait(500);
  slow.delayMs = 2_000;
  const takes = t.mock.method(Watcher.prototype, 'take').mock;
  const keys = Array.from({ length: 2_500 }, (_, at) => `${'ax'[at % 2]}${at}`);
  for (let at = 0; at < keys.length; at += 100) cluster.call(write(...keys.slice(at, at + 100)));
  cluster.call(remove(EVERYTHING.key, EVERYTHING));
  cluster.wait(10_000);
  assert(takes.calls.every(({ result = [] }) => result.length <= 4_001));
  for (const client of [slow, fast]) {
    assert.deepEqual(client.keys, [...keys, ...keys.toSorted()]);
    assert.equal(client.responses.filter(({ events }) => events.some(({ type }) => type === 'delete')).length, 1);
  }
});

test('a node delivers no watch event until it has applied all earlier auth changes', (t) => {
  const cluster = grown();
  const node = ['d', 'e'].find((one) => !cluster.servers.at(one)?.core.isLeader);
  const client = cluster.watch({ key: bytes('x') }, node);
  const { core } = cluster.servers.at(node ?? '') ?? assert.fail();
  cluster.wait(500);
  const deafness = t.mock.method(core, 'onMessage', () => {}).mock;
  cluster.call(AuthRequest.of({ action: 'addRole', role: 'r' }));
  cluster.call(write('x'));
  cluster.wait(100);
  assert.deepEqual(client.keys, []);
  deafness.restore();
  cluster.until(() => client.keys.length === 1);
});
