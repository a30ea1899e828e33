interface Ports {
  readonly fromPort: number;
  readonly toPort: number;
}

/** A TCP segment with data: what one write sent, or a part of a large write. */
export interface Segment extends Ports {
  readonly type: 'segment';
  /** Offset of the first byte in the stream. A retransmission repeats it. */
  readonly sequence: number;
  readonly bytes: Uint8Array;
}

/** A TCP segment without data. */
export interface ControlSegment extends Ports {
  readonly type: 'control';
  readonly flag: 'syn' | 'synAck' | 'ack' | 'fin' | 'rst';
}

export interface Datagram extends Ports {
  readonly type: 'datagram';
  readonly bytes: Uint8Array;
}

/** What the network stacks of two machines exchange. */
export type NetworkPacket = Segment | ControlSegment | Datagram;
