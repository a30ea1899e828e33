/** The options of `open()`, and their validation. */

import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { workingDirectory } from '../../../runtimes/host/given-path.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { GivenTlsOptions } from '../../../runtimes/host/tls/certificates.ts';
import { monitoredNamespacesProblem } from '../../api/namespace-prefix.ts';
import { allowedHostsProblem } from '../../api/security/allowed-hosts.ts';
import type { SecurityOptions } from '../../api/security/options.ts';
import type { ContinuousBackupOptions } from '../../backup/target.ts';
import { ACCESS_OPTIONS, type ConnectOptions, checkAccess } from '../../client/connection.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { positive } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import type { RequestLimits } from '../../machine/validate.ts';
import type { GivenBackup } from './backup-option.ts';
import { type ClusterSettings, toClusterSettings } from './cluster-option.ts';
import { type ConsoleSettings, type OpenConsoleOptions, toConsoleSettings } from './console-option.ts';
import { toDomainSettings } from './domain-options.ts';
import { toRetentionPolicy } from './keep-history.ts';
import { toMemoryBytes } from './memory-option.ts';
import { toMetricsEndpoint } from './metrics-option.ts';
import { toRequestLimits } from './request-size-option.ts';
import { toTimingSettings } from './timing-options.ts';

export interface OpenOptions
  extends CallOptions,
    SecurityOptions,
    Omit<ConnectOptions, 'timeoutMs' | 'discover' | 'tls'> {
  /**
   * Timeout for each call in milliseconds, as for `connect()`. It does not limit `open()` itself. A write that times out
   * rejects with `unknownOutcome`, or with `unavailable` if it was certainly not executed. Default: 5000. With `shared`,
   * by default a call waits for up to a minute while an owner responds or takes over.
   * The timeout does not count the wait behind a burst of calls, so use a `signal` for a firm deadline.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Lets several processes on this machine open the directory at once, each with this option. One of them runs the store
   * with its own options, and another takes over when it ends. Every call crosses a local socket, so reads cost more.
   * It cannot be combined with `cluster` or `:memory:`. Default: false.
   */
  readonly shared?: boolean | undefined;
  /**
   * Name of this member. It must not be empty or contain `/`, and is fixed when the directory is created. Default: `a`,
   * as for `coterie serve`. With `cluster` there is no default: the name selects this instance's entry.
   */
  readonly name?: string | undefined;
  /**
   * The `host:port` of each member by name, used for both peer and client traffic. Pass the same value on all
   * instances. It must list this instance's `name`. Default: a single member with no port.
   */
  readonly cluster?: Readonly<Record<string, string>> | undefined;
  /** Address to listen on, such as `0.0.0.0:2380` behind a proxy. Used only with `cluster`. Default: this member's address there. */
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
   * How much history automatic compaction keeps: `'all'`, a duration such as `'7d'`, or this many revisions or seconds.
   * A duration includes the time for which the store is closed, so give `revisions` for a store that stops for long.
   * The store remembers the value, unless it was created before 0.11. Default: the remembered value, at first a day and at
   * least 10,000 revisions. An older store keeps all.
   */
  readonly keepHistory?: string | { readonly revisions: number } | { readonly seconds: number } | undefined;
  /**
   * Backs the store up continuously, to a directory or an S3-compatible bucket. The owner of a shared directory and the
   * leader of a cluster do so with their own options, so pass the same to all. No new store is created while the
   * destination holds a backup. It cannot be combined with `:memory:`. Default: no backup.
   */
  readonly backup?: ContinuousBackupOptions | false | undefined;
  /**
   * The memory budget from which the store sizes its caches and buffers: a size such as `'256MiB'`, or a number of
   * bytes. At least 64 MiB. It does not limit the process's heap. Default: 2 GiB, or half of the container's limit if
   * that is less.
   */
  readonly memory?: string | number | undefined;
  /**
   * The size limit of a write or a transaction: a size such as `'8MiB'`, or a number of bytes. At most 16 MiB. Pass the
   * same value on all instances, and to all processes that share the directory. Default: 1.5 MiB.
   */
  readonly maxRequestBytes?: string | number | undefined;
  /**
   * How a cluster confirms linearizable reads. `'quorum'` asks a majority, and trusts no clock. `'lease'` saves that
   * round trip, but can return an old value after a machine was suspended. Default: `'quorum'`.
   */
  readonly reads?: 'lease' | 'quorum' | undefined;
  /**
   * How long a cluster keeps a leader that is silent or disconnected, at most 50,000. Default: from 250 ms, growing under
   * load. If the leader's connections close, the election starts at once. With lease reads, the new leader then
   * waits for the old one's lease to end. With `heartbeatIntervalMs`, the default is at least 1,000.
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
   * Serves Prometheus metrics at `/metrics`, and the health probes, on this port of 127.0.0.1. Pass an object for another
   * address. The port has no TLS or login, and shows no keys or values. With `shared`, the owner serves it. Default: no port.
   */
  readonly metrics?: number | { readonly port: number; readonly host?: string | undefined } | false | undefined;
  /**
   * The prefixes of up to 1,000 namespaces whose queues and crons this member's `/metrics` and cluster page also cover. Default:
   * only those outside namespaces.
   */
  readonly monitoredNamespaces?: readonly string[] | undefined;
}

const OPEN_OPTIONS: OptionTypes<Omit<OpenOptions, keyof typeof ACCESS_OPTIONS>> = {
  timeoutMs: 'number',
  shared: 'boolean',
  name: 'string',
  cluster: 'custom',
  listen: 'string',
  domain: 'string',
  leaderDomain: 'string',
  keepHistory: 'custom',
  backup: 'custom',
  memory: 'custom',
  maxRequestBytes: 'custom',
  reads: ['lease', 'quorum'],
  electionTimeoutMs: 'number',
  heartbeatIntervalMs: 'number',
  hashCheckIntervalMs: 'number',
  console: 'custom',
  metrics: 'custom',
  monitoredNamespaces: 'custom',
  clientCertAuth: 'boolean',
  allowAnonymous: 'boolean',
  insecure: 'boolean',
  allowedHosts: 'custom',
  signal: 'signal',
};

const BACKUP_OPTIONS: OptionTypes<ContinuousBackupOptions> = {
  to: 'string',
  keep: 'string',
  intervalMs: 'number',
  endpoint: 'string',
  region: 'string',
  accessKeyId: 'string',
  secretAccessKey: 'string',
  sessionToken: 'string',
  credentials: 'function',
};

/** The directory name that selects an in-memory store. */
export const MEMORY = ':memory:';
const MEMBER_NEEDS_DISK = 'needs a directory: a member must store its data on disk, and not in ":memory:"';

/** The arguments of `open()` after validation, with their defaults. */
export interface OpenRequest {
  readonly directory: string;
  readonly name: string;
  readonly isShared: boolean;
  /** The call timeout. Undefined for the default, which depends on the kind of store. */
  readonly timeoutMs: number | undefined;
  readonly cluster: ClusterSettings | null;
  readonly access: ConnectOptions & SecurityOptions & GivenTlsOptions;
  readonly keepHistory: ReturnType<typeof toRetentionPolicy>;
  /** The `backup` option. Its values are validated later, by code that is loaded only if it is set. */
  readonly backup: GivenBackup | null;
  readonly memoryBytes: number;
  readonly hasDefaultMemory: boolean;
  readonly requestLimits: RequestLimits | undefined;
  readonly consensus: ReturnType<typeof toTimingSettings> & ReturnType<typeof toDomainSettings>;
  readonly console: ConsoleSettings;
  readonly metrics: Endpoint | null;
  readonly monitoredNamespaces: readonly string[];
  readonly onConsole: (url: string) => void;
  readonly signal: AbortSignal | undefined;
}

export function parseOpenOptions(directory: string, options: OpenOptions): OpenRequest {
  checkOptions('open()', options, { ...OPEN_OPTIONS, ...ACCESS_OPTIONS });
  checkAccess(options);
  const {
    timeoutMs,
    shared = false,
    name = 'a',
    cluster,
    listen: _,
    domain,
    leaderDomain,
    signal,
    keepHistory,
    backup = false,
    memory,
    maxRequestBytes,
    reads,
    electionTimeoutMs,
    heartbeatIntervalMs,
    hashCheckIntervalMs,
    console: consoleOption,
    metrics,
    monitoredNamespaces = [],
    ...access
  } = options;
  if (typeof directory !== 'string' || directory === '') {
    throw new InvalidArgumentError(`directory must be a path or ":memory:": got ${describe(directory)}`);
  }
  refuseOption('shared', sharedProblem(shared, directory, cluster !== undefined));
  refuseOption('cluster', cluster !== undefined && directory === MEMORY ? MEMBER_NEEDS_DISK : null);
  refuseOption('backup', backupProblem(backup, directory));
  if (backup !== false) checkOptions('"backup"', backup, BACKUP_OPTIONS);
  if (access.allowedHosts !== undefined) refuseOption('allowedHosts', allowedHostsProblem(access.allowedHosts));
  refuseOption('monitoredNamespaces', monitoredNamespacesProblem(monitoredNamespaces));
  return {
    directory,
    name,
    isShared: shared,
    timeoutMs: timeoutMs === undefined ? undefined : positive(timeoutMs, 'timeoutMs'),
    cluster: toClusterSettings(options),
    access: { ...access, workingDirectory: workingDirectory() },
    keepHistory: toRetentionPolicy(keepHistory),
    backup: backup ? { options: { ...backup }, env: { ...process.env }, workingDirectory: workingDirectory() } : null,
    console: toConsoleSettings(consoleOption, cluster !== undefined),
    metrics: toMetricsEndpoint(metrics),
    memoryBytes: toMemoryBytes(memory),
    hasDefaultMemory: memory === undefined,
    requestLimits: toRequestLimits(maxRequestBytes),
    consensus: {
      ...toTimingSettings(reads, electionTimeoutMs, heartbeatIntervalMs, hashCheckIntervalMs),
      ...toDomainSettings(name, { domain, leaderDomain }),
    },
    monitoredNamespaces,
    onConsole: (typeof consoleOption === 'object' && consoleOption.onListening) || (() => {}),
    signal,
  };
}

function refuseOption(name: keyof OpenOptions, problem: string | null): void {
  if (problem !== null) throw new InvalidArgumentError(`${name} ${problem}`);
}

function sharedProblem(shared: boolean, directory: string, hasCluster: boolean): string | null {
  if (!shared) return null;
  if (hasCluster) return 'cannot be combined with "cluster": let the other processes connect() to its addresses';
  return directory === MEMORY ? 'needs a directory: a store in ":memory:" belongs to one process' : null;
}

function backupProblem(backup: unknown, directory: string): string | null {
  if (backup === false) return null;
  // Only the type is shown, because a URL may hold a secret.
  if (typeof backup !== 'object' || backup === null)
    return `must be false, or an object such as { to: 's3://BUCKET/PREFIX' }: got ${backup === null ? 'null' : typeof backup}`;
  if ('credentials' in backup && typeof backup.credentials === 'string')
    return 'takes a function as "credentials": give fixed keys as backup.accessKeyId and backup.secretAccessKey';
  return directory === MEMORY ? 'needs a directory: a store in ":memory:" is a new one at each start' : null;
}
