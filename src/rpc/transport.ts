import { type Endpoint, openUdpLink, type UdpLink } from '../runtimes/host/index.ts';
import { type DatagramLimits, UDP_LIMITS } from './datagrams.ts';

export type Link = Pick<UdpLink, 'endpoint' | 'send' | 'close'>;

/** A way to carry the datagrams of a client or a server. */
export interface Transport {
  /** Prefix of the addresses that this transport reaches, as in `udp:127.0.0.1:4600`. */
  readonly name: string;
  readonly limits: DatagramLimits;
  /** Whether source addresses can be forged, so that a large reply has to wait for address validation. */
  readonly needsValidation: boolean;
  open(
    onDatagram: (datagram: Buffer, from: string) => void,
    onDamaged: (why: 'corrupted' | 'malformed') => void,
  ): Promise<Link>;
}

export function udp(listen: Endpoint): Transport {
  return { name: 'udp', limits: UDP_LIMITS, needsValidation: true, open: (receive) => openUdpLink(listen, receive) };
}
