import { processOf } from '../../../kernel/address.ts';
import type { Input } from '../../../lab/scenarios/protocol.ts';
import { Replica } from '../../../replication/replica.ts';
import type { SimulatedWorld } from '../../../runtimes/sim/world.ts';

/**
 * Returns whether an input would damage a row while no other voter is known to have a complete state. The others may all
 * be receiving a snapshot from this replica, and then no replica could repair it.
 */
export function damagesLastCopy({ to, message }: Input, world: SimulatedWorld): boolean {
  if (message.type !== 'damaged') return false;
  const group = world.all(Replica).filter(([at]) => processOf(at) === processOf(to));
  const [, target] = group.find(([at]) => at === to) ?? [];
  if (target === undefined || target.learner.membership.voters.length === 1) return false;
  const { voters } = target.learner.membership;
  return !group.some(([, one]) => one !== target && voters.includes(one.node) && one.catchUp.receiving === null);
}
