/**
 * Protects plain HTTP on loopback from DNS rebinding: a web site points its own name at 127.0.0.1, and its scripts may then
 * read whatever a local server answers. The browser still sends the site's name as `Host`, so a server that answers only to
 * names it knows is safe.
 *
 * Apply the check to every route that shows or changes data for a browser. Do not apply it to gRPC, probes or `/metrics`.
 */
import { isIP } from 'node:net';
import { isLoopback } from '../../../runtimes/host/net/endpoint.ts';
import { ANY_HOST, parseConfiguredHost, parseHostName } from './allowed-hosts.ts';

/**
 * Takes a request's `Host` or `:authority`. Returns null to serve the request, or else the text of a 403 response.
 * @param hasOrigin  whether the request has an `Origin` header, which shows that a web page sent it. Default: false
 */
export type HostCheck = (host: string | undefined, hasOrigin?: boolean) => string | null;

/** The 403 response quotes at most this many characters of the rejected header. */
const SHOWN_CHARACTERS_MAX = 300;

/**
 * Returns a `Host` header check that accepts `localhost`, its subdomains, loopback addresses and `allowedHosts`, with
 * any port.
 * @param setting  the option with which a user can allow another host name; the 403 response mentions it
 */
export function hostCheck(allowedHosts: readonly string[], setting: string): HostCheck {
  if (allowedHosts.includes(ANY_HOST)) return acceptAnyHost;
  const allowed = new Set(allowedHosts.map(parseConfiguredHost));
  return (host) => {
    if (host === undefined) return null; // only HTTP/1.0 may omit `Host`, and no browser speaks it
    const name = parseHostName(host);
    if (name !== null && (allowed.has(name) || isLoopback(name) || /(?:^|\.)localhost$/.test(name))) return null;
    return `host ${show(host)} is not allowed: use localhost or 127.0.0.1, or allow the name with ${setting}\n`;
  };
}

/**
 * Relaxes `check` for a server that cannot know all its names. Only requests from web pages are checked, and they may
 * also use an IP address, which cannot be rebound.
 */
export function onlyForWebPages(check: HostCheck): HostCheck {
  return (host, hasOrigin = false) => (hasOrigin && isIP(parseHostName(host ?? '') ?? '') === 0 ? check(host) : null);
}

export function acceptAnyHost(): null {
  return null;
}

/** Returns null if `origin` is the server that the request was sent to, or else the text of a 403 response. */
export function checkOrigin(origin: string, host: string | undefined, isSecure: boolean): string | null {
  // A proxy that terminates TLS forwards the requests of an https page as plain HTTP.
  const schemes = isSecure ? ['https'] : ['http', 'https'];
  if (host !== undefined && schemes.some((scheme) => URL.parse(`${scheme}://${host}`)?.origin === origin)) return null;
  return `origin ${show(origin)} is not allowed: a web page may call only the server that it came from\n`;
}

export interface BrowserRequest {
  readonly method: string;
  readonly host: string | undefined;
  /** Returns a header by its lower-case name. */
  readonly header: (name: string) => string | undefined;
  readonly isSecure: boolean;
}

/**
 * Protects against cross-site requests (CSRF). Other sites may only link to a page, and a write must prove that it
 * comes from the page itself. Returns null to serve the request, or else the text of a 403 response.
 */
export function checkCrossSite({ method, host, header, isSecure }: BrowserRequest): string | null {
  const [origin, site] = [header('origin'), header('sec-fetch-site')];
  const isRead = method === 'GET' || method === 'HEAD';
  const isLink = isRead && header('sec-fetch-mode') === 'navigate' && header('sec-fetch-dest') === 'document';
  if (site !== undefined && site !== 'same-origin' && !(isRead && site === 'none') && !isLink)
    return 'requests from other sites are not allowed: open the console in a tab of its own\n';
  if (origin !== undefined) return checkOrigin(origin, host, isSecure);
  return isRead || site !== undefined
    ? null
    : "a write must have an Origin header that names this server: use the console's buttons\n";
}

function show(header: string): string {
  return JSON.stringify(header.slice(0, SHOWN_CHARACTERS_MAX));
}
