/**
 * Stops a replica whose data differs from that of its group's majority, and preserves that data, which may be the only
 * correct copy.
 *
 * A quarantined replica does not vote, lead, execute new slots, serve reads, or send or receive snapshots, and
 * is not deleted when its group moves. It only flushes, so that it does not hold on to its node's write-ahead log. To its peers it looks like a crashed replica, so
 * safety does not depend on when the quarantine begins.
 *
 * The quarantine follows from the core's CORRUPT alarms, so it survives a restart. It ends when an operator discards
 * the replica, or when a disaster recovery finds no other replica of its group.
 */

import type { Address } from '../../kernel/address.ts';
import { Part } from '../../kernel/process.ts';
import type { PaxosMessage, ReplicaTimer } from '../../replication/messages.ts';
import type { Replica } from '../../replication/replica.ts';
import { EARLY, refusalOfQuery } from '../../replication/role.ts';
import type { PreferenceMessage } from './leader-preference/messages.ts';
import type { ManagerCommand } from './placement/replica-agent.ts';

/**
 * Announces that a quarantine has begun or ended. Sent from the replica manager to a shard's replica, and from any
 * replica to its host.
 */
export interface QuarantineChange {
  readonly type: 'quarantine';
  readonly isActive: boolean;
}

const STORAGE_MESSAGES: ReadonlySet<string> = new Set<PaxosMessage['type']>(['flushed', 'settle', 'trim', 'room']);

export class Quarantine extends Part<PaxosMessage, 'flush', never, QuarantineChange> {
  isActive = false;

  set(isActive: boolean, replica: Replica): void {
    if (isActive === this.isActive) return;
    this.isActive = isActive;
    this.output({ type: 'quarantine', isActive }, EARLY);
    replica.quiescence?.wake(replica);
    if (!isActive) return replica.election.awaitLeader(replica);
    replica.leader.handOver(replica);
    replica.reader.refuseReady();
    replica.election.withdraw();
    replica.election.leader = null;
    replica.quiescence?.subscribe({});
    replica.learner.recordChosen(replica);
    this.setTimer('flush', 0); // flush now, because replaying the log after a restart might not give the same data
  }

  /** Returns whether the replica may handle a message. If not, refuses a request so that its client goes elsewhere. */
  admits(from: Address, message: PaxosMessage | PreferenceMessage | ManagerCommand, { leader }: Replica): boolean {
    if (!this.isActive || STORAGE_MESSAGES.has(message.type)) return true;
    if (message.type === 'request') leader.refuse(message.command, 'noLeader', true);
    if (message.type === 'read' || message.type === 'consult') {
      const client = message.type === 'read' ? from : message.client;
      this.send(client, refusalOfQuery(message.id), EARLY);
    }
    return false;
  }

  /**
   * Returns whether a timer may fire. `execute` is allowed in quarantine, because a partly executed slot must finish
   * before the state can be flushed.
   */
  admitsTimer(timer: ReplicaTimer): boolean {
    return !this.isActive || timer === 'flush' || timer === 'execute';
  }
}
