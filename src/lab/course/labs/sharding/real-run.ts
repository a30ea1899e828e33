import type { NodeId } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import { kv } from '../../key-value.ts';
import type { Body } from '../../lab.ts';
import type { Kill, RealCluster, RealRun } from '../../real-run/definition.ts';
import { randomOperation } from '../../real-run/key-value-load.ts';
import { admin, SHARDS } from './configuration.ts';
import { ALL_CLIENTS, CONTROLLER, nodesWith, OPERATOR, readAll, SETTLE_MS, serversOf } from './scenario.ts';
import { INITIAL, plainKey, transaction, transactionalKey } from './service.ts';

/** Two groups of three, because every node takes two processes. */
const GROUPS = INITIAL.members;
const SERVERS = GROUPS.flatMap((group) => serversOf(group, 3));
const CONTROLLERS = serversOf(CONTROLLER, 3);
/** Two shards of each group, in the first configuration. */
const USED_SHARDS = [0, 4, 5, 9];
const TRANSACTION_SHARE = 0.2;

/** Yields a leave, a join and a move in turn, none of which is refused. */
function* changes(random: Random): Generator<Body, never> {
  for (;;) {
    const group = random.pick(GROUPS);
    yield admin.leave(group);
    yield admin.join(group);
    yield admin.move(random.pick(SHARDS), random.pick(GROUPS));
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

/** Tests a failover in a group, a recovery from the disks, and a failover of the controller, in turn. */
function nextKill(cluster: RealCluster, index: number): Kill {
  if (index % 3 === 1)
    return { nodes: [...CONTROLLERS, ...SERVERS], description: 'all controllers and servers', staysAvailable: false };
  const [role, candidates] = index % 3 === 0 ? ['server', SERVERS] : ['controller', CONTROLLERS];
  return { nodes: [cluster.busiest(candidates)], description: `the busiest ${role}`, staysAvailable: true };
}

export const realRun: RealRun = {
  nodes: nodesWith(3, GROUPS),
  clients: ALL_CLIENTS,
  requests,
  reads: [...USED_SHARDS.map((shard) => kv.get(plainKey(shard))), readAll(USED_SHARDS), admin.query()],
  nextKill,
};
