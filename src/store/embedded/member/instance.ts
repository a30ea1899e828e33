/**
 * Starts the cluster member that is embedded in one instance of an application, for `open()` with `cluster`. The
 * decisions are in `server/membership/`. This file gives them this machine's sockets and data directory.
 */

import { printable } from '../../../kernel/text/printable.ts';
import { type DataPath, dataPath } from '../../../runtimes/host/directory/data-path.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { SecurityOptions } from '../../api/security/options.ts';
import type { BackupSettings } from '../../backup/uploader/hosted-uploader.ts';
import type { ConnectOptions } from '../../client/connection.ts';
import { isWarningEvent } from '../../client/kv/warnings.ts';
import { consoleListener } from '../../console/listener.ts';
import { memberConsole } from '../../console/member.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { createMemberServer, servePlaceholder } from '../../server/etcd.ts';
import { type MemberOptions, type Server, type ServerOptions, startServer } from '../../server/index.ts';
import { type Instance, type InstanceRuntime, openInstance } from '../../server/membership/instance.ts';
import { checkPeerPort, hostCheckFor, loadSecurity, type Security } from '../../server/security.ts';
import type { ConsoleSettings } from '../options/console-option.ts';
import { describeUnfinishedHandover, withInstanceAdvice } from './advice.ts';
import { localJoinRuntime } from './join.ts';
import { metricsListener } from './metrics-listener.ts';

export interface InstanceOptions extends Pick<Instance, 'name' | 'cluster' | 'onWaiting' | 'onFailed'> {
  readonly directory: string | DataPath;
  /** Where this instance listens. Differs from its address in `cluster` behind a proxy. */
  readonly listen: Endpoint;
  /** TLS and credentials, both for this instance's port and for its requests to the other instances. */
  readonly access: ConnectOptions & SecurityOptions;
  readonly keepHistory?: MemberOptions['keepHistory'];
  readonly memoryBytes?: MemberOptions['memoryBytes'];
  readonly hasDefaultMemory?: boolean;
  readonly requestLimits?: MemberOptions['requestLimits'];
  readonly consensus?: Pick<MemberOptions, 'reads' | 'timing' | 'hashCheckIntervalMs' | 'domain' | 'leaderDomain'>;
  readonly console?: ConsoleSettings;
  readonly metrics?: Endpoint | null;
  readonly backup?: BackupSettings | null;
  readonly monitoredNamespaces?: readonly string[];
  /** Receives the URL of the console's own port, if it has one. */
  readonly onConsole: (url: string) => void;
  /** Receives warnings of possible data loss, of replicas or members that differ, of a full disk, of the backup, and of history that fills the store. */
  readonly onWarning: (message: string, code: string) => void;
}

type ResolvedOptions = Omit<InstanceOptions, 'directory'> & { readonly directory: DataPath };

/** Resolves only once the member has joined, so that a rolling deploy can then stop the next host. */
export async function startInstance(given: InstanceOptions): Promise<Server> {
  const options = { ...given, directory: dataPath(given.directory) };
  const advertised = options.cluster.get(options.name) ?? options.listen;
  const security = await checkedSecurity(options, advertised);
  const runtime = await withBackup(await localRuntime(options, advertised, security), options);
  const instance = await loadInstance(options, advertised);
  return openInstance(instance, runtime).catch((error) => {
    throw withInstanceAdvice(error, options.directory.name);
  });
}

async function checkedSecurity({ name, access, listen }: InstanceOptions, advertised: Endpoint): Promise<Security> {
  const security = loadSecurity(access);
  if (security.tls) {
    security.tls.credentials.onUnusable = (line) =>
      process.emitWarning(printable(`instance "${name}" ${line}`), 'Coterie');
  }
  await checkPeerPort(security, listen, advertised);
  return security;
}

async function localRuntime(
  options: ResolvedOptions,
  advertised: Endpoint,
  security: Security,
): Promise<InstanceRuntime<Server>> {
  const listeners = await prepareListeners(options, advertised, security);
  return {
    ...localJoinRuntime(options.access),
    servePlaceholder: () => servePlaceholder(options.listen, security.tls),
    startServer: (member) =>
      startServer({
        ...member,
        ...security,
        ...listeners,
        ...options.consensus,
        directory: options.directory.name,
        dataPath: options.directory,
        listen: options.listen,
        keepHistory: options.keepHistory,
        memoryBytes: options.memoryBytes,
        hasDefaultMemory: options.hasDefaultMemory,
        requestLimits: options.requestLimits,
        monitoredNamespaces: options.monitoredNamespaces,
        onLog: (line, fields) => {
          if (isWarningEvent(fields?.event)) options.onWarning(line, fields.event);
          if (fields?.event === 'corrupt' && fields.level === 'error') options.onWarning(line, fields.event);
        },
      }),
  };
}

/** Makes the member upload while it leads, and keeps it from founding a cluster beside an existing backup. */
async function withBackup(
  runtime: InstanceRuntime<Server>,
  { backup, directory, onWarning }: ResolvedOptions,
): Promise<InstanceRuntime<Server>> {
  if (!backup) return runtime;
  const { checkNewStore } = await import('../options/backup-option.ts');
  const { HostedUploader } = await import('../../backup/uploader/hosted-uploader.ts');
  const { BackgroundDestination } = await import('../../backup/destinations/background.ts');
  const destination = new BackgroundDestination(backup.destination); // its thread ends with the member's
  const startServer: typeof runtime.startServer = async (member) => {
    if (member.joins === undefined) await checkNewStore(backup, { directory, name: member.name, isInstance: true });
    const server = await runtime.startServer(member);
    const uploader = new HostedUploader(server.member, {
      ...backup,
      destination,
      onWarning: (code, message) => onWarning(printable(message), code),
    });
    uploader.uploadWhileLeading();
    return { ...server, close: () => uploader.close().finally(server.close) };
  };
  return { ...runtime, startServer };
}

async function prepareListeners(
  options: InstanceOptions,
  advertised: Endpoint,
  security: Security,
): Promise<Pick<ServerOptions, 'listeners' | 'peerPortListener'>> {
  const checkHost = await hostCheckFor(security, options.listen.host, formatEndpoint(advertised));
  const { mode, at = null } = options.console ?? {};
  // Settings that come with a port apply only to that port, which is usually less exposed than the member's.
  const console = memberConsole(at === null ? mode : undefined);
  return {
    listeners: [
      ...(at === null
        ? []
        : [await consoleListener(at, mode, options.access, options.onConsole, { hasCluster: true })]),
      ...(options.metrics ? [metricsListener(options.metrics)] : []),
    ],
    peerPortListener: ({ member, monitor }) =>
      createMemberServer(member, security.tls, checkHost, monitor, { console }),
  };
}

async function loadInstance(options: ResolvedOptions, advertised: Endpoint): Promise<Instance> {
  const { name, cluster, directory, onWaiting, onWarning, onFailed } = options;
  return {
    name,
    cluster,
    advertised,
    stored: await ownerAfterMigration(directory),
    onWaiting,
    onDifference: (message) => onWarning(printable(message), 'clusterDiffers'),
    onUnfinishedHandover: () => onWarning(describeUnfinishedHandover(directory.name), 'handoverUnfinished'),
    onFailed: (error) => onFailed(withInstanceAdvice(error, directory.name)),
  };
}
