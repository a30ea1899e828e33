import { printable } from '../../kernel/text/printable.ts';
import { formatEndpoint, schemesOf } from '../../runtimes/host/net/endpoint.ts';
import { monitoredNamespacesProblem } from '../api/namespace-prefix.ts';
import { allowedHostsProblem } from '../api/security/allowed-hosts.ts';
import { type SecurityOptions, WITHOUT_TLS } from '../api/security/options.ts';
import { checkName, checkNewName } from '../machine/member-checks.ts';
import { BackedStore } from './backed-store.ts';
import { type ConnectOptions, connectStore, toEndpoint } from './connect.ts';
import { type OpenConsoleOptions, toConsoleSettings } from './console/open-option.ts';
import { toDomainSettings } from './embedded/domain-options.ts';
import { toRetentionPolicy } from './embedded/keep-history.ts';
import { toMemoryBytes } from './embedded/memory-option.ts';
import { toTimingSettings } from './embedded/timing-options.ts';
import { describe } from './kv/bytes.ts';
import { DirectoryError, InvalidArgumentError } from './kv/errors.ts';
import type { CallOptions } from './kv/options/call-options.ts';
import { type OptionNames, warnOfUnknownOptions } from './kv/options/unknown-options.ts';
import { warnOnce } from './kv/warnings.ts';
import { simulatedConnect } from './simulated-connect.ts';
import type { Store } from './store.ts';

export interface OpenOptions
  extends CallOptions,
    SecurityOptions,
    Omit<ConnectOptions, 'timeoutMs' | 'discover' | 'tls'> {
  /**
   * Name of this member. It must not be empty or contain `/`, and is fixed when the directory is created. Default: `a`,
   * as for `coterie serve`. With `cluster` there is no default: the name selects this instance's entry.
   */
  readonly name?: string | undefined;
  /**
   * The `host:port` of each member by name, used for both peer and client traffic. Pass the same value on all
   * instances. An instance whose `name` is not listed becomes a client and stores no data. Default: a single member
   * with no port.
   */
  readonly cluster?: Readonly<Record<string, string>> | undefined;
  /** Address to listen on, such as `0.0.0.0:2380` behind a proxy. Default: this member's address in `cluster`. */
  readonly listen?: string | undefined;
  /**
   * This instance's failure domain, such as a region or zone. Domains nest, as in `'east/zone-1'`. A sharded store
   * spreads replicas across domains. Default: `name`.
   */
  readonly domain?: string | undefined;
  /**
   * The domain whose members should lead the cluster. Any member can still win an election, and then transfers
   * leadership to a healthy member in this domain. Pass the same value on all instances. Default: no preference.
   */
  readonly leaderDomain?: string | undefined;
  /**
   * Compacts history automatically, keeping a duration such as `'1h'` or `'7d'`, or this many revisions or seconds.
   * Default: all history is kept until `compact()` is called.
   */
  readonly keepHistory?: string | { readonly revisions: number } | { readonly seconds: number } | undefined;
  /**
   * The memory from which the store sizes its caches and buffers: a size such as `'256MiB'`, or a number of bytes. At
   * least 64 MiB. It does not limit the process's heap. Default: 2 GiB, or half of the container's limit if that is less.
   */
  readonly memory?: string | number | undefined;
  /**
   * How a cluster confirms linearizable reads. `'lease'` needs no message, and assumes that no machine's clock stops, as
   * it can in a suspended VM. `'quorum'` asks a majority, and trusts no clock. Default: `'lease'`.
   */
  readonly reads?: 'lease' | 'quorum' | undefined;
  /**
   * How long a cluster keeps a leader that is silent or disconnected, at most 50,000. Default: from 250 ms, growing under
   * load. If the leader's connections close, the election starts at once, but the new leader still waits for the old
   * one's lease to end. With `heartbeatIntervalMs`, the default is at least 1,000.
   */
  readonly electionTimeoutMs?: number | undefined;
  /** Interval between the leader's heartbeats, at most a fifth of `electionTimeoutMs`. Default: 50. */
  readonly heartbeatIntervalMs?: number | undefined;
  /** Pause between the comparisons of a cluster's replicas, or 0 to turn them off. Default: from 4,000, growing with the data. */
  readonly hashCheckIntervalMs?: number | undefined;
  /**
   * Serves the web console on this port of 127.0.0.1, read-only. Pass an object for another address or to allow
   * writes. Default: no port, but an instance of a `cluster` serves the console on its own port unless this is false.
   */
  readonly console?: number | OpenConsoleOptions | false | undefined;
  /**
   * The prefixes of up to 1,000 namespaces whose queues this member's `/metrics` and cluster page also cover. Default:
   * only the queues outside namespaces.
   */
  readonly monitoredNamespaces?: readonly string[] | undefined;
}

const OPEN_OPTIONS: OptionNames<OpenOptions> = {
  name: true,
  cluster: true,
  listen: true,
  domain: true,
  leaderDomain: true,
  keepHistory: true,
  memory: true,
  reads: true,
  electionTimeoutMs: true,
  heartbeatIntervalMs: true,
  hashCheckIntervalMs: true,
  console: true,
  monitoredNamespaces: true,
  ca: true,
  cert: true,
  key: true,
  crl: true,
  clientCertAuth: true,
  insecure: true,
  allowedHosts: true,
  user: true,
  password: true,
  signal: true,
};

/** The directory name that selects an in-memory store. */
const MEMORY = ':memory:';
const CLIENT_IGNORES_CONSOLE = `open() ignores "console" in a client: mount createConsole() from 'coterie/console' instead`;

/**
 * Opens a store inside this process, creating its data directory if needed. An acknowledged write survives a crash of
 * the process or the machine. `coterie serve --data` can later serve the same directory. Pass `:memory:` for a store
 * that is never written to disk, which is useful in unit tests.
 *
 * With `cluster`, the instances of a service form a cluster. Each runs one member in a worker thread, and any minority
 * of them can fail. The promise resolves once this member has joined, which requires the other members to be reachable,
 * so a rolling deploy should wait for it before restarting the next instance. An instance that restarts with an empty
 * directory gets its data from the others.
 *
 * The store keeps the process alive only while a call is in flight, and it is safe to exit without closing it.
 *
 * @throws InUseError if a process already has the directory open; the message names the process
 * @throws DirectoryError if the directory is not writable, belongs to another member, has an unsupported format, or is
 *   corrupt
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
  warnOfIgnoredOptions(options);
  const {
    name = 'a',
    cluster,
    listen,
    domain,
    leaderDomain,
    signal,
    keepHistory: retention,
    memory,
    reads,
    electionTimeoutMs,
    heartbeatIntervalMs,
    hashCheckIntervalMs,
    console: consoleOption,
    monitoredNamespaces = [],
    ...access
  } = options;
  if (typeof directory !== 'string' || directory === '') {
    throw new InvalidArgumentError(`directory must be a path or ":memory:": got ${describe(directory)}`);
  }
  const keepHistory = toRetentionPolicy(retention);
  const consoleSettings = toConsoleSettings(consoleOption, cluster !== undefined);
  const memoryBytes = toMemoryBytes(memory);
  const consensus = {
    ...toTimingSettings(reads, electionTimeoutMs, heartbeatIntervalMs, hashCheckIntervalMs),
    ...toDomainSettings(name, { domain, leaderDomain }),
  };
  const onConsole = (typeof consoleOption === 'object' && consoleOption.onListening) || (() => {});
  const hostsProblem = allowedHostsProblem(access.allowedHosts ?? []);
  if (hostsProblem !== null) throw new InvalidArgumentError(`allowedHosts ${hostsProblem}`);
  const namespacesProblem = monitoredNamespacesProblem(monitoredNamespaces);
  if (namespacesProblem !== null) throw new InvalidArgumentError(`monitoredNamespaces ${namespacesProblem}`);
  signal?.throwIfAborted();
  const simulated = simulatedConnect();
  const settings = {
    name,
    directory: directory === MEMORY ? null : directory,
    keepHistory,
    memoryBytes,
    signal,
    ...consensus,
  };
  if (simulated && consoleSettings.at !== null)
    warnOnce('unknownOption', 'simulated console', 'open() ignores "console" in a simulation');
  if (cluster === undefined) {
    refuseName(checkName(name));
    if (simulated) return simulated.open({ ...settings, cluster: null });
    if (directory !== MEMORY) await checkDirectory(directory);
    // A program that only connects never loads the code that runs a member.
    const { EmbeddedBackend, openFailure } = await import('./backends/embedded.ts');
    const listeners = [];
    if (consoleSettings.at !== null) {
      const { consoleListener } = await import('./console/listener.ts');
      const listener = consoleListener(consoleSettings.at, consoleSettings.mode, access, onConsole);
      listeners.push(await listener.catch((error) => Promise.reject(openFailure(error))));
    }
    return new BackedStore(
      await EmbeddedBackend.start(
        directory === MEMORY ? null : directory,
        name,
        { keepHistory, memoryBytes, monitoredNamespaces, ...consensus },
        listeners,
      ),
    );
  }
  const members = new Map(Object.entries(cluster).map(([member, at]) => [member, toEndpoint(at)]));
  const tls = schemesOf(Object.values(cluster)).includes('https');
  const own = options.name === undefined ? undefined : members.get(options.name);
  const readOwner = async () =>
    simulated ? null : (await import('../migrations/index.ts')).ownerAfterMigration(directory);
  if (own === undefined) {
    const owner = await readOwner();
    if (owner === null) {
      warnOfBecomingClient(options.name, [...members.keys()]);
      if (consoleSettings.at !== null) warnOnce('unknownOption', 'console', CLIENT_IGNORES_CONSOLE);
      return connectStore([...members.values()].map(formatEndpoint), { ...access, tls });
    }
    const which = options.name === undefined ? '"name" is not set' : `the name "${name}" is not in "cluster"`;
    const remedy = `set "name" to its member (one of ${[...members.keys()].join(', ')}), or use another directory for a client`;
    throw new InvalidArgumentError(`"${directory}" contains a member's data, but ${which}: ${remedy}`);
  }
  if (directory === MEMORY) {
    throw new InvalidArgumentError(
      'a cluster member must store its data on disk: pass a directory instead of ":memory:"',
    );
  }
  if (tls && access.cert === undefined)
    throw new InvalidArgumentError(
      '"cluster" has https:// addresses, but no certificate is set: pass cert, key and ca',
    );
  if (schemesOf(listen ?? []).includes('https') && access.cert === undefined) {
    process.emitWarning('listen starts with https://, but TLS is off: give cert, key and ca', 'Coterie');
  }
  if (!simulated) await checkDirectory(directory);
  // The stricter rules for new names do not apply to an existing directory, which keeps its name.
  if ((await readOwner()) === null) refuseName(checkNewName(name));
  signal?.throwIfAborted();
  if (simulated) return simulated.open({ ...settings, cluster: members });
  const config = { directory, name, access, cluster: members, listen: listen === undefined ? own : toEndpoint(listen) };
  const { ThreadedBackend } = await import('./backends/threaded.ts');
  const backend = await ThreadedBackend.start(
    {
      ...config,
      keepHistory,
      memoryBytes,
      hasDefaultMemory: memory === undefined,
      consensus,
      console: consoleSettings,
      monitoredNamespaces,
    },
    signal,
    onConsole,
  );
  if (access.cert === undefined) process.emitWarning(printable(`instance "${name}" ${WITHOUT_TLS}`), 'Coterie');
  return new BackedStore(backend);
}

/** Runs before a member joins a cluster, which it would otherwise do with an empty directory. */
async function checkDirectory(directory: string): Promise<void> {
  const { checkLookAlike } = await import('../../runtimes/host/directory/look-alike.ts');
  const warning = await checkLookAlike(directory).catch((cause: Error) => {
    throw new DirectoryError('directoryUnusable', cause.message, { cause });
  });
  if (warning !== null) warnOnce('lookAlikeDirectory', directory, warning);
  const { warnOfDevelopmentTools } = await import('./embedded/development-tools.ts');
  await warnOfDevelopmentTools(directory);
}

function warnOfIgnoredOptions(options: OpenOptions): void {
  const { cluster, name = '', listen } = options;
  const isClient = cluster !== undefined && !Object.hasOwn(cluster, name);
  warnOfUnknownOptions('open', options, isClient ? { ...OPEN_OPTIONS, timeoutMs: true, discover: true } : OPEN_OPTIONS);
  if (cluster !== undefined || listen === undefined) return;
  warnOnce('unknownOption', 'listen', 'open() ignores "listen" without "cluster": a single-member store opens no port');
}

function warnOfBecomingClient(name: string | undefined, members: readonly string[]): void {
  const cause = name === undefined ? '"name" is undefined' : `the name "${name}" is not in "cluster"`;
  const remedy = `set "name" to one of ${members.join(', ')}, or call connect() if a client is intended`;
  warnOnce('notAMember', String(name), `open() returns a client that stores no data, because ${cause}: ${remedy}`);
}

function refuseName(problem: string | null): void {
  if (problem !== null) throw new InvalidArgumentError(problem);
}
