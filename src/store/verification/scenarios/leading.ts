import type { Replica } from '../../../replication/replica.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/world.ts';

/** Returns whether a replica holds the leader lease, or is an idle sole member that renews the lease on demand. */
export function isLeading(replica: Replica, world: SimulatedWorld): boolean {
  return replica.holdsLease(world.clockMs(replica.node)) || replica.soleMember?.isPaused === true;
}
