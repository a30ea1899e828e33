/**
 * Starts the cluster member that is embedded in one instance (running copy) of an application, for `open()` with
 * `cluster`. It bootstraps or repairs the cluster without an operator:
 *
 * - If the instance's directory has data, the instance resumes as the member stored there, also at a new address.
 * - If it has no data and another instance is in a cluster, it joins that cluster. It replaces any earlier member at
 *   its own address, or else its member at another address. If that member still runs, the two share one vote until
 *   either stops. It takes a new name, because it lacks the earlier member's Paxos promises.
 * - If it has no data and all other instances report that they have none either, the instance whose name sorts first
 *   creates the cluster. A majority of reports is not enough, because an unreachable instance may be the one with the
 *   data.
 */

import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { namesakeOf } from '../../api/instance-names.ts';
import type { SecurityOptions } from '../../api/security/options.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import { createMemberServer, servePlaceholder } from '../../server/etcd.ts';
import { handOver, type MemberOptions, recordInstance, type Server, startServer } from '../../server/index.ts';
import { checkPeerPort, hostCheckFor, loadSecurity, type Security } from '../../server/security.ts';
import type { ConnectOptions } from '../connect.ts';
import { consoleListener } from '../console/listener.ts';
import { memberConsole } from '../console/member.ts';
import type { ConsoleSettings } from '../console/open-option.ts';
import { localClock } from '../kv/clock.ts';
import { MemberError, RefusedError } from '../kv/errors.ts';
import { isWarningEvent } from '../kv/warnings.ts';
import { Members } from '../members.ts';
import { describeUnfinishedHandover, withInstanceAdvice } from './advice.ts';
import { describeExtraMembers, describeMissingMembers, describeMoves } from './differences.ts';
import { join } from './join.ts';
import { confirmExtraVoter, ExtraVoterError, prepareReplacement, type Replacement } from './predecessors.ts';
import { waitUntilReady } from './readiness.ts';
import { WaitReporter } from './wait-reporter.ts';

export interface InstanceOptions {
  readonly directory: string;
  /**
   * The instance's name in `cluster`, such as `a`. Its cluster member starts with the same name, and is replaced by
   * `a.2`, `a.3`, … each time the instance loses its data.
   */
  readonly name: string;
  /** Address of each instance. One port serves both peers and clients. */
  readonly cluster: ReadonlyMap<string, Endpoint>;
  /** Where this instance listens. Differs from its address in `cluster` behind a proxy. */
  readonly listen: Endpoint;
  /** TLS and credentials, both for this instance's port and for its requests to the other instances. */
  readonly access: ConnectOptions & SecurityOptions;
  readonly keepHistory?: MemberOptions['keepHistory'];
  readonly memoryBytes?: MemberOptions['memoryBytes'];
  readonly hasDefaultMemory?: boolean;
  readonly consensus?: Pick<MemberOptions, 'reads' | 'timing' | 'hashCheckIntervalMs' | 'domain' | 'leaderDomain'>;
  readonly console?: ConsoleSettings;
  readonly monitoredNamespaces?: readonly string[];
  /** Receives the URL of the console's own port, if it has one. */
  readonly onConsole: (url: string) => void;
  /** Receives the reason why start-up is slow, once for each new reason. */
  readonly onWaiting: (reason: string) => void;
  /** Receives warnings of possible data loss, of replicas or members that differ, and of history that fills the store. */
  readonly onWarning: (message: string, code: string) => void;
  /** Called if the member stops by itself. */
  readonly onFailed: (error: Error) => void;
}

/** The member that an instance runs, and the cluster that it belongs to. */
type Identity = Pick<MemberOptions, 'name' | 'cluster' | 'joins'> & Partial<Replacement>;

const POLL_INTERVAL_MS = 50;
/** Generous, because a busy instance may be slow to respond. An instance that is down refuses the connection at once. */
const REQUEST_TIMEOUT_MS = 5_000;

/**
 * Starts this instance's member. Resolves only once the member has joined and the cluster has its full fault tolerance
 * back, so that a rolling deploy can then stop the next instance.
 */
export async function startInstance(options: InstanceOptions): Promise<Server> {
  const { directory, name, cluster, listen } = options;
  const advertised = cluster.get(name) ?? listen;
  const security = loadSecurity(options.access);
  if (security.tls) {
    security.tls.credentials.onUnusable = (line) =>
      process.emitWarning(printable(`instance "${name}" ${line}`), 'Coterie');
  }
  await checkPeerPort(security, listen, advertised);
  const checkHost = await hostCheckFor(security, listen.host, formatEndpoint(advertised));
  const { mode, at = null } = options.console ?? {};
  const listeners = at === null ? [] : [await consoleListener(at, mode, options.access, options.onConsole)];
  // Settings that come with a port apply only to that port, which is usually less exposed than the member's.
  const console = memberConsole(at === null ? mode : undefined);
  const owner = await ownerAfterMigration(directory);
  await using peers = new OtherInstances(options);
  const {
    replaces = null,
    isSuccessor = false,
    ...identity
  } = owner === null ? await joinOrFound(options, advertised, peers, security) : storedIdentity(owner, advertised);
  const failed = Promise.withResolvers<never>();
  failed.promise.catch(() => {}); // a failure after start-up is reported through `onFailed` alone
  const server = await startServer({
    ...identity,
    ...security,
    ...options.consensus,
    directory,
    listen,
    instances: cluster,
    peerAddress: advertised,
    clientAddress: formatEndpoint(advertised),
    keepHistory: options.keepHistory,
    memoryBytes: options.memoryBytes,
    hasDefaultMemory: options.hasDefaultMemory,
    monitoredNamespaces: options.monitoredNamespaces,
    onFailed: (cause) => {
      const error = withInstanceAdvice(cause, directory);
      failed.reject(error);
      options.onFailed(error);
    },
    onLog: (line, fields) => {
      if (isWarningEvent(fields?.event)) options.onWarning(line, fields.event);
      if (fields?.event === 'corrupt' && fields.level === 'error') options.onWarning(line, fields.event);
    },
    peerPortListener: ({ member, monitor }) =>
      createMemberServer(member, security.tls, checkHost, monitor, { console }),
    listeners,
  }).catch((error) => {
    throw withInstanceAdvice(error, directory);
  });
  const { member } = server;
  void recordInstance(member, name);
  const warn = (difference: string): void => options.onWarning(printable(difference), 'clusterDiffers');
  try {
    // These are reported first, because a wrong address can keep the member from becoming ready.
    const moves = owner === null ? [] : describeMoves(member.status().members, cluster);
    for (const move of moves) warn(move);
    const instanceCount = owner === null && !isSuccessor ? cluster.size : 1;
    const starting = { ...options, address: formatEndpoint(advertised), instanceCount, replaces, isSuccessor };
    await Promise.race([failed.promise, waitUntilReady(member, starting)]);
    const reports = await peers.fetchClusterIds();
    // If two instances hold data from different clusters, the one that starts last detects it here.
    requireOneCluster([...reports, [name, member.status().clusterId]]);
    await Promise.race([failed.promise, member.catchUp()]); // an outdated membership would give wrong advice
    const { members } = member.status();
    const differences = [
      ...describeMoves(members, cluster).filter((move) => !moves.includes(move)),
      ...describeExtraMembers(members, cluster, formatEndpoint(advertised)),
      ...describeMissingMembers(members, cluster, unreachableIn(reports)),
    ];
    for (const difference of differences) warn(difference);
  } catch (error) {
    await server.close();
    throw error;
  }
  const close = async (): Promise<void> => {
    try {
      if (!(await handOver(member))) options.onWarning(describeUnfinishedHandover(directory), 'handoverUnfinished');
    } finally {
      await server.close();
    }
  };
  return { ...server, close };
}

function storedIdentity(
  { node, clusterId }: { readonly node: string; readonly clusterId: string },
  advertised: Endpoint,
): Identity {
  return clusterId === ''
    ? { name: node, cluster: null }
    : { name: node, cluster: new Map([[node, advertised]]), joins: clusterId };
}

/** For an instance without data: polls the other instances until it can join their cluster or found a new one. */
async function joinOrFound(
  options: InstanceOptions,
  advertised: Endpoint,
  peers: OtherInstances,
  { tls }: Security,
): Promise<Identity> {
  const { directory, name, cluster, listen, access } = options;
  const [founder] = [...cluster.keys()].sort();
  const addressOf = (instance: string): string => formatEndpoint(cluster.get(instance) ?? advertised);
  const reporter = new WaitReporter(options.onWaiting);
  // Listen on the member's port in the meantime, so that the other instances can see that this one is up and has no
  // data.
  const placeholder = await servePlaceholder(listen, tls);
  try {
    for (;;) {
      const reports = await peers.fetchClusterIds({ mustJoin: true });
      requireOneCluster(reports);
      const through = reports.flatMap(([instance, id]) => (id ? [addressOf(instance)] : []));
      const unreachable = unreachableIn(reports);
      if (through.length > 0) {
        try {
          const { isExtraVoter, ...replacement } = await prepareReplacement(options, advertised, through);
          const onLost = (lost: string): void => {
            if (replacement.replaces === null || namesakeOf(lost, cluster) === name) return;
            throw new Error(`member "${lost}" still has this address: start it at its new address, or remove it`);
          };
          const self = { directory, name, instance: name, peer: advertised, ...replacement, isReserved: false, onLost };
          const { clusterId: joins, ...joined } = await join({ ...self, through, access });
          if (isExtraVoter) await confirmExtraVoter(options, joined.name, through);
          return { ...joined, joins, ...replacement };
        } catch (error) {
          if (error instanceof ExtraVoterError) throw error;
          reporter.report(`it cannot join the cluster yet: ${errorMessage(error)}`);
        }
      } else if (unreachable.length > 0) {
        const names = unreachable.map((peer) => `"${peer}" at ${addressOf(peer)}${peers.describeFailure(peer)}`);
        const pronoun = unreachable.length === 1 ? 'it' : 'them';
        reporter.report(`${names.join(' and ')} cannot be reached, and may have the data: start ${pronoun}`);
      } else if (name === founder) {
        return { name, cluster: null };
      } else {
        reporter.report(`"${founder}" has not created the cluster yet`);
      }
      await localClock.wait(POLL_INTERVAL_MS);
    }
  } finally {
    await placeholder.close();
  }
}

/** An instance's cluster id: 0 if it has no data, null if it is unreachable or its cluster has no id yet. */
type ClusterReport = readonly [instance: string, clusterId: bigint | null];

function unreachableIn(reports: readonly ClusterReport[]): string[] {
  return reports.flatMap(([instance, id]) => (id === null ? [instance] : []));
}

/** One connection to each of the other instances. */
class OtherInstances implements AsyncDisposable {
  readonly #clients: ReadonlyMap<string, Members>;

  constructor({ name, cluster, access }: InstanceOptions) {
    const options = { ...access, timeoutMs: REQUEST_TIMEOUT_MS };
    const others = [...cluster].filter(([other]) => other !== name);
    this.#clients = new Map(others.map(([other, at]) => [other, new Members([formatEndpoint(at)], options)]));
  }

  /** Returns the last TLS or proxy error for an instance, in parentheses, or an empty string. */
  describeFailure(name: string): string {
    const failure = this.#clients.get(name)?.tlsFailure ?? this.#clients.get(name)?.proxyFailure;
    return failure ? ` (${failure})` : '';
  }

  /**
   * Asks each other instance for its cluster id. With `mustJoin`, an authentication error is thrown instead of being
   * treated as "unreachable", because waiting would not help.
   */
  fetchClusterIds({ mustJoin = false } = {}): Promise<ClusterReport[]> {
    return Promise.all(
      [...this.#clients].map(async ([name, client]): Promise<ClusterReport> => {
        const list = await client.list().catch((error) => {
          if (!(mustJoin && error instanceof RefusedError)) return null;
          throw new RefusedError(
            error.code,
            `${error.message}: to join the cluster of instance "${name}", set "user" and "password" to those of a user with the role root`,
          );
        });
        const id = list?.clusterId ?? 0n;
        return [name, id === 0n && list?.members.length !== 0 ? null : id];
      }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) await client[Symbol.asyncDispose]();
  }
}

/** @throws MemberError  if the instances report different cluster ids */
function requireOneCluster(reports: readonly ClusterReport[]): void {
  const [first, second] = new Map(reports.flatMap(([name, id]) => (id ? [[id, name] as const] : []))).values();
  if (first === undefined || second === undefined) return;
  const remedy = 'move aside the data directory of the instance whose data you do not need, and restart it';
  throw new MemberError(
    'foreignCluster',
    `"${first}" and "${second}" have data from two different clusters: ${remedy}`,
  );
}
