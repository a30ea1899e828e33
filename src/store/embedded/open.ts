import { errorMessage } from '../../kernel/realms.ts';
import { printable } from '../../kernel/text/printable.ts';
import { type DataPath, dataPath } from '../../runtimes/host/directory/data-path.ts';
import { type Endpoint, formatEndpoint, schemesOf } from '../../runtimes/host/net/endpoint.ts';
import { WITHOUT_TLS } from '../api/security/options.ts';
import type { BackupSettings } from '../backup/uploader/hosted-uploader.ts';
import type { Backend } from '../client/backends/backend.ts';
import { toEndpoint } from '../client/connection.ts';
import { DirectoryError, InvalidArgumentError } from '../client/kv/errors.ts';
import { warnOnce } from '../client/kv/warnings.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { connectStore } from '../facade/connect.ts';
import { type OpenSettings, simulatedConnect } from '../facade/simulated-connect.ts';
import type { Store } from '../facade/store.ts';
import { checkName, checkNewName } from '../machine/member-checks.ts';
import { checkDescriptors } from './descriptors.ts';
import type { MemberSettings } from './member/embedded.ts';
import { MEMORY, type OpenOptions, type OpenRequest, parseOpenOptions } from './options/open-options.ts';
import type { OpenedKind } from './permissions.ts';

/** The option `cluster`, parsed. */
interface Cluster {
  readonly members: ReadonlyMap<string, Endpoint>;
  readonly tls: boolean;
}

const CLIENT_IGNORES_CONSOLE = `open() ignores "console" in a client: mount createConsole() from 'coterie/console' instead`;

/**
 * Opens a store inside this process, creating its data directory if needed. An acknowledged write survives a crash of
 * the process or the machine. `coterie serve --data` can later serve the same directory. Pass `:memory:` for a store
 * that is never written to disk, which is useful in unit tests.
 *
 * With `shared`, several processes on one machine can have the directory open.
 *
 * With `cluster`, the instances of a service form a cluster. Each runs one member in a worker thread, and any minority
 * of them can fail. The promise resolves once this member has joined, which requires the other members to be reachable,
 * so a rolling deploy should wait for it before restarting the next instance. An instance that restarts with an empty
 * directory gets its data from the others.
 *
 * The store keeps the process alive only while a call is in flight, and it is safe to exit without closing it.
 * With the option `backup`, writes that await their upload also keep it alive, for at most ten seconds.
 *
 * @throws InUseError if a process already has the directory open, unless both pass `shared`; the message names the process
 * @throws DirectoryError if the directory is not writable, belongs to another member, has an unsupported format, or is
 *   corrupt, or if it is empty although the destination of `backup` holds a backup
 * @throws CertificateError if `ca`, `cert`, `key` or `crl` is invalid, or the certificate is not valid for a member
 * @throws MemberError if this instance cannot join the cluster, for example because its port is in use or its data
 *   belongs to another cluster
 *
 * @example
 * ```ts
 * import { open } from 'coterie';
 *
 * await using store = await open('./.data');
 * await store.put('greeting', 'hello');
 * ```
 */
export async function open(directory: string, options: OpenOptions = {}): Promise<Store> {
  const request = parseOpenOptions(directory, options);
  request.signal?.throwIfAborted();
  if (simulatedConnect()) warnOfSimulatedOptions(request);
  if (options.cluster === undefined) return await openAlone(request);
  const cluster = parseCluster(options.cluster);
  const address = options.name === undefined ? undefined : cluster.members.get(options.name);
  return await (address === undefined
    ? openClient(request, cluster, options.name)
    : openInstance(request, cluster, address));
}

function warnOfSimulatedOptions({ console, metrics, backup }: OpenRequest): void {
  for (const [option, value] of Object.entries({ console: console.at, metrics, backup })) {
    if (value !== null) warnOnce('unknownOption', `simulated ${option}`, `open() ignores "${option}" in a simulation`);
  }
}

/** Opens a store with a single member. */
async function openAlone(request: OpenRequest): Promise<Store> {
  refuseName(checkName(request.name));
  const simulated = simulatedConnect();
  if (simulated) return simulated.open(simulatedSettings(request, null));
  if (request.directory === MEMORY) return new BackedStore(await startEmbedded(request, null, null));
  const directory = findDirectory(request);
  const kind = request.isShared ? 'shared' : 'embedded';
  await checkProcess(directory, kind);
  // Of the processes that share a directory, only the one that becomes its owner needs the disk thread.
  if (kind === 'shared') return await openDirectory(request, directory, kind);
  const { withEarlyDiskThread } = await import('../../runtimes/host/disk-thread/connections.ts');
  return await withEarlyDiskThread(() => openDirectory(request, directory, kind));
}

async function openDirectory(request: OpenRequest, directory: DataPath, kind: 'embedded' | 'shared'): Promise<Store> {
  await checkDirectory(directory);
  const backup = await parseBackup(request, directory);
  if (backup !== null) {
    const { checkNewStore } = await import('./options/backup-option.ts');
    await checkNewStore(backup, { directory, name: request.name, kind }, request.signal);
  }
  const start = kind === 'shared' ? startShared : startEmbedded;
  return await createStore(await start(request, directory, backup), backup);
}

async function createStore(backend: Backend, backup: BackupSettings | null): Promise<Store> {
  if (backup === null) return new BackedStore(backend);
  const { uploadingBeforeExit } = await import('./upload-before-exit.ts');
  return new BackedStore(uploadingBeforeExit(backend, backup));
}

async function parseBackup({ backup }: OpenRequest, directory: DataPath): Promise<BackupSettings | null> {
  if (backup === null) return null;
  const { toBackupSettings } = await import('./options/backup-option.ts');
  return await toBackupSettings(backup, directory);
}

async function startEmbedded(
  request: OpenRequest,
  directory: DataPath | null,
  backup: BackupSettings | null,
): Promise<Backend> {
  const { name, console, metrics, access, onConsole, timeoutMs, signal } = request;
  // A program that only connects never loads the code that runs a member.
  const { EmbeddedBackend, openFailure } = await import('./member/embedded.ts');
  const listeners = [];
  if (console.at !== null) {
    const { consoleListener } = await import('../console/listener.ts');
    const listener = consoleListener('embedded', console.at, console.mode, access, onConsole);
    listeners.push(await listener.catch((error) => Promise.reject(openFailure(error))));
  }
  if (metrics !== null) {
    const { metricsListener } = await import('./member/metrics-listener.ts');
    listeners.push(metricsListener(metrics));
  }
  const settings = { ...memberSettings(request), timeoutMs, signal, backup };
  return await EmbeddedBackend.start(directory, name, settings, listeners);
}

async function startShared(request: OpenRequest, directory: DataPath, backup: BackupSettings | null): Promise<Backend> {
  const { name, console, metrics, onConsole, signal, timeoutMs } = request;
  const { ca, cert, key, crl, clientCertAuth, insecure, allowedHosts, workingDirectory } = request.access;
  const access = { ca, cert, key, crl, clientCertAuth, insecure, allowedHosts, workingDirectory }; // an unknown option may not be cloneable
  const options = { directory, name, settings: memberSettings(request), console, metrics, backup, access, onConsole };
  const { openShared } = await import('./shared/open-shared.ts');
  return await openShared(options, signal, timeoutMs);
}

function memberSettings(request: OpenRequest): MemberSettings {
  const { keepHistory, memoryBytes, hasDefaultMemory, requestLimits, monitoredNamespaces, consensus } = request;
  return { keepHistory, memoryBytes, hasDefaultMemory, requestLimits, monitoredNamespaces, ...consensus };
}

/** For an instance whose name is not in `cluster`. */
async function openClient(request: OpenRequest, { members, tls }: Cluster, name: string | undefined): Promise<Store> {
  const { directory, access, timeoutMs } = request;
  if (!simulatedConnect() && (await hasData(findDirectory(request)))) {
    const which = name === undefined ? '"name" is not set' : `the name "${name}" is not in "cluster"`;
    const remedy = `set "name" to its member (one of ${[...members.keys()].join(', ')}), or use another directory for a client`;
    throw new InvalidArgumentError(`"${directory}" contains a member's data, but ${which}: ${remedy}`);
  }
  warnOfBecomingClient(name, [...members.keys()]);
  if (request.console.at !== null) warnOnce('unknownOption', 'console', CLIENT_IGNORES_CONSOLE);
  if (request.metrics !== null)
    warnOnce('unknownOption', 'metrics', 'open() ignores "metrics" in a client: scrape the members instead');
  if (request.backup !== null)
    warnOnce('unknownOption', 'backup', 'open() ignores "backup" in a client: pass it to the instances in "cluster"');
  return connectStore([...members.values()].map(formatEndpoint), {
    ...access,
    tls,
    ...(timeoutMs !== undefined && { timeoutMs }),
  });
}

/** Starts this instance's member in a thread, and waits until it has joined the cluster. */
async function openInstance(request: OpenRequest, { members, tls }: Cluster, address: Endpoint): Promise<Store> {
  const { name, listen, timeoutMs, console, metrics, access, signal, onConsole } = request;
  checkInstanceOptions(request, tls);
  const simulated = simulatedConnect();
  if (simulated) {
    refuseName(checkNewName(name));
    return simulated.open(simulatedSettings(request, members));
  }
  const directory = findDirectory(request);
  await checkProcess(directory, 'instance');
  await checkDirectory(directory);
  // The stricter rules for new names do not apply to an existing directory, which keeps its name.
  if (!(await hasData(directory))) refuseName(checkNewName(name));
  const backup = await parseBackup(request, directory);
  signal?.throwIfAborted();
  const settings = { ...memberSettings(request), listen: listen === undefined ? address : toEndpoint(listen) };
  const options = { directory, name, settings, timeoutMs, console, metrics, backup, access };
  const { ThreadedBackend } = await import('./member/threaded.ts');
  const backend = await ThreadedBackend.start({ type: 'instance', instances: members }, options, signal, onConsole);
  if (access.cert === undefined) process.emitWarning(printable(`instance "${name}" ${WITHOUT_TLS}`), 'Coterie');
  return await createStore(backend, backup);
}

function parseCluster(addresses: Readonly<Record<string, string>>): Cluster {
  const members = new Map(Object.entries(addresses).map(([member, at]) => [member, toEndpoint(at)]));
  return { members, tls: schemesOf(Object.values(addresses)).includes('https') };
}

function checkInstanceOptions({ directory, listen, access }: OpenRequest, tls: boolean): void {
  if (directory === MEMORY)
    throw new InvalidArgumentError(
      'a cluster member must store its data on disk: pass a directory instead of ":memory:"',
    );
  if (access.cert !== undefined) return;
  if (tls)
    throw new InvalidArgumentError(
      '"cluster" has https:// addresses, but no certificate is set: pass cert, key and ca',
    );
  if (schemesOf(listen ?? []).includes('https'))
    process.emitWarning('listen starts with https://, but TLS is off: give cert, key and ca', 'Coterie');
}

function simulatedSettings(request: OpenRequest, cluster: OpenSettings['cluster']): OpenSettings {
  const { name, directory, keepHistory, memoryBytes, requestLimits, signal, timeoutMs, consensus } = request;
  return {
    name,
    directory: directory === MEMORY ? null : directory,
    cluster,
    keepHistory,
    memoryBytes,
    requestLimits,
    signal,
    timeoutMs,
    ...consensus,
  };
}

/** Must run before the first `await` of `open()`. */
function findDirectory({ directory }: OpenRequest): DataPath {
  try {
    return dataPath(directory);
  } catch (cause) {
    throw unusable(cause);
  }
}

function unusable(cause: unknown): DirectoryError {
  return new DirectoryError('directoryUnusable', errorMessage(cause), { cause });
}

async function hasData(directory: DataPath): Promise<boolean> {
  const { ownerAfterMigration } = await import('../migrations/index.ts');
  return (await ownerAfterMigration(directory)) !== null;
}

/** Checks that this process has the descriptors and permissions that a store needs. */
async function checkProcess(directory: DataPath, kind: OpenedKind): Promise<void> {
  checkDescriptors(directory);
  if (process.permission !== undefined) {
    const { checkPermissions } = await import('./permissions.ts');
    await checkPermissions(directory, kind);
  }
}

/** Runs before a member joins a cluster, which it would otherwise do with an empty directory. */
async function checkDirectory(directory: DataPath): Promise<void> {
  const { checkLookAlike } = await import('../../runtimes/host/directory/look-alike.ts');
  const warning = await checkLookAlike(directory).catch((cause) => Promise.reject(unusable(cause)));
  if (warning !== null) warnOnce('lookAlikeDirectory', directory.name, warning);
  const { warnOfDevelopmentTools } = await import('./development-tools.ts');
  await warnOfDevelopmentTools(directory);
}

function warnOfBecomingClient(name: string | undefined, members: readonly string[]): void {
  const cause = name === undefined ? '"name" is undefined' : `the name "${name}" is not in "cluster"`;
  const remedy = `set "name" to one of ${members.join(', ')}, or call connect() if a client is intended`;
  warnOnce('notAMember', String(name), `open() returns a client that stores no data, because ${cause}: ${remedy}`);
}

function refuseName(problem: string | null): void {
  if (problem !== null) throw new InvalidArgumentError(problem);
}
