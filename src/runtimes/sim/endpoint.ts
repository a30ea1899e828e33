import type { Address, NodeId } from '../../kernel/address.ts';
import { encode } from '../../kernel/data/encode.ts';
import type { Resident, SentMessage } from '../../kernel/node.ts';
import type { Message } from '../../kernel/process.ts';
import type { PendingTimer } from '../../kernel/timers.ts';
import type { Machine } from './machine.ts';

/** The routing entry for an address. It is created once, so that delivering a message needs no address parsing. */
export interface Endpoint {
  readonly node: NodeId;
  readonly address: Address;
  readonly isClient: boolean;
  /** The process at this address, or null if none is running. */
  resident: Resident<PendingTimer> | null;
  /** The machine that hosts the address, or null before a process has first run there. */
  machine: Machine | null;
}

export interface NetworkMessage extends SentMessage {
  readonly endpoint: Endpoint;
  /**
   * With the `paranoid` option, a copy of the message made at send time, which is delivered in place of the original.
   * Otherwise null.
   */
  readonly copy: Message | null;
}

/** Per-message overhead on the wire: roughly the Ethernet, IP and TCP headers. */
const MESSAGE_OVERHEAD_BYTES = 66;

export function bytesOf({ message }: SentMessage): number {
  return MESSAGE_OVERHEAD_BYTES + encode(message).length;
}
