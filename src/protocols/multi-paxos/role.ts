import { type Address, address, type NodeId, Part, processOf } from '../../kernel/index.ts';
import type { Command, PaxosMessage, RefusalReason, ReplicaOutput, ReplicaRecord, ReplicaTimer } from './messages.ts';

export const EARLY = { early: true };

/**
 * A replica plays several roles. A role's methods are lent the replica for the length of a call, and name in their
 * parameters what they use of it: the other roles, the timing, the limits.
 */
export abstract class Role extends Part<PaxosMessage, ReplicaTimer, ReplicaRecord, ReplicaOutput> {
  /** Returns the address of the same process on another node of the group. */
  protected peer(node: NodeId): Address {
    return address(node, processOf(this.self));
  }

  /** @param definite this copy of the command will never be executed */
  refuse(command: Command, reason: RefusalReason, definite: boolean): void {
    const of = command.type === 'open' ? command.nonce : command.sequence;
    const session = command.type === 'open' ? 0 : command.session;
    this.send(command.client, { type: 'refused', of, session, reason, definite }, EARLY);
  }
}
