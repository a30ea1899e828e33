import { type Address, address, isNodeId, type NodeId, Part, processOf } from '../../kernel/index.ts';
import type { Command, PaxosMessage, RefusalReason, ReplicaOutput, ReplicaRecord, ReplicaTimer } from './messages.ts';

export const EARLY = { early: true };

/** No node has the empty name. */
const NOWHERE = '/' as Address;

/**
 * A replica plays several roles. A role's methods are lent the replica for the length of a call, and name in their
 * parameters what they use of it: the other roles, the timing, the limits.
 */
export abstract class Role extends Part<PaxosMessage, ReplicaTimer, ReplicaRecord, ReplicaOutput> {
  /**
   * Returns the address of the same process on another node of the group. A stored membership may hold a name that no
   * node can have. Messages to such a member are lost, as they are to a member that is down, until it is removed.
   */
  protected peer(node: NodeId): Address {
    return isNodeId(node) ? address(node, processOf(this.self)) : NOWHERE;
  }

  /** @param definite this copy of the command will never be executed */
  refuse(command: Command, reason: RefusalReason, definite: boolean): void {
    const of = command.type === 'open' ? command.nonce : command.sequence;
    const session = command.type === 'open' ? 0 : command.session;
    this.send(command.client, { type: 'refused', of, session, reason, definite }, EARLY);
  }
}
