import type { Endpoint } from '../runtimes/host/net/endpoint.ts';
import { openUdpLink, type UdpLink } from '../runtimes/host/net/udp-link.ts';
import { type DatagramLimits, type Reassembler, type Seal, UDP_LIMITS } from './datagrams.ts';

export type Link = Pick<UdpLink, 'endpoint' | 'send' | 'close'>;

/** A way to carry the datagrams of a client or a server. */
export interface Transport {
  /** Prefix of the addresses that this transport reaches, as in `udp:127.0.0.1:4600`. */
  readonly name: string;
  readonly limits: DatagramLimits;
  /** Whether source addresses can be forged, so that a large reply has to wait for address validation. */
  readonly needsValidation: boolean;
  /**
   * Creates the codec of a second wire format, such as that of version 0.1, which is accepted on the same socket as the
   * current format.
   */
  readonly alternate?: (seal: Seal, limits: DatagramLimits, reassembler: Reassembler) => AlternateFormat;
  open(
    onDatagram: (datagram: Buffer, from: string) => void,
    onDamaged: (why: 'corrupted' | 'malformed') => void,
  ): Promise<Link>;
}

/**
 * A message in a second wire format, such as that of version 0.1. The channel neither inspects it nor validates its
 * source address, so the server that receives it must do that validation.
 */
export type AlternateMessage = { readonly type: 'alternate'; readonly message: unknown };

export interface AlternateFormat {
  /** Whether the datagram is in this format. Must be false for every datagram in the current format. */
  matches(datagram: Buffer): boolean;
  /**
   * Processes one datagram. Returns the decoded message if the datagram is a whole message or its last missing
   * fragment, and null otherwise.
   */
  decode(datagram: Buffer, from: string, nowMs: number): AlternateMessage | null;
  encode(message: AlternateMessage): Buffer[];
}

export function udp(listen: Endpoint): Transport {
  return { name: 'udp', limits: UDP_LIMITS, needsValidation: true, open: (receive) => openUdpLink(listen, receive) };
}
