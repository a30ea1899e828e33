import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, nodeOf } from '../../exports/kernel.ts';
import { membershipOf } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import { PutRequest } from '../api/kv_pb.ts';
import { NO_BYTES } from '../api/wire.ts';
import { SimulatedCluster } from './cluster.fixture.ts';
import { CoreReplica } from './core/replica.ts';
import { shardableNode } from './node.ts';
import { GroupReplica } from './shard/replica.ts';

test("idle groups become quiescent, fail over and serve again, while the core's learners stay passive", () => {
  const initial = { ...membershipOf([...'abc']), learners: [...'defghijk'], format: FORMAT };
  const cluster = new SimulatedCluster({
    nodes: new Map([...'abcdefghijk'].map((node) => [node, shardableNode({ initial })])),
    paranoid: false,
  });
  const { simulation } = cluster;
  const put = () => cluster.call({ ...PutRequest.decode(NO_BYTES), type: 'put', key: Uint8Array.of(1) }, 'k').type;
  const replicas = () => simulation.all(GroupReplica).map(([, replica]) => replica);
  assert.equal(put(), 'put');
  const core = simulation.process(address('a', 'replica'));
  assert(core instanceof CoreReplica);
  assert.equal(core.participants().length, 11);
  cluster.grow(4);
  cluster.settle();
  assert.equal(core.participants().length, 3);
  assert.equal(put(), 'put');
  cluster.until(() => replicas().every(({ quiescence }) => quiescence?.isFlushTimerOff));

  const [victim] = simulation.all(GroupReplica).find(([at, { isLeader }]) => isLeader && nodeOf(at) !== 'a') ?? [];
  assert(victim !== undefined);
  simulation.crash(nodeOf(victim));
  cluster.until(() =>
    replicas().every(({ quiescence, election }) => quiescence?.isQuiescent && election.leader !== nodeOf(victim)),
  );
  assert.equal(put(), 'put');
});
