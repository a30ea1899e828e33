/**
 * A leader's machine is suspended, and its clock with it. The others elect a leader and write. When the machine resumes,
 * its leader lease seems to have time left, and a client reads there before it hears from any peer.
 */

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { type Address, address, type NodeId } from '../../exports/kernel.ts';
import { membershipOf, type PaxosMessage } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import type { ReadMode } from '../../replication/options.ts';
import { Replica } from '../../replication/replica.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../api/command_pb.ts';
import { Compare } from '../api/kv_pb.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { toGatewayMessage } from '../machine/node.ts';
import { GATEWAY } from '../machine/process-names.ts';
import { put, range, txn } from '../machine/requests.ts';
import { NODES, SimulatedCluster } from './cluster.fixture.ts';
import { CORE, replicaName } from './map.ts';
import { type ShardableNodeOptions, shardableNode } from './node.ts';
import { GroupReplica } from './shard/replica.ts';

const SUSPENSION_MS = 4_000;
const READ_TIMEOUT_MS = 150;
const KEY = bytes('key');
const LEASE = 1n;

interface Case {
  readonly write: StoreRequest;
  readonly read: StoreRequest;
  readonly isStale: (response: StoreResponse) => boolean;
}

const REVOKE = { type: 'leaseRevoke', id: LEASE, grantedAt: 0 } as const;
const CASES: Readonly<Record<string, Case>> = {
  'a range': {
    write: put(KEY, bytes('')),
    read: range(KEY),
    isStale: (response) => response.type === 'range' && response.kvs.length === 0,
  },
  'a read-only transaction': {
    write: put(KEY, bytes('')),
    read: txn([Compare.of({ key: KEY, target: 'version', relation: 'greater' })], [range(KEY)]),
    isStale: (response) => response.type === 'txn' && !response.succeeded,
  },
  'a keep-alive': {
    write: REVOKE,
    read: { type: 'leaseKeepAlive', id: LEASE },
    isStale: (response) => response.type === 'leaseKeepAlive' && response.ttlSeconds > 0,
  },
  'a list of leases': {
    write: REVOKE,
    read: { type: 'leases' },
    isStale: (response) => response.type === 'leases' && response.leases.length > 0,
  },
};

class Store extends SimulatedCluster {
  /** Next call id. It starts above the ids that the base class uses. */
  #nextId = 1_000_000;

  constructor(optionsOf: (node: NodeId) => Partial<ShardableNodeOptions>, isSharded: boolean) {
    const define = (node: NodeId) =>
      shardableNode({ initial: { ...membershipOf(NODES), format: FORMAT }, ...optionsOf(node) });
    super({ nodes: new Map(NODES.map((node) => [node, define(node)])), paranoid: false });
    if (isSharded) this.grow(['m']);
    if (isSharded) this.settle();
    this.call({ type: 'leaseGrant', id: LEASE, ttlSeconds: 3_600 });
  }

  /** Makes `node` the leader of the groups, or of all groups. */
  lead(node: NodeId, groups: readonly number[] = [CORE, ...this.map.groups.keys()]): void {
    for (const name of groups.map(replicaName)) {
      const replica = this.simulation.process(address(node, name));
      assert(replica instanceof Replica);
      while (!replica.isLeader) {
        for (const other of NODES) this.simulation.deliver(other, name, { type: 'abdicate', heir: node });
        this.wait(100);
      }
    }
  }

  /** Returns the response, or null if there is none soon. */
  tryRead(request: StoreRequest, node: NodeId): StoreResponse | null {
    let id = this.#nextId++;
    if (this.map.shards.length > 0)
      id = this.begin({ type: 'request', request, principal: TRUSTED }, node, READ_TIMEOUT_MS);
    else this.simulation.deliver(node, GATEWAY, { ...toGatewayMessage(request), id, timeoutMs: READ_TIMEOUT_MS });
    const outcome = this.outcome(id);
    return outcome.type === 'answered' ? (outcome.reply as StoreResponse) : null;
  }

  /** Suspends a node while `meanwhile` runs. The node resumes with the clock that it had, cut off from its peers. */
  suspend(node: NodeId, meanwhile: () => void): () => void {
    const { simulation } = this;
    const reconnect = simulation.isolate((each) => each === node);
    const endMs = simulation.nowMs + SUSPENSION_MS;
    simulation.clockMs(node); // read the clock first, because a clock that is set back stays at its last reading
    simulation.jumpClock(node, -SUSPENSION_MS);
    simulation.pause(node, SUSPENSION_MS);
    meanwhile();
    assert(simulation.nowMs < endMs);
    this.wait(endMs - simulation.nowMs);
    return reconnect;
  }
}

function readsStale(store: Store, { write, read, isStale }: Case, idleMs = 0): boolean {
  store.lead('c');
  for (let count = 0; count < 5; count += 1) store.call(read, 'c');
  store.wait(idleMs);
  const reconnect = store.suspend('c', () => store.call(write, 'a'));
  const response = store.tryRead(read, 'c');
  reconnect();
  store.wait(500);
  assert.equal(isStale(store.call(read, 'c')), false, 'reads must work again');
  return response !== null && isStale(response);
}

for (const isSharded of [false, true]) {
  describe(`after a suspension of the leader of ${isSharded ? 'all shards' : 'a single group'}`, () => {
    for (const [name, each] of Object.entries(CASES)) {
      test(`${name} at a suspended leader is stale with lease reads, but not with quorum reads`, () => {
        const run = (reads: ReadMode) => readsStale(new Store(() => ({ reads }), isSharded), each);
        assert.deepEqual({ lease: run('lease'), quorum: run('quorum') }, { lease: true, quorum: false });
      });
    }
  });
}

const RANGE = CASES['a range'] as Case;

test('a quiescent group that was suspended answers no stale quorum read', () => {
  assert.equal(readsStale(new Store(() => ({ reads: 'quorum' }), true), RANGE, 1_000), false);
});

test("a shard's leader confirms its own leadership, although the sequencer has confirmed the read revision", () => {
  const run = (options: Partial<ShardableNodeOptions>): boolean => {
    const store = new Store((node) => (node === 'b' ? { reads: 'quorum' } : options), true);
    const { simulation, map } = store;
    const group = map.shards[0]?.group ?? CORE;
    store.lead('a');
    store.lead('c', [group]);
    store.call(put(bytes('another'), bytes('')), 'b'); // the router finds the new leader
    store.suspend('c', () => store.call(RANGE.write, 'a'))();
    // Routers reach the deposed leader again, but its peers do not.
    const name = replicaName(group);
    for (const node of 'ab') simulation.isolateProcesses((at) => at === address(node, name), name);
    const response = store.tryRead(RANGE.read, 'b');
    return response !== null && RANGE.isStale(response);
  };
  class IgnoresMode extends GroupReplica {
    override onMessage(from: Address, message: PaxosMessage): void {
      super.onMessage(from, message.type === 'consult' ? { ...message, needsQuorum: false } : message);
    }
  }
  assert.equal(run({ reads: 'quorum' }), false);
  assert.equal(run({ reads: 'lease' }), false, "the router's mode applies");
  assert.equal(run({ reads: 'lease', groupReplica: IgnoresMode }), true);
});
