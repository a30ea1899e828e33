/** The IP addresses of simulated machines. All are in 10.0.0.0/16, numbered in the order in which they were added. */
import { type AddressInfo, isIPv6, SocketAddress } from 'node:net';

export interface Endpoint {
  /** An IP address, or the path of a Unix socket. */
  readonly address: string;
  readonly port: number;
}

const MAPPED_PREFIX = '::ffff:';
/** Host numbers run from 1 to 254 in each block of 256 addresses. */
const HOSTS_PER_BLOCK = 254;

export function addressAt(index: number): string {
  return `10.0.${Math.floor(index / HOSTS_PER_BLOCK)}.${(index % HOSTS_PER_BLOCK) + 1}`;
}

/** Returns the shortest form of an address. An IPv4-mapped address becomes IPv4. */
export function canonical(address: string): string {
  if (!address.includes(':') || !isIPv6(address)) return address;
  const short = new SocketAddress({ address, family: 'ipv6' }).address;
  return short.startsWith(MAPPED_PREFIX) && short.includes('.') ? short.slice(MAPPED_PREFIX.length) : short;
}

/** Returns the address that a packet sent to `address` goes to. As on Linux, a wildcard means loopback. */
export function destination(address: string): string {
  const short = canonical(address);
  if (short === '0.0.0.0') return '127.0.0.1';
  return short === '::' ? '::1' : short;
}

export function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.');
}

export function isMulticast(address: string): boolean {
  return /^(22[4-9]|23\d)\./.test(address);
}

export function isBroadcast(address: string): boolean {
  return address === '255.255.255.255' || address === '10.0.255.255';
}

/** Returns an endpoint as Node reports it. An IPv6 socket shows IPv4 addresses in their mapped form. */
export function describeEndpoint({ address, port }: Endpoint, isIpv6Socket: boolean): AddressInfo {
  const shown = isIpv6Socket && !address.includes(':') ? MAPPED_PREFIX + address : address;
  return { address: shown, family: shown.includes(':') ? 'IPv6' : 'IPv4', port };
}
