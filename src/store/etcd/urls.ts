import { isIP } from 'node:net';
import {
  type Endpoint,
  formatEndpoint,
  isWildcard,
  parseEndpoint,
  type Scheme,
  splitScheme,
} from '../../runtimes/host/net/endpoint.ts';
import type { FlagValues } from './flag-values.ts';
import type { FlagName } from './flags.ts';

export interface Url extends Endpoint {
  readonly scheme: Scheme;
}

export function formatUrl(url: Url): string {
  return `${url.scheme}://${formatEndpoint(url)}`;
}

export function parseUrl(text: string, flag: FlagName, values: FlagValues): Url {
  if (/^unixs?:/.test(text))
    throw values.error(flag, `has '${text}', but Unix sockets are not supported: use a loopback address`);
  const { scheme, rest } = splitScheme(text);
  // `parseEndpoint` rejects port 0, which asks the system for a free port.
  const isAnyPort = rest.endsWith(':0');
  const endpoint = parseEndpoint(isAnyPort ? rest.replace(/0$/, '1') : rest);
  if (scheme !== null && endpoint !== null) return { scheme, host: endpoint.host, port: isAnyPort ? 0 : endpoint.port };
  throw values.error(
    flag,
    `must list URLs with a scheme, a host and a port, such as http://10.0.0.1:2379: got '${text}'`,
  );
}

/** Returns the URLs in a flag, sorted as etcd sorts them, or the `fallback` URL if the flag is unset. */
export function parseUrls(values: FlagValues, flag: FlagName, fallback?: string): Url[] {
  const given = values.list(flag).sort();
  return (given.length === 0 && fallback !== undefined ? [fallback] : given).map((text) =>
    parseUrl(text, flag, values),
  );
}

/** Like `parseUrls`, for addresses to listen on. As in etcd, the only host name allowed is `localhost`. */
export function parseListenUrls(values: FlagValues, flag: FlagName, fallback?: string): Url[] {
  const urls = parseUrls(values, flag, fallback).map((url) => {
    if (url.host === 'localhost') return { ...url, host: '127.0.0.1' };
    if (isIP(url.host) !== 0) return url;
    throw values.error(flag, `must have IP addresses to listen on, not host names: got '${formatUrl(url)}'`);
  });
  return [...new Map(urls.map((url) => [formatUrl(url), url])).values()];
}

/** Returns whether two listeners would compete for one port. */
export function overlap(one: Endpoint, other: Endpoint): boolean {
  if (one.port !== other.port || one.port === 0) return false;
  const covers = (wide: string, host: string): boolean => isWildcard(wide) && (isIP(wide) === 6 || isIP(host) === 4);
  return one.host === other.host || covers(one.host, other.host) || covers(other.host, one.host);
}
