// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, type NodeId } from '../../exports/kernel.ts';
import { membershipOf } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import { Replica } from '../../replication/replica.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { electionTiming } from '../machine/election-settings.ts';
import { REPLICA } from '../machine/process-names.ts';
import { put, range, txn } from '../machine/requests.ts';
import { NODES, SimulatedCluster } from './cluster.fixture.ts';
import { replicaName } from './map.ts';
import { type ShardableNodeOptions, shardableNode } from './node.ts';
import { GroupReplica } from './shard/replica.ts';

const LOW = 2;
const ROUND_TRIP_MS = 100;
const TIMING = electionTiming({ name: 'timeout', ms: 1_000 }, { name: 'interval', ms: 100 }, RangeError);
const [GET, PUT] = [range(bytes('a')), put(bytes('a'), bytes(''))];

/** Three members in three regions. */
class Regions extends SimulatedCluster {
  constructor(options: Partial<ShardableNodeOptions>) {
    const node = shardableNode({ initial: { ...membershipOf(NODES), format: FORMAT }, ...options });
    const ms = ROUND_TRIP_MS / 2;
    const network = { latency: { minMs: ms, meanMs: ms + 0.5, maxMs: ms + 2 }, fifo: true };
    super({ nodes: new Map(NODES.map((name) => [name, node])), network, paranoid: false });
  }

  get leader(): NodeId {
    const isLeader = (node: NodeId): boolean => {
      const replica = this.simulation.process(address(node, REPLICA));
      return replica instanceof Replica && replica.isLeader;
    };
    return NODES.find(isLeader) ?? '';
  }

  get ballots(): string {
    return this.simulation
      .all(Replica)
      .map(([, { acceptor }]) => acceptor.promised.round)
      .join();
  }

  /** Returns the maximum number of round trips that a request takes, rounded down to a multiple of 0.5. */
  roundTrips(request: StoreRequest, node: NodeId): number {
    const times = Array.from({ length: 4 }, () => {
      const startMs = this.simulation.nowMs;
      assert.equal(this.call(request, node).type, request.type);
      return this.simulation.nowMs - startMs;
    });
    return Math.floor((2 * Math.max(...times.slice(1))) / ROUND_TRIP_MS) / 2;
  }
}

for (const [name, timing] of [
  ['the default timing', {}],
  ["etcd's timing", TIMING],
] as const) {
  for (const reads of ['lease', 'quorum'] as const) {
    test(`with round trips of 100 ms, ${name} and ${reads} reads, a single group keeps its leader`, () => {
      const store = new Regions({ timing, reads });
      store.call(PUT);
      store.wait(2_000);
      const { leader, ballots } = store;
      const follower = NODES.find((node) => node !== leader) ?? '';
      const extra = reads === 'quorum' ? 1 : 0;
      assert.deepEqual(
        [PUT, GET].flatMap((request) => [leader, follower].map((node) => store.roundTrips(request, node))),
        [1, 2, extra, 1],
      );
      store.wait(3_000);
      assert.equal(store.ballots, ballots);
      store.simulation.crash(leader);
      const crashedAtMs = store.simulation.nowMs;
      store.call(PUT, follower);
      assert.ok(store.simulation.nowMs - crashedAtMs < 3_000);
    });
  }

  test(`with round trips of 100 ms, ${name} and quorum reads, a sharded store serves requests and expires leases`, (t) => {
    const store = new Regions({ timing, reads: 'quorum' });
    store.grow(['m']);
    store.settle();
    store.call(PUT);
    const { ballots } = store;
    const both = txn([], [PUT, put(bytes('x'), bytes(''))]);
    const trips = [GET, PUT, both].map((request) => NODES.map((node) => store.roundTrips(request, node)));
    t.diagnostic(JSON.stringify(trips));
    assert.ok(Math.max(...trips.flat()) <= 9, JSON.stringify(trips));
    store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 3 });
    store.call(put(bytes('a'), bytes(''), { lease: 1n }));
    const renewed = store.call({ type: 'leaseKeepAlive', id: 1n }, 'b');
    assert.equal(renewed.type === 'leaseKeepAlive' && renewed.ttlSeconds, 3);
    store.wait(6_000);
    const found = store.call(GET);
    assert.deepEqual(found.type === 'range' && found.kvs, []);
    assert.equal(store.ballots, ballots);
  });
}

test("a shard's followers learn of a write at once, although the next write waits for a distant sequencer", () => {
  const store = new Regions({ timing: TIMING });
  store.grow(['m']);
  store.settle();
  const replicas = store.simulation
    .all(GroupReplica)
    .map(([, replica]) => replica)
    .filter(({ machine }) => machine.shard.group === LOW);
  const heir = NODES.find((node) => node !== store.leader);
  for (const node of NODES) store.simulation.deliver(node, replicaName(LOW), { type: 'abdicate', heir });
  store.until(() => replicas.some(({ isLeader, node }) => isLeader && node === heir));
  const write = () => store.begin({ type: 'request', request: PUT, principal: TRUSTED }, heir);
  store.reply(write());

  const lagsMs = Array.from({ length: 5 }, () => {
    store.wait(TIMING.heartbeatMs / 5);
    const first = write();
    store.wait(1.9 * ROUND_TRIP_MS); // the first write is about to be chosen
    const second = write();
    const { revision } = store.reply(first);
    const answeredAtMs = store.simulation.nowMs;
    store.until(() => replicas.every(({ machine }) => machine.state.revision >= revision));
    const lagMs = Math.round(store.simulation.nowMs - answeredAtMs);
    store.reply(second);
    return lagMs;
  });
  assert(Math.max(...lagsMs) < 0.6 * ROUND_TRIP_MS, `followers lagged by ${lagsMs} ms`);
});
