/**
 * Starts the cluster member that is embedded in one instance of an application, for `open()` with `cluster`. The
 * membership logic is in `server/membership/`. This file supplies it with this machine's sockets and data directory.
 */

import { assert } from '../../../kernel/assert.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { isWarningEvent } from '../../client/kv/warnings.ts';
import { consoleListener } from '../../console/listener.ts';
import { memberConsole } from '../../console/member.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { createMemberServer, servePlaceholder } from '../../server/etcd.ts';
import { type InstanceKind, type Server, type ServerOptions, startServer } from '../../server/index.ts';
import { type Instance, type InstanceRuntime, openInstance } from '../../server/membership/instance.ts';
import { checkPeerPort, hostCheckFor, loadSecurity, type Security } from '../../server/security.ts';
import { describeUnfinishedHandover, withInstanceAdvice } from './advice.ts';
import { localJoinRuntime } from './join.ts';
import { metricsListener } from './metrics-listener.ts';
import type { MemberEvents, ThreadOptions } from './thread-protocol.ts';

interface InstanceOptions extends ThreadOptions, MemberEvents {
  readonly cluster: InstanceKind['instances'];
  /** This instance's address in `cluster`. */
  readonly advertised: Endpoint;
  /** Where this instance listens. Differs from `advertised` behind a proxy. */
  readonly listen: Endpoint;
}

/** Resolves only once the member has joined, so that a rolling deploy can then stop the next host. */
export async function startInstance(
  { instances: cluster }: InstanceKind,
  given: ThreadOptions,
  events: MemberEvents,
): Promise<Server> {
  const advertised = cluster.get(given.name);
  assert(advertised !== undefined, `instance "${given.name}" must be in its cluster`);
  const options = { ...given, ...events, cluster, advertised, listen: given.settings.listen ?? advertised };
  const security = await checkedSecurity(options);
  const runtime = await withBackup(await localRuntime(options, security), options);
  return openInstance(await loadInstance(options), runtime).catch((error) => {
    throw withInstanceAdvice(error, options.directory.name);
  });
}

async function checkedSecurity({ name, access, listen, advertised }: InstanceOptions): Promise<Security> {
  const security = loadSecurity(access);
  if (security.tls) {
    security.tls.credentials.onUnusable = (line) =>
      process.emitWarning(printable(`instance "${name}" ${line}`), 'Coterie');
  }
  await checkPeerPort(security, listen, advertised);
  return security;
}

async function localRuntime(options: InstanceOptions, security: Security): Promise<InstanceRuntime<Server>> {
  const listeners = await prepareListeners(options, security);
  return {
    ...localJoinRuntime(options.access),
    servePlaceholder: () => servePlaceholder(options.listen, security.tls),
    startServer: (member) =>
      startServer({
        ...member,
        ...security,
        ...listeners,
        ...options.settings,
        directory: options.directory.name,
        dataPath: options.directory,
        listen: options.listen,
        onLog: (line, fields) => {
          if (isWarningEvent(fields?.event)) options.onWarning(fields.event, line);
          if (fields?.event === 'corrupt' && fields.level === 'error') options.onWarning(fields.event, line);
        },
      }),
  };
}

/**
 * Adds the continuous backup: the member uploads while it is the leader, and refuses to bootstrap a new cluster if a
 * backup already exists.
 */
async function withBackup(
  runtime: InstanceRuntime<Server>,
  { backup, directory, onWarning }: InstanceOptions,
): Promise<InstanceRuntime<Server>> {
  if (backup === null) return runtime;
  const { checkNewStore } = await import('../options/backup-option.ts');
  const { HostedUploader } = await import('../../backup/uploader/hosted-uploader.ts');
  const { BackgroundDestination } = await import('../../backup/destinations/background.ts');
  const destination = new BackgroundDestination(backup.destination); // the destination's thread exits with the member's
  const startServer: typeof runtime.startServer = async (member) => {
    if (member.joins === undefined) await checkNewStore(backup, { directory, name: member.name, kind: 'instance' });
    const server = await runtime.startServer(member);
    const uploader = new HostedUploader(server.member, { ...backup, destination, onWarning });
    uploader.uploadWhileLeading();
    return { ...server, close: () => uploader.close().finally(server.close) };
  };
  return { ...runtime, startServer };
}

async function prepareListeners(
  options: InstanceOptions,
  security: Security,
): Promise<Pick<ServerOptions, 'listeners' | 'peerPortListener'>> {
  const checkHost = await hostCheckFor(security, options.listen.host, formatEndpoint(options.advertised));
  const { mode, at } = options.console;
  // If the console has its own port, its settings apply only to that port, which is usually less exposed than the
  // member's.
  const console = memberConsole(at === null ? mode : undefined);
  return {
    listeners: [
      ...(at === null ? [] : [await consoleListener('instance', at, mode, options.access, options.onConsole)]),
      ...(options.metrics ? [metricsListener(options.metrics)] : []),
    ],
    peerPortListener: ({ member, monitor }) =>
      createMemberServer(member, security.tls, checkHost, monitor, { console }),
  };
}

async function loadInstance(options: InstanceOptions): Promise<Instance> {
  const { name, cluster, advertised, directory, onWarning, onStopped } = options;
  return {
    name,
    cluster,
    advertised,
    stored: await ownerAfterMigration(directory),
    onWaiting: (why) => onWarning(undefined, `instance "${name}" is waiting to join the cluster: ${why}`),
    onDifference: (message) => onWarning('clusterDiffers', message),
    onUnfinishedHandover: () => onWarning('handoverUnfinished', describeUnfinishedHandover(directory.name)),
    onFailed: (error) => onStopped(withInstanceAdvice(error, directory.name)),
  };
}
