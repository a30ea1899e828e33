/** Starts a member as etcd's flags describe it. */

import { type DataPath, dataPath } from '../../runtimes/host/directory/data-path.ts';
import { DirectoryError } from '../../runtimes/host/directory/directory.ts';
import type { Log } from '../../runtimes/host/log.ts';
import { isLoopback } from '../../runtimes/host/net/endpoint.ts';
import type { ServerTls } from '../../runtimes/host/tls/tls.ts';
import { TWO_CLUSTERS_ADVICE } from '../api/calls/member-warnings.ts';
import type { MemberDescription, MemberStatus } from '../api/member-status.ts';
import { acceptAnyHost, type HostCheck, hostCheck, onlyForWebPages } from '../api/security/host-check.ts';
import { checkAdvertised } from '../machine/member-checks.ts';
import { createSiteServer } from '../server/client-server.ts';
import { createMemberServer } from '../server/etcd.ts';
import {
  ForeignClusterError,
  LostDataError,
  RemovedAsLostError,
  RemovedError,
  salvageAdvice,
} from '../server/membership/admission/errors.ts';
import type { AuditLevel } from '../server/services/audit.ts';
import { membersSite } from '../server/services/http/members.ts';
import { type MemberConsole, publicSite } from '../server/services/http/site.ts';
import { type Listener, type Server, type ServerParts, startServer } from '../server/start.ts';
import { type ConnectionServer, listen } from '../server/transport/listener.ts';
import { bootstrap } from './bootstrap.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdConfigError, EtcdMemberError } from './errors.ts';
import { blockEtcd, checkParentDirectory } from './etcd-data.ts';
import type { FlagValues } from './flag-values.ts';
import { initialClusterIfValid } from './initial-cluster.ts';
import { bindAddressOf, checkListeners, withBoundPorts } from './listeners.ts';
import { etcdSnapshotWriter } from './snapshot/serve-snapshot.ts';
import { explainCertificates, loadTls } from './tls.ts';
import { formatUrl, type Url } from './urls.ts';

/** The settings, certificates and cluster that `prepareMember` has loaded. */
interface PreparedMember {
  readonly values: FlagValues;
  readonly config: EtcdConfig;
  readonly directory: DataPath;
  readonly advertised: NonNullable<MemberDescription['advertised']>;
  readonly initial: Awaited<ReturnType<typeof bootstrap>>;
  readonly clientTls: ServerTls | null;
  readonly peerTls: ServerTls | null;
  /** TLS settings for outgoing connections to peers, or null without TLS. */
  readonly dialTls: ServerTls | null;
  /** The listen URLs at `0.0.0.0` that also answer over IPv6. */
  readonly dualStack: ReadonlySet<Url>;
  readonly onLog: Log;
}

export interface EtcdServer extends Server {
  /** The client listeners, with the ports that the system chose for port 0. */
  readonly clientListeners: readonly Url[];
  readonly advertised: PreparedMember['advertised'];
}

/** Opens a client or metrics listener. */
type Listen = (server: ConnectionServer, url: Url) => Promise<Listener>;

/** The options that etcd has no flag for. */
interface StartOptions {
  readonly memoryBytes: number;
  readonly hasDefaultMemory?: boolean;
  readonly console: MemberConsole | undefined;
  readonly audit?: AuditLevel | undefined;
  readonly monitoredNamespaces?: readonly string[] | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly onFailed: (error: Error) => void;
}

/**
 * Checks the settings, loads the certificates and finds the member's cluster. It writes only self-signed certificates to
 * the data directory.
 * @param openLog  is called once the settings are known to be valid, because it may create a file
 */
export async function prepareMember(
  values: FlagValues,
  config: EtcdConfig,
  openLog: () => Log,
): Promise<PreparedMember> {
  const { name, peerScheme } = config;
  const advertised = {
    name,
    peerUrls: config.peerUrls.map((url) => formatUrl({ ...url, scheme: peerScheme })),
    clientUrls: config.clientUrls.map(formatUrl),
  };
  const problem = checkAdvertised(advertised);
  if (problem !== null) throw new EtcdConfigError(problem);
  const directory = dataPath(config.directory);
  await checkParentDirectory(config);
  const clientTls = await loadTls(values, config, 'client');
  const peerTls = await loadTls(values, config, 'peer');
  const dialTls = peerScheme === 'https' ? peerTls : null;
  const onLog = openLog();
  const initial = await bootstrap(values, config, dialTls?.credentials ?? null);
  const own = initial.cluster?.get(initial.name);
  if (own !== undefined && initial.cluster?.size !== 1 && dialTls?.isMutual)
    explainCertificates('peer', () => dialTls?.credentials.requireMember(own.host));
  const dualStack = await checkListeners(config, values.warnings);
  logWarnings(values, config, onLog);
  for (const tls of [clientTls, peerTls]) if (tls !== null) tls.credentials.onLog = onLog;
  return { values, config, directory, advertised, initial, clientTls, peerTls, dialTls, dualStack, onLog };
}

/** Starts the member and its listeners. It is ready for clients once the caller has published `advertised`. */
export async function startEtcdMember(
  { values, config, directory, advertised, initial, clientTls, peerTls, dialTls, dualStack, onLog }: PreparedMember,
  { memoryBytes, hasDefaultMemory, console, audit, monitoredNamespaces, signal, onFailed }: StartOptions,
): Promise<EtcdServer> {
  const { name, peerListeners, metricsListeners } = config;
  const boundPorts = new Map<Url, number>();
  const open: Listen = async (server, url) => {
    const listener = await listen(server, bindAddressOf(url, dualStack), tlsOf(url, clientTls));
    boundPorts.set(url, listener.port);
    return listener;
  };
  const server = await startServer({
    ...initial,
    ...config.member,
    directory: directory.name,
    dataPath: directory,
    memoryBytes,
    hasDefaultMemory,
    audit,
    monitoredNamespaces,
    slowRequestMs: values.durationMs('warning-unary-request-duration') || undefined,
    announces: false,
    avoidsDeadlines: true,
    tls: dialTls ?? undefined,
    clientTls,
    peerListeners: peerListeners.map((url) => ({
      at: bindAddressOf(url, dualStack),
      tls: tlsOf(url, peerTls) ?? null,
    })),
    peerPortListener: ({ member }) => createSiteServer(membersSite(member)),
    listeners: [
      (parts) => serveClients(parts, config, clientTls, console, open, onLog),
      ...metricsListeners.map((url) => (parts: ServerParts) => serveMetrics(parts, url, open)),
    ],
    signal,
    onLog,
    onFailed,
  });
  if (server.member.node.guard?.isOwn()) await blockEtcd(directory.path);
  if (initial.name !== name)
    onLog(`is called "${initial.name}" in Coterie's own logs and commands`, {
      level: 'info',
      event: 'nodeName',
      node: initial.name,
    });
  if (initial.joins === undefined) warnIfAlone(server.member.status(), values, config, onLog);
  const bound = (url: Url): Url => ({ ...url, port: boundPorts.get(url) ?? url.port });
  for (const url of metricsListeners.filter(({ port }) => port === 0))
    onLog(`serving metrics at ${formatUrl(bound(url))}`, { level: 'info', event: 'listening' });
  return {
    ...server,
    clientListeners: config.clientListeners.map(bound),
    advertised: { ...advertised, clientUrls: withBoundPorts(config, boundPorts).map(formatUrl) },
  };
}

function tlsOf({ scheme }: Url, tls: ServerTls | null): ServerTls | undefined {
  return scheme === 'https' ? (tls ?? undefined) : undefined;
}

/** Opens all client listeners. They close together, so that none accepts calls while another drains. */
async function serveClients(
  { member, monitor }: ServerParts,
  config: EtcdConfig,
  clientTls: ServerTls | null,
  console: MemberConsole | undefined,
  open: Listen,
  onLog: Log,
): Promise<Listener> {
  const { peerScheme, servesGateway } = config;
  const options = {
    peerScheme,
    servesGateway,
    console,
    writeSnapshot: etcdSnapshotWriter(onLog),
    reportsQuotaSize: true,
    passwordScheme: 'bcrypt',
  } as const;
  const opened: Listener[] = [];
  const close = async (): Promise<void> => void (await Promise.all(opened.map((listener) => listener.close())));
  try {
    for (const url of config.clientListeners) {
      const tls = tlsOf(url, clientTls);
      const server = createMemberServer(member, tls, hostCheckOf(url, config), monitor, options);
      opened.push(await open(server, url));
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { close };
}

/** Without `--host-whitelist`, a listener beyond loopback checks `Host` only for web pages, as for `coterie serve`. */
function hostCheckOf({ scheme, host }: Url, { allowedHosts, clientUrls }: EtcdConfig): HostCheck {
  if (scheme === 'https') return acceptAnyHost;
  const check = hostCheck(allowedHosts ?? clientUrls.map((url) => url.host), '--host-whitelist');
  return allowedHosts === null && !isLoopback(host) ? onlyForWebPages(check) : check;
}

function serveMetrics({ member, monitor }: ServerParts, url: Url, open: Listen): Promise<Listener> {
  const site = publicSite(member, monitor);
  return open(
    createSiteServer(async (request) => (request.url.pathname === '/version' ? null : site(request))),
    url,
  );
}

function logWarnings(
  { ignored, warnings }: FlagValues,
  { clientListeners, peerListeners }: EtcdConfig,
  onLog: Log,
): void {
  if (ignored.length > 0) {
    const flags = ignored.map((flag) => `--${flag}`).join(', ');
    onLog(`ignoring flags that have no counterpart in Coterie: ${flags}`, {
      level: 'warn',
      event: 'flagsIgnored',
      flags: ignored,
    });
  }
  for (const warning of warnings) onLog(warning, { level: 'warn', event: 'configuration' });
  const exposed = [...clientListeners, ...peerListeners].filter(
    ({ scheme, host }) => scheme === 'http' && !isLoopback(host),
  );
  if (exposed.length === 0) return;
  const urls = exposed.map(formatUrl).join(', ');
  onLog(`listens without TLS at ${urls}: nothing is encrypted there, and anyone can connect`, {
    level: 'warn',
    event: 'insecure',
  });
}

/**
 * Warns if the flags list several members but the data belongs to a one-member cluster. Members that were each restored
 * without `--initial-cluster` are separate stores.
 */
function warnIfAlone(
  { members, removed = [] }: MemberStatus,
  values: FlagValues,
  config: EtcdConfig,
  onLog: Log,
): void {
  const { size } = initialClusterIfValid(values, config);
  if (size < 2 || members.length !== 1 || removed.length > 0) return;
  const what = `--initial-cluster lists ${size} members, but the data in "${config.directory}" belongs to a cluster of one, which applies`;
  onLog(
    `${what}. To form one cluster, restore every member with --initial-cluster, or add them with "etcdctl member add"`,
    {
      level: 'warn',
      event: 'configuration',
    },
  );
}

/** Replaces the advice for `coterie serve` in a member's failure with the steps that an operator of etcd takes. */
export function withRemedy(error: Error, { name, directory }: EtcdConfig): Error {
  const rejoin = `run "etcdctl member add", and start it on an empty data directory with --initial-cluster-state existing`;
  const failure = (message: string): Error =>
    new EtcdMemberError(`member "${name}" has stopped: ${message}`, { cause: error });
  if (error instanceof RemovedError) return failure(`it was removed from its cluster. To add it again, ${rejoin}`);
  if (error instanceof RemovedAsLostError)
    return failure(`it was removed from its cluster. To add it again, ${rejoin}. ${salvageAdvice(directory)}`);
  if (error instanceof LostDataError) {
    return failure(
      `its peers know it with data that "${directory}" lacks. Start it on its original data directory. If that is lost, run "etcdctl member remove", then ${rejoin}${error.note}`,
    );
  }
  if (error instanceof DirectoryError && error.code === 'directoryForeign') {
    return failure(
      `${error.message}. Joining a cluster needs an empty data directory, also after a failed start without --initial-cluster-state existing`,
    );
  }
  if (error instanceof ForeignClusterError) {
    const restored =
      `If "${directory}" was restored, keep it: the others have started empty or from another restore, ` +
      'so stop them, and restore the same file for them with the same members and revision';
    const remedy = error.isNew ? `To join that cluster, ${rejoin}` : `${restored}. ${TWO_CLUSTERS_ADVICE}`;
    return failure(`a member in --initial-cluster belongs to another cluster. ${remedy}`);
  }
  return error;
}
