import type { AbortSignalLike } from '../../api/calls/abort.ts';
import { HealthResponse, healthService, type ServingStatus } from '../../api/health_pb.ts';
import { status } from '../../api/status-codes.ts';
import type { Member } from '../api.ts';
import { Failure } from './failure.ts';
import type { ServiceRegistry } from './registry.ts';

/** How often the leader status is polled while there are watchers. */
const WATCH_INTERVAL_MS = 200;

/** Service names that can be checked. The empty name means the whole server. */
const SERVICES: ReadonlySet<string> = new Set([
  '',
  'etcdserverpb.KV',
  'etcdserverpb.Cluster',
  'etcdserverpb.Maintenance',
  'grpc.health.v1.Health',
]);

type ProbedMember = Pick<Member, 'hasLeader' | 'isOpening' | 'environment'>;

/**
 * Serves the standard gRPC health protocol (`grpc.health.v1`). A member is SERVING while it knows a leader and is not
 * opening or shutting down.
 */
export class HealthService {
  readonly #member: ProbedMember;
  /** One callback per open `Watch` call. Calling it makes that call check whether the serving status has changed. */
  readonly #watchers = new Set<() => void>();
  /** Stops the timer that polls the leader status. Null while there are no watchers, and so no timer. */
  #stopPolling: (() => void) | null = null;
  #polledStatus: ServingStatus = 'unknown';
  #isClosing = false;

  constructor(registry: ServiceRegistry, member: ProbedMember) {
    this.#member = member;
    registry.unary(healthService.check, ({ service }) => {
      if (SERVICES.has(service)) return { status: this.#status() };
      return new Failure(
        status.NOT_FOUND,
        `coterie: unknown service "${service}"; use an empty name to check the whole server`,
      );
    });
    registry.serverStream(healthService.watch, ({ service }, { signal }) => this.#watch(service, signal));
  }

  /** Sends NOT_SERVING to all watchers and ends their streams, which would otherwise delay the shutdown. */
  close(): void {
    this.#isClosing = true;
    this.#poll();
    for (const wake of this.#watchers) wake();
  }

  #status(): ServingStatus {
    return !this.#isClosing && !this.#member.isOpening && this.#member.hasLeader ? 'serving' : 'notServing';
  }

  async *#watch(service: string, signal: AbortSignalLike): AsyncGenerator<HealthResponse> {
    let woken = Promise.withResolvers<void>();
    const wake = (): void => woken.resolve();
    this.#poll();
    this.#watchers.add(wake);
    signal.addEventListener('abort', wake);
    this.#stopPolling ??= this.#member.environment.repeat(WATCH_INTERVAL_MS, () => this.#poll());
    try {
      for (let sent: ServingStatus | null = null; !signal.aborted;) {
        // The protocol keeps a watch on an unknown service open, in case the service appears later.
        const current: ServingStatus = SERVICES.has(service) ? this.#polledStatus : 'serviceUnknown';
        if (current !== sent) {
          sent = current;
          yield HealthResponse.of({ status: current });
          continue;
        }
        if (this.#isClosing) return;
        woken = Promise.withResolvers();
        await woken.promise;
      }
    } finally {
      this.#removeWatcher(wake);
    }
  }

  #poll(): void {
    const current = this.#status();
    if (current === this.#polledStatus) return;
    this.#polledStatus = current;
    for (const wake of this.#watchers) wake();
  }

  #removeWatcher(wake: () => void): void {
    this.#watchers.delete(wake);
    if (this.#watchers.size > 0) return;
    this.#stopPolling?.();
    this.#stopPolling = null;
  }
}
