import { type Endpoint, formatEndpoint, localHostOf } from '../../runtimes/host/net/endpoint.ts';
import type { Credentials } from '../../runtimes/host/tls/credentials.ts';
import type { ConsoleMode } from '../../store/api/console.ts';

interface ClientPort {
  readonly listen: Endpoint;
  /** The host that the member advertises to other machines. */
  readonly advertisedHost?: string | undefined;
  /** The member's TLS credentials, or undefined without TLS. */
  readonly credentials: Pick<Credentials, 'isValidFor'> | undefined;
}

/**
 * Returns the address at which a browser on this machine finds a member's web console. With TLS, it prefers a host that
 * the certificate names. Returns null if the console is off, or if no URL can hold the host, as with `fe80::1%eth0`.
 */
export function consoleUrl(
  mode: ConsoleMode | undefined,
  { listen, advertisedHost, credentials }: ClientPort,
): string | null {
  if (mode === 'off') return null;
  const local = localHostOf(listen.host);
  const aliases = ['127.0.0.1', '::1'].includes(local) ? ['localhost'] : [];
  const hosts = [local, ...aliases, advertisedHost ?? local];
  const host = hosts.find((each) => credentials?.isValidFor(each)) ?? local;
  const url = `${credentials === undefined ? 'http' : 'https'}://${formatEndpoint({ host, port: listen.port })}/`;
  return URL.canParse(url) ? url : null;
}
