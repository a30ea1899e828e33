/** Assembles all services of a member, ready to be served by any transport. */
import { FORMAT } from '../../../kernel/version.ts';
import { authService } from '../../api/auth_pb.ts';
import { clusterService, MemberListResponse } from '../../api/cluster_pb.ts';
import { refuse } from '../../api/refusal.ts';
import type { Member } from '../api.ts';
import type { Environment } from '../environment.ts';
import type { QueueHost } from '../queues/queue-host.ts';
import { MethodTable } from '../transport/call.ts';
import type { NativeAcceptor } from '../transport/native/link.ts';
import { serveAdminSteps } from './admin-steps.ts';
import { Authenticator } from './auth/authenticator.ts';
import type { PasswordScheme } from './auth/passwords.ts';
import { serveAuth } from './auth/service.ts';
import { CallCounts, metricsInterceptor } from './call-counts.ts';
import { serveCluster } from './cluster.ts';
import { serveElection } from './election.ts';
import { refusalFailure } from './failure.ts';
import { serveFormat } from './format.ts';
import { foundingInterceptor } from './header.ts';
import { HealthService } from './health.ts';
import { serveKv } from './kv.ts';
import { serveLease } from './lease.ts';
import { serveLock } from './lock.ts';
import { type MaintenanceOptions, serveMaintenance } from './maintenance.ts';
import { serveLargeResponses } from './native/large-responses.ts';
import { NativeService } from './native/service.ts';
import { servePurge } from './purge.ts';
import { ServiceRegistry } from './registry.ts';
import { endCallsWithoutLeader, requireLeaderInterceptor } from './require-leader.ts';
import { serveShards } from './shards.ts';
import { serveWatch } from './watch.ts';

export interface Services {
  /**
   * etcd's methods and Coterie's own, behind the interceptors for metrics, cluster bootstrap, `hasleader` and
   * authentication.
   */
  readonly methods: MethodTable;
  /** The native protocol, or null if it is not served. */
  readonly native: NativeAcceptor | null;
  /**
   * First step of a shutdown. Ends what would otherwise wait indefinitely (watches, lock waiters, native connections),
   * so that those clients move to another member.
   */
  stop(): void;
  /** Second step of a shutdown. Waits a bounded time for calls in flight, then fails the rest. */
  drain(): Promise<void>;
}

export interface ServiceOptions extends MaintenanceOptions {
  /** The scheme of the client URLs that MemberList reports. Default: `'http'`. */
  readonly scheme?: 'http' | 'https';
  /** The scheme of the peer URLs. Default: `scheme`. */
  readonly peerScheme?: 'http' | 'https' | undefined;
  /** Where calls are counted for `/metrics`. Default: counters that nothing reads. */
  readonly calls?: CallCounts | undefined;
  /** How new passwords are hashed, where possible. Default: `'scrypt'`. */
  readonly passwordScheme?: PasswordScheme | undefined;
  /** Runs the queue dispatchers for native clients' workers. Default: each worker's process runs its own dispatcher. */
  readonly queues?: QueueHost;
}

export function createServices(
  member: Member,
  {
    scheme = 'http',
    peerScheme = scheme,
    calls = new CallCounts(member.environment),
    passwordScheme,
    queues,
    ...maintenanceOptions
  }: ServiceOptions = {},
): Services {
  const authenticator = new Authenticator(member, passwordScheme);
  const methods = new MethodTable(
    [
      metricsInterceptor(calls),
      foundingInterceptor(member),
      requireLeaderInterceptor(member),
      authenticator.interceptor,
    ],
    member.requestLimits?.requestBytesMax,
  );
  const registry = new ServiceRegistry(methods, () => member.hasLeader);
  serveKv(registry, member);
  serveLease(registry, member, authenticator);
  serveMaintenance(registry, member, maintenanceOptions);
  serveShards(registry, member);
  serveAdminSteps(registry, member);
  servePurge(registry, member);
  serveFormat(registry, member);
  serveCluster(registry, member, { client: scheme, peer: peerScheme });
  serveAuth(registry, member, authenticator);
  serveLargeResponses(registry, member);
  const stopWatches = serveWatch(registry, member, authenticator);
  const stopLocks = serveLock(registry, member);
  const stopElections = serveElection(registry, member);
  const health = new HealthService(registry, member);
  // No dispatchers while writes are audited: a dispatcher writes for many users at once, and would bypass the audit
  // log.
  const native = new NativeService(member, authenticator, calls, calls.auditsWrites ? null : (queues ?? null));
  const stopLeaderChecks = endCallsWithoutLeader(member, registry);
  return {
    methods,
    native,
    stop: () => {
      native.close();
      health.close();
      stopLeaderChecks();
      stopWatches();
      stopLocks();
      stopElections();
    },
    drain: () => registry.inFlight.drain(member.environment),
  };
}

/**
 * The services of an instance that has no cluster yet. They report an empty member list, and NOT_SERVING. Other calls
 * fail at once, so that the client tries another endpoint.
 */
export function createPlaceholderServices(environment: Environment): Services {
  const methods = new MethodTable();
  const registry = new ServiceRegistry(methods, () => false);
  registry.reject(authService.authenticate.path, refusalFailure(refuse('authOff')));
  registry.unary(clusterService.memberList, () => MemberListResponse.of({ readableFormat: FORMAT }));
  const health = new HealthService(registry, { hasLeader: false, isOpening: true, environment });
  return { methods, native: null, stop: () => health.close(), drain: () => registry.inFlight.drain(environment) };
}
