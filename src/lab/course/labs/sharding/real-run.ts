import type { NodeId } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import type { Kill, RealCluster, RealRun } from '../../real-run/definition.ts';
import { randomOperation } from '../../real-run/key-value-load.ts';
import { admin } from './configuration.ts';
import { ALL_CLIENTS, CONTROLLER, GROUPS, OPERATOR, readAll, SETTLE_MS, SINGLE_SERVERS } from './scenario.ts';
import { plainKey, transaction, transactionalKey } from './service.ts';

/** Two shards each of g1 and g2, in the first configuration. */
const USED_SHARDS = [0, 4, 5, 9];
const TRANSACTION_SHARE = 0.2;

/** Lets g3 join, and then yields a leave, a join and a move in turn. None of them is refused. */
function* changes(random: Random): Generator<Body, never> {
  yield admin.join('g3');
  for (;;) {
    const group = random.pick(GROUPS);
    yield admin.leave(group);
    yield admin.join(group);
    yield admin.move(random.pick(USED_SHARDS), random.pick(GROUPS));
  }
}

/** The operator also changes the configuration, whenever the previous change has had the time to settle. */
function* requests(client: NodeId, random: Random): Iterator<Body> {
  const operatorChanges = changes(random);
  let changedAtMs = performance.now();
  for (let count = 1; ; count += 1) {
    if (client === OPERATOR && performance.now() - changedAtMs >= SETTLE_MS) {
      yield operatorChanges.next().value;
      changedAtMs = performance.now();
    }
    const operation = (keyOf: (shard: number) => string, part: string): Body =>
      randomOperation(random, USED_SHARDS.map(keyOf), `${client}.${count}${part};`);
    yield random.chance(TRANSACTION_SHARE)
      ? transaction(operation(transactionalKey, 'a'), operation(transactionalKey, 'b'))
      : operation(plainKey, '');
  }
}

/** A group has no other server, so it recovers only by a restart. */
function nextKill(cluster: RealCluster, index: number): Kill {
  const kill = (nodes: readonly NodeId[], description: string): Kill => ({ nodes, description, staysAvailable: false });
  if (index % 2 === 1) return kill([CONTROLLER, ...GROUPS], 'the controller and all groups');
  return kill([cluster.busiest(GROUPS)], 'the busiest group');
}

export const realRun: RealRun = {
  // With three replicas each, heartbeats and retries alone can saturate a small machine.
  nodes: SINGLE_SERVERS,
  clients: ALL_CLIENTS,
  requests,
  reads: [...USED_SHARDS.map((shard) => kv.get(plainKey(shard))), readAll(USED_SHARDS), admin.query()],
  nextKill,
};
