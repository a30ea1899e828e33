interface Ports {
  readonly fromPort: number;
  readonly toPort: number;
}

export interface TcpHeader extends Ports {
  /** A random number from the client, which distinguishes this connection from earlier ones between the same ports. */
  readonly connection: number;
  /**
   * A random number from the server, which distinguishes its replies to two copies of a `syn`. Absent until it is
   * known.
   */
  readonly acceptance?: number | undefined;
  /** Offset of the next byte that the sender expects. */
  readonly acknowledged: number;
  /** End of the sender's receive window: the offset of the first byte that it has no buffer space for. */
  readonly windowEnd: number;
}

/** A TCP segment with data: what one write sent, or a part of a large write. */
export interface Segment extends TcpHeader {
  readonly type: 'segment';
  /** Offset of the first byte in the stream. A retransmission repeats it. */
  readonly sequence: number;
  readonly bytes: Uint8Array;
}

/** A TCP segment without data. */
export interface ControlSegment extends TcpHeader {
  readonly type: 'control';
  readonly flag: 'syn' | 'synAck' | 'ack' | 'fin' | 'rst';
  /** For `fin` and `rst`, the number of bytes sent before it. A `fin` occupies one offset. */
  readonly sequence: number;
  /** For `syn`, the address that the client dialled. */
  readonly toAddress?: string;
  /** Marks an `ack` that must be answered: a keep-alive probe or a window probe. */
  readonly isProbe?: boolean;
}

export interface Datagram extends Ports {
  readonly type: 'datagram';
  readonly toAddress: string;
  readonly bytes: Uint8Array;
}

/** A packet between the network stacks of two simulated machines. */
export type NetworkPacket = Segment | ControlSegment | Datagram;
