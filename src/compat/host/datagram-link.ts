import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import { openUdpLink as openCurrentLink, type UdpLink } from '../../runtimes/host/net/udp-link.ts';
import { rethrowWithOldCode } from './link-error.ts';

/** @deprecated Use `UdpLink`. */
export type DatagramLink = Pick<UdpLink, 'endpoint' | 'send' | 'close'>;

/** @deprecated Pass the endpoint and the callback to `openUdpLink` as two arguments. */
export interface DatagramLinkOptions {
  /** Endpoint to listen on; port 0 picks a free port. Null for a client, which only receives replies. */
  readonly listen: Endpoint | null;
  /** `from` is the endpoint to reply to, as `formatEndpoint` writes it. */
  readonly onDatagram: (datagram: Buffer, from: string) => void;
}

/**
 * Opens a socket for datagrams, each of which may be lost, late, duplicated, reordered or corrupt.
 * @param onDatagram  gets a datagram and the endpoint to reply to, as `formatEndpoint` writes it
 * @throws ListenError
 */
export function openUdpLink(listen: Endpoint, onDatagram: (datagram: Buffer, from: string) => void): Promise<UdpLink>;
/** @deprecated Use `openUdpLink(listen, onDatagram)`. */
export function openUdpLink(options: DatagramLinkOptions, family?: 4 | 6): Promise<UdpLink>;
export function openUdpLink(
  first: Endpoint | DatagramLinkOptions,
  second?: DatagramLinkOptions['onDatagram'] | 4 | 6,
): Promise<UdpLink> {
  if ('onDatagram' in first) {
    const listen = first.listen ?? { host: second === 6 ? '::' : '0.0.0.0', port: 0 };
    return openCurrentLink(listen, first.onDatagram).catch(rethrowWithOldCode);
  }
  if (typeof second === 'function') return openCurrentLink(first, second);
  return Promise.reject(new TypeError(`onDatagram must be a function: got ${second}`));
}
