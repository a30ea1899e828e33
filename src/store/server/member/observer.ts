import type { NodeId } from '../../../kernel/address.ts';
import type { Message } from '../../../kernel/process.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import type { TransferEvent } from '../../sharding/placement/transfer-events.ts';

/** Receives a member's events, for monitoring, upgrades and the consistency check. No request depends on an observer. */
export interface MemberObserver {
  /** The core replica reported an election, a membership change, lag or damage. */
  onCoreEvent(event: ReplicaOutput): void;
  /** A split or merge has started or ended. Only the core's leader gets this event. */
  onTransferEvent(event: TransferEvent): void;
  /** A write was cancelled, refused for lack of a leader or of capacity, or timed out. */
  onFailedWrite(): void;
  /** A peer sent a message to the member's `SideChannel`. */
  onSideMessage(from: NodeId, message: Message): void;
  /** A connection to a peer has opened. No message has arrived on it yet. */
  onConnected(peer: NodeId): void;
  /** The connection to a peer has closed. */
  onDisconnected(peer: NodeId): void;
  /** The member is shutting down. */
  onClose(): void;
}

/** An address on each member for messages that use the peer connections but belong to no process. */
export interface SideChannel {
  readonly name: string;
  /** Validates an incoming message, which is untrusted input. */
  readonly accepts: (message: Message) => boolean;
}
