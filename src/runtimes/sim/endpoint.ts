import {
  type Address,
  encode,
  type Message,
  type NodeId,
  type PendingTimer,
  type Resident,
  type SentMessage,
} from '../../kernel/index.ts';
import type { Machine } from './machine.ts';

/** Leads from an address to its process. One is made per address, so that a message finds its way without parsing. */
export interface Endpoint {
  readonly node: NodeId;
  readonly address: Address;
  readonly isClient: boolean;
  /** This process is there now; null while its node is down. */
  resident: Resident<PendingTimer> | null;
  /** This machine runs it; null until the node's first start. */
  machine: Machine | null;
}

export interface NetworkMessage extends SentMessage {
  readonly endpoint: Endpoint;
  /** In paranoid runs the receiver gets this copy, which was made when the message was sent; null otherwise. */
  readonly copy: Message | null;
}

/** A packet takes this much on the wire besides its content: about the headers of Ethernet, IP and TCP. */
const MESSAGE_OVERHEAD_BYTES = 66;

export function bytesOf({ message }: SentMessage): number {
  return MESSAGE_OVERHEAD_BYTES + encode(message).length;
}
