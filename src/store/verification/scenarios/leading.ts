import type { Replica } from '../../../protocols/index.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/index.ts';

/** Returns whether a replica holds the leader lease, or is an idle sole member that renews the lease on demand. */
export function isLeading(replica: Replica, world: SimulatedWorld): boolean {
  return replica.holdsLease(world.clockMs(replica.node)) || replica.soleMember?.isPaused === true;
}
