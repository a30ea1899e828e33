import { quarantinedGroups } from '../../sharding/core/corrupt-alarms.ts';
import type { CoreReplica } from '../../sharding/core/replica.ts';
import { DrainedError, RemovedAsCorruptError, RemovedAsLostError, RemovedError } from './errors.ts';

/** Returns the error with which a removed member stops. It depends on whether the member's data may still be needed. */
export function removalError(core: CoreReplica, directory: string | null): Error {
  const quarantined = quarantinedGroups(core.machine.corruptAlarms, core.learner.membership.cluster, core.node);
  if (quarantined.length > 0) return new RemovedAsCorruptError(core.node);
  const isSharded = core.machine.state.map.groups.size > 0;
  if (isSharded && wasDrained(core)) return new DrainedError(core.node);
  if (!isSharded && core.learner.membership.removed.includes(core.node)) return new RemovedError(core.node);
  return new RemovedAsLostError(core.node, directory);
}

/**
 * Whether a node that a sharded store has removed had first given up its replicas and its vote, according to its own
 * replica of the core. Otherwise the node was removed while it was unreachable, and may hold the only copy of a write.
 */
export function wasDrained({ node, learner: { membership }, machine }: CoreReplica): boolean {
  const { groups, draining } = machine.state.map;
  const knowsOfRemoval = draining.includes(node) || membership.removed.includes(node);
  const hasReplicas = groups.values().some(({ replicas }) => replicas.includes(node));
  return knowsOfRemoval && !hasReplicas && !membership.voters.includes(node);
}
