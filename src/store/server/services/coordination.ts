/**
 * Logic shared by the Lock and Election services, which run etcd's lock recipe on behalf of their caller.
 *
 * 1. Create a key under the lock's name, attached to the caller's lease.
 * 2. Wait until all keys with a lower create revision are gone. The caller then holds the lock, or is the leader.
 *
 * All state is in those keys, so a client whose call fails can retry on another member with the same lease and keep its
 * position. If the caller cancels, its key is deleted. If the caller crashes, the key expires with its lease.
 */

import type { AbortSignalLike } from '../../api/calls/abort.ts';
import { isDeadlineIn } from '../../api/calls/is-deadline.ts';
import {
  enqueue,
  entryExists,
  type WaitQueueEntry,
  type WaitQueueResult,
  type WaitQueueStore,
  waitToAcquire,
} from '../../api/calls/wait-queue.ts';
import type { Method } from '../../api/codec.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import type { ResponseHeader } from '../../api/header_pb.ts';
import { DeleteRequest, PutRequest, TxnRequest } from '../../api/kv_pb.ts';
import { LeaseGrantRequest, type LeaseTimeToLiveRequest } from '../../api/lease_pb.ts';
import { isRefused } from '../../api/refusal.ts';
import { status } from '../../api/status-codes.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import type { Member } from '../api.ts';
import { watchParts } from '../keyspace/watch-parts.ts';
import { Failure } from './failure.ts';
import type { HeaderCache } from './header.ts';
import type { Caller, ServiceRegistry } from './registry.ts';

/** TTL of the lease granted to a caller that supplies none. That lease is never renewed. */
const TTL_SECONDS = 60;

/**
 * A store error inside a lock or election call. The client gets gRPC status UNKNOWN, to match etcd: its Lock and
 * Election services call the KV service as clients, and do not pass on its status codes.
 */
class CoordinationError extends Error {
  readonly failure: Failure;

  constructor(message: string, refusal?: StoreRefusal) {
    super(message);
    this.failure = new Failure(status.UNKNOWN, message, refusal && { type: 'refused', refusal });
  }
}

/**
 * Wraps an error that occurred after the caller's key was written. The call has had an effect, even if the `cause` says
 * "not executed".
 */
class EnqueuedError extends Error {}

type CoordinationRegistrar = <Request, Response extends ResponseHeader>(
  method: Method<Request, Response>,
  handle: (request: Request, caller: Pick<Caller, keyof CallContext>) => Promise<Response | Failure>,
) => void;

/** Returns a function that registers a unary method of the Lock or Election service. */
export function coordinationRegistrar(registry: ServiceRegistry, headerCache: HeaderCache): CoordinationRegistrar {
  return (method, handle) =>
    registry.unary(method, async (request, { signal, principal, client }) => {
      try {
        const response = await handle(request, { signal, principal, client });
        return response instanceof Failure ? response : headerCache.withHeader(response);
      } catch (error) {
        return coordinationFailure(error, registry);
      }
    });
}

export function coordinationFailure(error: unknown, registry: ServiceRegistry): Failure {
  if (error instanceof CoordinationError) return error.failure;
  if (!(error instanceof EnqueuedError)) return registry.toFailure(error);
  const { code, details, outcome } = coordinationFailure(error.cause, registry);
  const why = outcome === null || outcome.type === 'refused' ? details : outcome.why;
  return new Failure(code, details, { type: 'unknown', why });
}

/** Every store request runs with the caller's permissions, and is cancelled with the call. */
interface CallContext {
  readonly signal: AbortSignalLike;
  readonly principal: string;
  readonly client?: string;
}

interface AcquireRequest {
  readonly name: Uint8Array;
  /** The id of the caller's lease. With 0, a new lease is granted for the caller. */
  readonly lease: bigint;
  readonly value: Uint8Array;
}

/**
 * Creates the caller's key in the wait queue of a lock or election, and resolves when that key is first in the queue.
 * If the call is cancelled, the key is deleted.
 */
export async function acquireEntry(
  member: Member,
  { name, lease: given, value }: AcquireRequest,
  caller: CallContext,
): Promise<AcquiredEntry> {
  const store = queueStore(member, caller);
  await refuseDeadline(member, given, caller);
  const lease = given === 0n ? await grantLease(member, caller) : given;
  const entry = await enqueue(store, name, lease, value);
  const { key, createRevision } = entry;
  try {
    if (Buffer.compare(entry.value, value) !== 0) {
      await store.commit(
        TxnRequest.of({ compares: [entryExists(entry)], success: [PutRequest.of({ key, value, lease })] }),
      );
    }
    const revision = await waitToAcquire(store, name, entry, { permits: 1, ifAvailable: false });
    if (typeof revision === 'number') return { key, createRevision, lease, revision };
    throw new CoordinationError('mutex: session is expired');
  } catch (error) {
    const cleanUp = caller.signal.aborted ? deleteEntry(member, entry, { ...caller, signal: NEVER_ABORTED }) : null;
    await cleanUp?.catch(() => {}); // if the delete fails, the key expires with its lease
    throw new EnqueuedError('the wait has failed', { cause: error });
  }
}

interface AcquiredEntry extends WaitQueueEntry {
  readonly lease: bigint;
  /** The revision at which the caller's key was found to be first in the wait queue. */
  readonly revision: number;
}

export function deleteEntry(member: Member, entry: WaitQueueEntry, caller: CallContext): Promise<WaitQueueResult> {
  const success = [DeleteRequest.of({ key: entry.key })];
  return queueStore(member, caller).commit(TxnRequest.of({ compares: [entryExists(entry)], success }));
}

/**
 * Rejects a lease id that is really a key's TTL deadline. A waiter's key is named after its lease, but a deadline
 * cannot be renewed, and its id can change.
 */
async function refuseDeadline(member: Member, lease: bigint, caller: CallContext): Promise<void> {
  const query = async (request: LeaseTimeToLiveRequest) => {
    const response = await member.call(request, caller);
    if (isRefused(response)) throw new CoordinationError(response.message, response);
    return response;
  };
  if (await isDeadlineIn(lease, query))
    throw new CoordinationError(
      'coterie: a lock or election needs a granted lease: got the deadline of a key with a TTL',
    );
}

async function grantLease(member: Member, caller: CallContext): Promise<bigint> {
  const granted = await member.call(LeaseGrantRequest.of({ ttlSeconds: TTL_SECONDS }), caller);
  if (isRefused(granted)) throw new CoordinationError(granted.message, granted);
  return granted.id;
}

export function queueStore(member: Member, { signal, principal, client }: CallContext): WaitQueueStore {
  return {
    commit: async (txn) => {
      signal.throwIfAborted();
      const response = await member.call(txn, { signal, principal, client });
      if (isRefused(response)) throw new CoordinationError(response.message, response);
      const { revision, succeeded, responses } = response;
      const [first] = responses;
      const { kvs: found, more } = first?.type === 'range' ? first : { kvs: [], more: false };
      return { revision, succeeded, found, more };
    },
    changed: async (keys, startRevision) => {
      for await (const part of watchParts(member.watches, WatchCreate.of({ ...keys, startRevision }), signal)) {
        if (part.type === 'compacted' || part.events.length > 0) return;
      }
    },
  };
}

const NEVER_ABORTED = new AbortController().signal;
