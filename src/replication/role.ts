import { type Address, address, isNodeId, type NodeId, processOf } from '../kernel/address.ts';
import { Part } from '../kernel/process.ts';
import type { Command, PaxosMessage, RefusalReason, ReplicaOutput, ReplicaRecord, ReplicaTimer } from './messages.ts';

/** Option for `send` and `output`: do not wait until this process's earlier records are durable. */
export const EARLY = { early: true };

/** An address to which nothing is delivered, because no node has an empty name. */
const NOWHERE = '/' as Address;

/**
 * Base class of a replica's roles: acceptor, learner, leader and so on. Roles hold no references to each other, because
 * process state must be a tree that can be cloned. Instead, their methods take the replica as a parameter.
 */
export abstract class Role extends Part<PaxosMessage, ReplicaTimer, ReplicaRecord, ReplicaOutput> {
  /**
   * Returns the address of this group's replica on `node`. A stored membership may contain an invalid node name.
   * Messages to such a member are dropped, as if it were down, until it is removed.
   */
  protected peer(node: NodeId): Address {
    return isNodeId(node) ? address(node, processOf(this.self)) : NOWHERE;
  }

  /**
   * Tells a command's client that the command was refused.
   * @param definite  true if this transmission of the command is certain never to be executed
   */
  refuse(command: Command, reason: RefusalReason, definite: boolean): void {
    const of = command.type === 'open' ? command.nonce : command.sequence;
    const session = command.type === 'open' ? 0 : command.session;
    this.send(command.client, { type: 'refused', of, session, reason, definite }, EARLY);
  }
}

/** Returns the message that tells a client to send a query to another replica. */
export function refusalOfQuery(id: number): PaxosMessage {
  return { type: 'refused', of: id, session: 0, reason: 'noLeader', definite: true };
}
