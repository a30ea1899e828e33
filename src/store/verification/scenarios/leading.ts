import type { Replica } from '../../../replication/replica.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/world.ts';

/** Returns whether a replica leads with a quorum that has just responded, or is an idle sole member. */
export function isLeading(replica: Replica, world: SimulatedWorld): boolean {
  return replica.leader.hasRecentQuorum(world.clockMs(replica.node), replica) || replica.soleMember?.isPaused === true;
}
