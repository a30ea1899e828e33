import { lookup } from 'node:dns/promises';
import { isIP, isIPv4, isIPv6 } from 'node:net';

/** A network address: an IP address or host name, and a port. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Maximum length of a DNS name in text form (RFC 1035). */
export const HOST_CHARACTERS_MAX = 253;

/** Formats an endpoint as `127.0.0.1:80`, `db.example:80` or `[::1]:80`. */
export function formatEndpoint({ host, port }: Endpoint): string {
  // Test for a colon first, because `isIPv6` compiles a large regular expression on first use, which takes
  // milliseconds.
  return host.includes(':') && isIPv6(host) ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Parses `HOST:PORT` or `[IPV6]:PORT`. Returns null if the text is malformed or the port is not in 1 to 65,535. */
export function parseEndpoint(text: string): Endpoint | null {
  const [, bracketed, plain = '', digits] = /^(?:\[([^\]]+)\]|([^:[\]]+)):([1-9]\d{0,4})$/.exec(text) ?? [];
  const port = Number(digits);
  const isHost = bracketed === undefined ? isIPv4(plain) || isHostName(plain) : isIPv6(bracketed);
  return isHost && port <= 65_535 ? { host: bracketed ?? plain, port } : null;
}

export type Scheme = 'http' | 'https';

/** Splits a list at commas and white space, dropping empty items. */
export function splitList(text: string): string[] {
  return text.split(/[\s,]+/).filter((item) => item !== '');
}

/** Separates `http://` or `https://`, in any case, from an address, and drops a trailing slash. */
export function splitScheme(address: string): { readonly scheme: Scheme | null; readonly rest: string } {
  const [prefix = '', secure] = /^http(s)?:\/\//i.exec(address) ?? [];
  const rest = address.slice(prefix.length).replace(/\/$/, '');
  if (prefix === '') return { scheme: null, rest };
  return { scheme: secure === undefined ? 'http' : 'https', rest };
}

/** Returns the scheme of each address in a list, null for an address without one. */
export function schemesOf(addresses: string | readonly string[]): (Scheme | null)[] {
  return splitList(String(addresses)).map((address) => splitScheme(address).scheme);
}

/** Resolves an endpoint's host name to an IP address, preferring IPv4. */
export async function resolveEndpoint({ host, port }: Endpoint): Promise<Endpoint> {
  return isIP(host) === 0 ? { host: (await lookup(host, { order: 'ipv4first' })).address, port } : { host, port };
}

/**
 * Returns whether a host is a wildcard address such as 0.0.0.0 or ::, on which a server can listen but which clients
 * cannot dial.
 */
export function isWildcard(host: string): boolean {
  return isIPv4(host) ? host === '0.0.0.0' : isIPv6(host) && /^[0:]+(:0\.0\.0\.0)?$|^::ffff:0\.0\.0\.0$/i.test(host);
}

/** Returns the host at which a client on this machine reaches a listener: loopback, if it listens on a wildcard. */
export function localHostOf(listenHost: string): string {
  if (!isWildcard(listenHost)) return listenHost;
  return listenHost.includes('.') ? '127.0.0.1' : '::1';
}

/** Returns whether a host is an IP address of the loopback interface. */
export function isLoopback(host: string): boolean {
  return isIP(host) !== 0 && /^(::ffff:)?127\.|^[0:]+:0*1$/i.test(host);
}

/**
 * Returns whether a host can be advertised to other machines. A wildcard or an address with a zone (fe80::1%eth0)
 * cannot.
 */
export function isAdvertisable(host: string): boolean {
  return isIP(host) === 0 ? isHostName(host) : !isWildcard(host) && !host.includes('%');
}

/** A name whose last label is numeric is rejected as a malformed IPv4 address. */
function isHostName(host: string): boolean {
  const name = withoutRootDot(host);
  return name.length <= HOST_CHARACTERS_MAX && /^[\w-]{1,63}(\.[\w-]{1,63})*$/.test(name) && !/(^|\.)\d+$/.test(name);
}

/** Drops the final dot of an absolute DNS name, which certificates and TLS handshakes never include. */
export function withoutRootDot(host: string): string {
  return host.replace(/\.$/, '');
}
