/**
 * The listeners on a member's client port and metrics port. Each function here builds a server from services and
 * transports; `start.ts` opens and closes those servers.
 */
import type { Endpoint } from '../../runtimes/host/net/endpoint.ts';
import type { ServerTls } from '../../runtimes/host/tls/tls.ts';
import { acceptAnyHost, type HostCheck, hostCheck } from '../api/security/host-check.ts';
import { localClock } from '../client/kv/clock.ts';
import type { Member } from './api.ts';
import { createClientServer, createSiteServer } from './client-server.ts';
import { planMemory } from './memory/plan.ts';
import { queueHostOf } from './queues/queue-host.ts';
import { realEnvironment } from './real-environment.ts';
import { ALLOWED_HOSTS_SETTING, hostCheckFor } from './security.ts';
import { createPlaceholderServices, createServices, type ServiceOptions } from './services/assemble.ts';
import { clientSite, type MemberConsole, type Monitoring, publicSite } from './services/http/site.ts';
import { type ConnectionServer, listen, type TcpListener } from './transport/listener.ts';

export interface EtcdServerOptions {
  readonly member: Member;
  /**
   * The member's monitor, which counts calls and renders `/metrics` and the status page. Without it, neither page is
   * served.
   */
  readonly monitor?: Monitoring | undefined;
  /** The console's pages that show data. Default: only the cluster's page is served. */
  readonly console?: MemberConsole | undefined;
  readonly host: string;
  readonly tls?: ServerTls | undefined;
  /**
   * Additional names to accept in the HTTP `Host` header of requests for the status page. The header is checked only on
   * loopback without TLS, to prevent DNS rebinding. Default: none.
   */
  readonly allowedHosts?: readonly string[] | undefined;
  /** The `host:port` that clients are given. The web page is served under that name too. */
  readonly advertised?: string | undefined;
  /** The TCP port. 0 picks a free port. */
  readonly port: number;
}

export type EtcdServer = TcpListener;

interface MemberServerOptions
  extends Pick<EtcdServerOptions, 'console'>,
    Pick<ServiceOptions, 'peerScheme' | 'writeSnapshot' | 'reportsQuotaSize' | 'passwordScheme'> {
  readonly servesGateway?: boolean;
}

/** Serves etcd's API, the native protocol and the web page of a member, on connections accepted elsewhere. */
export function createMemberServer(
  member: Member,
  tls?: ServerTls,
  checkHost: HostCheck = hostCheck([], ALLOWED_HOSTS_SETTING),
  monitor?: Monitoring,
  { servesGateway = true, console, ...serviceOptions }: MemberServerOptions = {},
): ConnectionServer {
  const services = createServices(member, {
    scheme: tls === undefined ? 'http' : 'https',
    calls: monitor?.calls,
    queues: queueHostOf(member, localClock),
    ...serviceOptions,
  });
  return createClientServer(
    services,
    clientSite(member, checkHost, monitor, console),
    servesGateway ? checkHost : null,
    planMemory(member.memoryBytes),
  );
}

/**
 * Serves etcd's API, the native protocol and the web page of a member on a dedicated port.
 * @throws ListenError
 */
export async function serveEtcd({
  member,
  monitor,
  console,
  tls,
  allowedHosts,
  advertised,
  ...at
}: EtcdServerOptions): Promise<EtcdServer> {
  const checkHost = await hostCheckFor({ tls, allowedHosts }, at.host, advertised);
  return listen(createMemberServer(member, tls, checkHost, monitor, { console }), at, tls);
}

/**
 * Serves only the web pages, probes and metrics, for a store that is embedded in a program. Like that store, the port
 * does not keep the process alive.
 * @throws ListenError
 */
export async function serveSite(options: EtcdServerOptions): Promise<EtcdServer> {
  const { member, monitor, console, tls, host, port } = options;
  const site = clientSite(member, await hostCheckFor(options, host), monitor, console);
  return listen(createSiteServer(site), { host, port }, tls, { keepProcess: false });
}

/**
 * Opens the client port of an instance that has not yet joined or founded a cluster, so that other instances can see
 * that it is running.
 * @throws ListenError
 */
export function servePlaceholder(at: Endpoint, tls?: ServerTls): Promise<EtcdServer> {
  // Placeholder services expose no data, so any `Host` header is accepted.
  const services = createPlaceholderServices(realEnvironment);
  return listen(createClientServer(services, publicSite(null), acceptAnyHost), at, tls);
}

/**
 * Serves only probes and metrics, over plain HTTP/1, for monitoring systems that have no client certificate.
 * @throws ListenError
 */
export function serveMetrics(
  member: Member,
  at: Endpoint,
  monitor?: Monitoring,
  options: { readonly keepProcess?: boolean } = {},
): Promise<EtcdServer> {
  return listen(createSiteServer(publicSite(member, monitor)), at, undefined, options);
}
