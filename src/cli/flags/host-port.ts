import {
  type Endpoint,
  parseEndpoint,
  type Scheme,
  schemesOf,
  splitList,
  splitScheme,
} from '../../runtimes/host/net/endpoint.ts';
import { checkNewName } from '../../store/machine/member-checks.ts';
import { UsageError } from '../command.ts';

/**
 * Parses `host:port`, with an optional scheme. An IPv6 host must be in brackets.
 * @param what  name of the flag, for error messages
 */
export function parseHostPort(given: string, what: string, example = '127.0.0.1:2379'): Endpoint {
  const addresses = splitList(given).map((address) => splitScheme(address).rest);
  const endpoint = parseEndpoint(addresses.join());
  if (endpoint !== null) return endpoint;
  if (addresses.length > 1 && addresses.every((address) => parseEndpoint(address) !== null)) {
    throw new UsageError(`${what} takes one address: got ${addresses.length} in '${given}'`);
  }
  const ports = /:\d+$/.test(addresses.join()) ? ', with a port from 1 to 65535' : '';
  throw new UsageError(`${what} must be host:port, such as ${example}${ports}: got '${given}'`);
}

/** Strips the scheme and any IPv6 brackets from a host that has no port. */
export function bareHost(given: string): string {
  return splitScheme(splitList(given).join()).rest.replace(/^\[(.*)\]$/, '$1');
}

/**
 * Throws if an address starts with `https://`. Call it when TLS is off, so that the user does not assume that traffic
 * is encrypted. `addresses` may be one address or a list, such as the value of `--cluster`.
 */
export function refuseHttps(addresses: string | undefined, what: string, remedy: string): void {
  if (hasScheme(addresses, 'https')) throw new UsageError(`${what} has https://, but TLS is off: ${remedy}`);
}

/**
 * Like `refuseHttps`, for `http://` when TLS is on.
 * @param cause  what turns TLS on, such as `--ca`
 */
export function refuseHttp(addresses: string | undefined, what: string, cause: string): void {
  if (!hasScheme(addresses, 'http')) return;
  throw new UsageError(`${what} has http://, but ${cause} turns TLS on: write https://, or leave out the scheme`);
}

function hasScheme(addresses: string | undefined, scheme: Scheme): boolean {
  return schemesOf(addresses?.replaceAll('=', ',') ?? []).includes(scheme);
}

/** Validates a member name. The name may be used as a directory name, so the rules are stricter than the store's. */
export function parseMemberName(given: string, flag: string): string {
  if (!/^[\w.-]+$/.test(given))
    throw new UsageError(`${flag} may contain only letters, digits, '.', '_' and '-': got '${given}'`);
  const problem = checkNewName(given);
  if (problem !== null) throw new UsageError(`${flag}: ${problem}`);
  return given;
}

/** Parses `name=host:port,…`. */
export function parseCluster(given: string): Map<string, Endpoint> {
  const cluster = new Map<string, Endpoint>();
  const parts = splitList(
    given
      .split('=')
      .map((side) => side.trim())
      .join('='),
  );
  for (const part of parts.length === 0 ? [given] : parts) {
    const [, name, at] = /^([\w.-]+)=(.+)$/.exec(part) ?? [];
    if (name === undefined || at === undefined) {
      throw new UsageError(
        `--cluster must be name=host:port,…, such as a=127.0.0.1:2380,b=127.0.0.1:12380: got '${part}'`,
      );
    }
    if (cluster.has(name)) throw new UsageError(`--cluster lists '${name}' twice: member names must be unique`);
    cluster.set(parseMemberName(name, '--cluster'), parseHostPort(at, `--cluster's ${name}`));
  }
  return cluster;
}
