// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address } from '../../exports/kernel.ts';
import { fromByteString as bytes, toByteString } from '../api/byte-string.ts';
import { AuthRequest, type StoreRequest, type StoreResponse } from '../api/command_pb.ts';
import { Compare } from '../api/kv_pb.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../api/lease_pb.ts';
import { type GroupId, LEASES } from '../api/shard.ts';
import { TRUSTED, toPrincipal } from '../machine/auth/principal.ts';
import { compact, EVERYTHING, increment, put, range, remove, txn } from '../machine/requests.ts';
import { SimulatedCluster } from './cluster.fixture.ts';
import { replicaName } from './map.ts';
import type { GroupMachine } from './shard/machine.ts';
import { GroupReplica } from './shard/replica.ts';

const [LOW, HIGH] = [2, 3];
const AROUND_C = ['a', 'b'].flatMap((other) => [[other, 'c'] as const, ['c', other] as const]);
const set = (key: string, value = '', lease = 0n) => put(bytes(key), bytes(value), { lease });
const both = (value: string) => txn([], [set('a', value), set('z', value)]);
const job = (request: StoreRequest) => ({ type: 'request', request, principal: TRUSTED }) as const;
const codeOf = (response: StoreResponse) => (response.type === 'refused' ? response.code : 'done');

function grown(seed = 1): SimulatedCluster {
  const cluster = new SimulatedCluster({ seed, paranoid: false });
  cluster.grow(['m']);
  cluster.settle();
  return cluster;
}

function machinesOf({ simulation }: SimulatedCluster, group: GroupId): GroupMachine[] {
  const replicas = simulation.nodes.map((node) => simulation.process(address(node, replicaName(group))));
  return replicas.flatMap((replica) => (replica instanceof GroupReplica ? [replica.machine] : []));
}

function contents(cluster: SimulatedCluster): string {
  const response = cluster.call(range(EVERYTHING.key, EVERYTHING));
  assert(response.type === 'range');
  return response.kvs.map(({ key, value }) => `${toByteString(key)}=${toByteString(value)}`).join(' ');
}

describe('a cross-shard transaction', () => {
  test('a transaction is acknowledged once all participants have prepared, and a later read waits for its commit', () => {
    const cluster = grown();
    cluster.call(both('1'));
    assert([LOW, HIGH].flatMap((group) => machinesOf(cluster, group)).every(({ versions }) => versions.rows === 0));
    assert.equal(contents(cluster), 'a=1 z=1');
  });

  test('a transaction is atomic at whichever step its coordinator dies, and leaves no locks or votes behind', () => {
    const cluster = grown();
    const found = new Set<string>();
    for (let steps = 1; steps < 90; steps += 4) {
      cluster.call(both('old'), 'c');
      cluster.wait(50);
      const mend = cluster.simulation.degrade(AROUND_C, { loss: 0.2, extraMs: 0 });
      cluster.begin(job(both('new')), 'c');
      cluster.simulation.run({ steps });
      cluster.simulation.crash('c');
      mend();
      cluster.wait(3_000);
      found.add(contents(cluster));
      cluster.until(() =>
        [LOW, HIGH].flatMap((group) => machinesOf(cluster, group)).every(({ participant }) => participant.isIdle),
      );
      cluster.simulation.restart('c');
      cluster.wait(50);
    }
    assert.deepEqual(found, new Set(['a=old z=old', 'a=new z=new']));
  });

  test('each of many conflicting transactions executes once, and only one compare-and-swap succeeds', () => {
    const cluster = grown();
    const isAbsent = Compare.of({ key: bytes('a'), target: 'version' });
    const request = txn([isAbsent], [set('a'), set('z')], [set('z')]);
    const calls = Array.from({ length: 24 }, (_, at) => cluster.begin(job(request), 'abc'[at % 3]));
    const successes = calls.map((call) => cluster.reply(call)).filter((one) => one.type === 'txn' && one.succeeded);
    assert.equal(successes.length, 1);
    assert.partialDeepStrictEqual(cluster.call(range(bytes('z'))), { kvs: [{ version: 24 }] });
  });

  for (const [what, request] of [
    ['an older transaction', both('1')],
    ['a single-shard write', set('a')],
  ] as const) {
    test(`a continuous stream of transactions does not starve ${what}`, () => {
      const cluster = grown();
      const reader = txn([], [range(bytes('a')), range(bytes('z')), set('n')]);
      const { simulation } = cluster;
      const endMs = simulation.nowMs + 1_000;
      for (let ms = 0; ms < 1_000; ms += 2)
        simulation.after(ms, () =>
          cluster.begin(job({ ...reader, success: reader.success.with(2, set(`n${ms}`)) }), 'b'),
        );
      cluster.wait(50);
      cluster.call(request);
      assert(simulation.nowMs < endMs);
    });
  }

  test('a transaction retried at another node after a split gets the same response, and is not applied twice', () => {
    const cluster = grown();
    cluster.call(both('1'));
    const requests = [remove(EVERYTHING.key, { ...EVERYTHING, previous: true }), increment(bytes('y'), 5n)];
    const ask = (node: string) =>
      requests.map((request, at) =>
        cluster.reply(
          cluster.begin({ ...job(request), requestId: { client: 'x', sequence: at + 1, acknowledged: 0 } }, node),
        ),
      );
    const first = ask('a');
    cluster.split('t');
    cluster.until(() => machinesOf(cluster, HIGH).every(({ versions }) => versions.rows === 0));
    assert.deepEqual(ask('b'), first);
    assert.equal(contents(cluster), 'y=5');
  });
});

describe('a lease with keys in several shards', () => {
  test('a lease granted before sharding can be renewed, and its keys in all shards are deleted at one revision', () => {
    const cluster = new SimulatedCluster();
    cluster.call(LeaseGrantRequest.of({ id: 7n, ttlSeconds: 3 }));
    for (const key of 'anz') cluster.call(set(key, '', 7n));
    cluster.grow(['m']);
    cluster.split('t');
    for (let seconds = 0; seconds < 5; seconds += 1) {
      assert.partialDeepStrictEqual(cluster.call({ type: 'leaseKeepAlive', id: 7n }), { ttlSeconds: 3 });
      cluster.wait(1_000);
    }
    assert.partialDeepStrictEqual(cluster.call({ type: 'leaseTimeToLive', id: 7n, keys: true }), {
      keys: [...'anz'].map(bytes),
    });
    cluster.wait(3_000);
    assert.equal(contents(cluster), '');
    const last = cluster.map.shards
      .flatMap(({ group }) => machinesOf(cluster, group))
      .map(({ versions }) => versions.written);
    assert.equal(new Set(last).size, 1);
    assert.equal(codeOf(cluster.call(set('a', '', 7n))), 'leaseNotFound');
  });

  test("a put with a lease needs the lease group only for a shard's first key, and revocation skips other shards", () => {
    const cluster = grown();
    const numberOf = (group: GroupId) => Math.max(...machinesOf(cluster, group).map(({ state }) => state.revision));
    cluster.call(LeaseGrantRequest.of({ id: 7n, ttlSeconds: 60 }));
    cluster.call(set('a', '', 7n));
    cluster.wait(100);
    const before = [LEASES.group, HIGH].map(numberOf);
    cluster.call(set('b', '', 7n));
    assert.equal(numberOf(LEASES.group), before[0]);
    cluster.call(LeaseRevokeRequest.of({ id: 7n }));
    assert.equal(contents(cluster), '');
    assert.equal(numberOf(HIGH), before[1]);
  });
});

describe('auth changes and alarms in the core', () => {
  const ANN = toPrincipal('ann');

  /** Ann may use the keys from a to b. */
  function withUsers(): SimulatedCluster {
    const cluster = grown();
    for (const name of ['root', 'ann'])
      for (const action of ['addUser', 'addRole', 'grantRole'] as const)
        cluster.call(AuthRequest.of({ action, user: name, role: name }));
    const permission = { type: 'readWrite', key: bytes('a'), end: bytes('b') } as const;
    cluster.call(AuthRequest.of({ action: 'grantPermission', role: 'ann', permission }));
    cluster.call(AuthRequest.of({ action: 'enable' }));
    return cluster;
  }

  for (const request of [set('a'), range(bytes('a'))]) {
    test(`revoking and granting a role apply to a ${request.type} at a node that has not learned of the change`, () => {
      const cluster = withUsers();
      for (const [action, code] of [
        ['revokeRole', 'permissionDenied'],
        ['grantRole', 'done'],
      ] as const) {
        cluster.call(request, 'c', ANN);
        const cut = cluster.simulation.partition(AROUND_C);
        cluster.call(AuthRequest.of({ action, user: 'ann', role: 'ann' }));
        cluster.simulation.heal(cut);
        assert.equal(codeOf(cluster.call(request, 'c', ANN)), code);
      }
    });
  }

  test("a user is denied a lease that has another user's key in another shard", () => {
    const cluster = withUsers();
    cluster.call(LeaseGrantRequest.of({ id: 7n, ttlSeconds: 60 }));
    cluster.call(set('z', '', 7n));
    const requests: StoreRequest[] = [
      set('a', '', 7n),
      { type: 'leaseKeepAlive', id: 7n },
      { type: 'leaseTimeToLive', id: 7n, keys: true },
      { type: 'leases' },
      LeaseRevokeRequest.of({ id: 7n }),
    ];
    for (const request of requests)
      assert.equal(codeOf(cluster.call(request, 'b', ANN)), 'permissionDenied', request.type);
    cluster.call(remove(bytes('z')));
    for (const request of requests) assert.equal(codeOf(cluster.call(request, 'b', ANN)), 'done', request.type);
  });

  test('an active alarm rejects puts in all shards, but lets deletes and a compaction free space', () => {
    const cluster = grown();
    cluster.call(both('1'));
    cluster.call({ type: 'setAlarm', member: 1n, raised: true });
    assert.deepEqual(
      [set('a'), both('2')].map((one) => codeOf(cluster.call(one, 'b'))),
      ['noSpace', 'noSpace'],
    );
    cluster.call(remove(EVERYTHING.key, EVERYTHING));
    cluster.wait(100);
    const now = cluster.call(range(bytes('a')));
    assert(now.type === 'range');
    cluster.call(compact(now.revision));
    cluster.until(() =>
      [LOW, HIGH].flatMap((group) => machinesOf(cluster, group)).every(({ versions }) => versions.rows === 0),
    );
    cluster.call({ type: 'setAlarm', member: 1n, raised: false });
    assert.equal(codeOf(cluster.call(both('2'), 'c')), 'done');
  });
});
