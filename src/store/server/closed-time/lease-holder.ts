import { Replica } from '../../../replication/replica.ts';
import { LEASES } from '../../api/shard.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { replicaName } from '../../sharding/map.ts';
import { findStore } from '../../sharding/shard/machine.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';

/** The local replica that holds the store's leases: the core's, or in a sharded store the lease group's. */
export interface LeaseHolder {
  readonly process: string;
  readonly replica: Replica;
  readonly store: StoreMachine<unknown>;
}

/** Returns the replica that holds the leases, or null if it does not run on this member. */
export function findLeaseHolder({ node, core }: MemberContext): LeaseHolder | null {
  if (!core.machine.isSharded) return { process: REPLICA, replica: core, store: core.machine };
  const process = replicaName(LEASES.group);
  const replica = node.runs(process) ? node.inspect(process) : null;
  if (!(replica instanceof Replica)) return null;
  const store = findStore(replica.learner.machine);
  return store ? { process, replica, store } : null;
}
