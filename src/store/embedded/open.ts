import { errorMessage } from '../../kernel/realms.ts';
import { printable } from '../../kernel/text/printable.ts';
import { type DataPath, dataPath } from '../../runtimes/host/directory/data-path.ts';
import { GRANT_ACCESS } from '../../runtimes/host/environment-errors.ts';
import { WITHOUT_TLS } from '../api/security/options.ts';
import type { BackupSettings } from '../backup/uploader/hosted-uploader.ts';
import type { Backend } from '../client/backends/backend.ts';
import { DirectoryError, InvalidArgumentError } from '../client/kv/errors.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { type OpenSettings, simulatedConnect } from '../facade/simulated-connect.ts';
import type { Store } from '../facade/store.ts';
import { checkName, checkNewName } from '../machine/member-checks.ts';
import { checkDescriptors } from './descriptors.ts';
import type { MemberSettings } from './member/embedded.ts';
import type { ClusterSettings } from './options/cluster-option.ts';
import { MEMORY, type OpenOptions, type OpenRequest, parseOpenOptions } from './options/open-options.ts';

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
 * @throws InvalidArgumentError if an option is unknown or contradicts another
 * @throws InUseError if a process already has the directory open, unless both pass `shared`; the message names the process
 * @throws DirectoryError if the directory is not writable, belongs to another member, has an unsupported format, or is
 *   corrupt. Also if it has no store, and its path is not allowed for a new one or the destination of `backup` holds a backup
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
  return await (request.cluster === null ? openAlone(request) : openInstance(request, request.cluster));
}

/** Opens a store with a single member. */
async function openAlone(request: OpenRequest): Promise<Store> {
  refuseName(checkName(request.name));
  const simulated = simulatedConnect();
  if (simulated) return simulated.open(simulatedSettings(request, null));
  if (request.directory === MEMORY) return new BackedStore(await startEmbedded(request, null, null));
  const directory = findDirectory(request);
  checkProcess(directory, request);
  const kind = request.isShared ? 'shared' : 'embedded';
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
  const { name, console, metrics, access, onConsole, signal, timeoutMs } = request;
  const options = { directory, name, settings: memberSettings(request), console, metrics, backup, access, onConsole };
  const { openShared } = await import('./shared/open-shared.ts');
  return await openShared(options, signal, timeoutMs);
}

function memberSettings(request: OpenRequest): MemberSettings {
  const { keepHistory, memoryBytes, hasDefaultMemory, requestLimits, monitoredNamespaces, consensus } = request;
  return { keepHistory, memoryBytes, hasDefaultMemory, requestLimits, monitoredNamespaces, ...consensus };
}

/** Starts this instance's member in a thread, and waits until it has joined the cluster. */
async function openInstance(request: OpenRequest, { members, listen }: ClusterSettings): Promise<Store> {
  const { name, timeoutMs, console, metrics, access, signal, onConsole } = request;
  const simulated = simulatedConnect();
  if (simulated) {
    refuseName(checkNewName(name));
    return simulated.open(simulatedSettings(request, members));
  }
  const directory = findDirectory(request);
  checkProcess(directory, request);
  await checkDirectory(directory);
  // The stricter rules for new names do not apply to an existing directory, which keeps its name.
  if (!(await hasData(directory))) refuseName(checkNewName(name));
  const backup = await parseBackup(request, directory);
  signal?.throwIfAborted();
  const settings = { ...memberSettings(request), listen };
  const options = { directory, name, settings, timeoutMs, console, metrics, backup, access };
  const { ThreadedBackend } = await import('./member/threaded.ts');
  const backend = await ThreadedBackend.start({ type: 'instance', instances: members }, options, signal, onConsole);
  if (access.cert === undefined) process.emitWarning(printable(`instance "${name}" ${WITHOUT_TLS}`), 'Coterie');
  return await createStore(backend, backup);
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

/**
 * Resolves the data directory's path. Must run before the first `await` of `open()`, because the working directory may
 * change.
 */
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

/**
 * Checks that a new store may be created at this path. It runs before a member joins a cluster, which the member would
 * otherwise do with an empty directory.
 */
async function checkDirectory(directory: DataPath): Promise<void> {
  const { checkNewStorePath } = await import('../../runtimes/host/directory/new-store-path.ts');
  await checkNewStorePath(directory).catch((cause) => Promise.reject(unusable(cause)));
}

/** Checks that this process has the descriptors and permissions that a store needs. */
function checkProcess(directory: DataPath, { isShared }: OpenRequest): void {
  checkDescriptors(directory);
  // A shared store also needs network permission, or it would wait for an owner that it cannot reach.
  const scopes = isShared ? ['addon', 'worker', 'net'] : ['addon', 'worker'];
  if (scopes.some((scope) => process.permission?.has(scope) === false))
    throw new DirectoryError('directoryUnusable', `cannot open "${directory.name}". ${GRANT_ACCESS}`);
}

async function hasData(directory: DataPath): Promise<boolean> {
  const { ownerAfterMigration } = await import('../migrations/index.ts');
  return (await ownerAfterMigration(directory)) !== null;
}

function refuseName(problem: string | null): void {
  if (problem !== null) throw new InvalidArgumentError(problem);
}
