import { type LeaseKeepAliveRequest, leaseService } from '../../api/lease_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import { status } from '../../api/status-codes.ts';
import type { Member } from '../api.ts';
import type { Environment } from '../environment.ts';
import type { Authenticator } from './auth/authenticator.ts';
import { Failure, refusalFailure } from './failure.ts';
import { HeaderCache } from './header.ts';
import type { ServiceRegistry } from './registry.ts';
import { refusalWhileCutOff } from './require-leader.ts';
import { storeMethodRegistrar } from './store-methods.ts';

/** Limit on pending renewals over all streams, in case clients send them faster than they are processed. */
const PENDING_MAX = 200_000;
/**
 * A stream with at most this many pending renewals is exempt from `PENDING_MAX`, since it did not cause the overload.
 */
const PENDING_PER_STREAM_ALLOWED = 16;
/** Maximum batch of concurrent renewals per stream. Renewals in one batch that need a log write can share it. */
const CONCURRENT_MAX = 256;
/**
 * How long a renewal waits for earlier renewals, to keep responses in order. Twice this time must be well below the
 * minimum TTL.
 */
const ORDER_WAIT_MS = 250;
const TOO_MANY = new Failure(status.RESOURCE_EXHAUSTED, 'etcdserver: too many requests');

/** Serves etcd's Lease service. */
export function serveLease(registry: ServiceRegistry, member: Member, authenticator: Authenticator): void {
  const serve = storeMethodRegistrar(registry, member);
  serve(leaseService.leaseGrant);
  serve(leaseService.leaseRevoke);
  serve(leaseService.leaseTimeToLive);
  serve(leaseService.leaseLeases);
  serveKeepAlive(registry, member, authenticator);
}

/**
 * Serves LeaseKeepAlive. A client renews all its leases over one stream. Renewals run in batches, and responses keep
 * the order of requests, except that later renewals overtake a blocked one. A renewal blocks, for example, while its
 * lease's revocation is in doubt.
 */
function serveKeepAlive(registry: ServiceRegistry, member: Member, authenticator: Authenticator): void {
  const headerCache = new HeaderCache(member);
  let totalPending = 0;

  registry.bidiStream(leaseService.leaseKeepAlive, (stream) => {
    const { signal, principal } = stream;
    const queue: LeaseKeepAliveRequest[] = [];
    let pending = 0;
    /** Resolves when the renewal that was started last has its response. Null while no renewal is running. */
    let latest: Promise<void> | null = null;
    let isProcessing = false;
    let hasClientEnded = false;
    const endIfDone = (): void => {
      if (hasClientEnded && pending === 0) stream.end();
    };
    const renew = async (request: LeaseKeepAliveRequest): Promise<ResponseTo<LeaseKeepAliveRequest> | Failure> => {
      const refusal = refusalWhileCutOff(member);
      if (refusal !== null) return refusal;
      try {
        const response = await member.call(request, { signal, principal });
        return isRefused(response) ? refusalFailure(response) : headerCache.withHeader(response);
      } catch (error) {
        return registry.toFailure(error);
      }
    };
    const respond = async (request: LeaseKeepAliveRequest, previous: Promise<void> | null): Promise<void> => {
      if (!signal.aborted) {
        const result = await renew(request);
        if (previous !== null) await waitBriefly(previous, member.environment);
        if (result instanceof Failure) stream.end(result);
        else stream.write(result);
      }
      pending -= 1;
      totalPending -= 1;
      if (pending === queue.length) latest = null;
      endIfDone();
    };
    const processQueue = async (): Promise<void> => {
      isProcessing = true;
      while (queue.length > 0) {
        if (latest !== null) {
          await waitBriefly(latest, member.environment);
          await member.environment.yieldToEventLoop();
        }
        authenticator.authenticate(stream); // a keep-alive is a use of the token, and renews it
        for (const request of queue.splice(0, CONCURRENT_MAX)) latest = respond(request, latest);
      }
      isProcessing = false;
    };
    stream.onRequest = (request) => {
      if (totalPending >= PENDING_MAX && pending > PENDING_PER_STREAM_ALLOWED) return stream.end(TOO_MANY);
      queue.push(request);
      totalPending += 1;
      pending += 1;
      if (!isProcessing) void processQueue();
    };
    stream.onEnd = () => {
      hasClientEnded = true;
      endIfDone();
    };
  });
}

/** Waits for a response to be written, but for at most `ORDER_WAIT_MS`. */
function waitBriefly(written: Promise<void>, environment: Environment): Promise<void> {
  return new Promise((resolve) => {
    const cancel = environment.setTimer(ORDER_WAIT_MS, resolve);
    void written.then(cancel).then(resolve);
  });
}
