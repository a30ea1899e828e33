/**
 * Confines a backend to the keys under a prefix, as etcd's Go package `namespace` does: requests get the prefix, and
 * responses lose it. The key that equals the prefix is outside, because it would be the empty key.
 */

import { assert } from '../../../kernel/assert.ts';
import { toByteString } from '../../api/byte-string.ts';
import { ShardUnavailableError, ShardUnknownOutcomeError } from '../../api/calls/errors.ts';
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import type { StoreRefusal, StoreResponse } from '../../api/command_pb.ts';
import type { KeyValue, Operation, OperationResponse } from '../../api/kv_pb.ts';
import { keysInside, spanInside } from '../../api/namespace-prefix.ts';
import { refuse } from '../../api/refusal.ts';
import type { ResponseTo } from '../../api/response.ts';
import type { Blocker } from '../../api/shard.ts';
import { isUnbounded, type KeyRange } from '../../api/span.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import { prefixEnd } from '../kv/bytes.ts';
import type { Clock } from '../kv/clock.ts';
import type { Backend, ClientRequest, StoreStatus } from './backend.ts';
import type { OnWatchOpen } from './endpoint.ts';

/**
 * A range in a condition or count that is not prefixed. A namespace's transaction uses it to validate reads that its
 * function made outside the namespace. The marker is not part of the wire format.
 */
export interface RootRange extends KeyRange {
  readonly isOfRoot: true;
}

export function isOfRoot(range: object): boolean {
  return 'isOfRoot' in range;
}

export class PrefixedBackend implements Backend {
  readonly clock: Clock;
  readonly isEmbedded: boolean;
  readonly onLease: Backend['onLease'];
  readonly #backend: Backend;
  readonly #prefix: Uint8Array;

  constructor(backend: Backend, prefix: Uint8Array) {
    this.clock = backend.clock;
    this.isEmbedded = backend.isEmbedded ?? false;
    this.onLease = backend.onLease;
    this.#backend = backend;
    this.#prefix = prefix;
    assert(!isUnbounded(prefixEnd(prefix)), 'a prefix must have an end');
  }

  get isCommand(): boolean {
    return this.#backend.isCommand ?? false;
  }

  get quotaBytes(): number | undefined {
    return this.#backend.quotaBytes;
  }

  get requestBytesMax(): number | undefined {
    return this.#backend.requestBytesMax;
  }

  call<Request extends ClientRequest>(
    request: Request,
    signal: AbortSignal | undefined,
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    // Reject an empty key here, because the store cannot detect it once it has the prefix.
    if (hasEmptyKey(request)) return Promise.resolve(refuse('emptyKey'));
    const response = this.#backend.call(this.#request(request), signal);
    return response.then(
      (whole) => this.#response(whole) as ResponseTo<Request> | StoreRefusal,
      (error: unknown) => Promise.reject(this.#error(error)),
    );
  }

  async *watch(request: WatchCreate, signal: AbortSignal, onOpen?: OnWatchOpen): AsyncGenerator<WatchResponse> {
    for await (const response of this.#backend.watch(prefixedRange(this.#prefix, request), signal, onOpen)) {
      const events = response.events.map((event) => ({
        ...event,
        kv: event.kv && this.#keyValue(event.kv),
        previous: event.previous && this.#keyValue(event.previous),
      }));
      yield { ...response, events };
    }
  }

  openQueue(queue: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream | null {
    const namespace = prefixedKey(this.#prefix, queue.namespace);
    return this.#backend.openQueue?.({ ...queue, namespace }, hello, onMessage) ?? null;
  }

  status(signal: AbortSignal | undefined): Promise<StoreStatus> {
    return this.#backend.status(signal);
  }

  /** The wrapped backend stays open for the rest of the store. */
  async close(): Promise<void> {}

  #request(request: ClientRequest): ClientRequest {
    switch (request.type) {
      case 'range':
      case 'put':
      case 'delete':
      case 'txn':
        return prefixedOperation(this.#prefix, request);
      case 'increment':
        return { ...request, key: prefixedKey(this.#prefix, request.key) };
      case 'compact':
      case 'leaseGrant':
      case 'leaseRevoke':
      case 'leaseKeepAlive':
      case 'leaseTimeToLive':
      case 'leases':
        return request;
    }
  }

  #response(response: StoreResponse): StoreResponse {
    switch (response.type) {
      case 'range':
      case 'put':
      case 'delete':
      case 'txn':
        return this.#operationResponse(response);
      case 'leaseTimeToLive':
        return { ...response, keys: keysInside(this.#prefix, response.keys) };
      default:
        return response;
    }
  }

  #operationResponse(response: OperationResponse): OperationResponse {
    switch (response.type) {
      case 'range':
        return { ...response, kvs: response.kvs.map((kv) => this.#keyValue(kv)) };
      case 'put':
        return response.previous === null ? response : { ...response, previous: this.#keyValue(response.previous) };
      case 'delete':
        return { ...response, previous: response.previous.map((kv) => this.#keyValue(kv)) };
      case 'txn':
        return { ...response, responses: response.responses.map((nested) => this.#operationResponse(nested)) };
    }
  }

  /** Clips the shard bounds in an error to this namespace, because they may be keys of other namespaces. */
  #error(error: unknown): unknown {
    if (error instanceof ShardUnavailableError) return new ShardUnavailableError(this.#blocker(error.blocker));
    if (error instanceof ShardUnknownOutcomeError) return new ShardUnknownOutcomeError(this.#blocker(error.blocker));
    return error;
  }

  #blocker(blocker: Blocker): Blocker {
    const { shard } = blocker;
    if (shard === null) return blocker;
    const inside = spanInside(toByteString(this.#prefix), { single: false, from: shard.from, to: shard.to });
    return { ...blocker, shard: inside && { ...shard, from: inside.from, to: inside.to } };
  }

  #keyValue(kv: KeyValue): KeyValue {
    return { ...kv, key: this.#withoutPrefix(kv.key) };
  }

  #withoutPrefix(key: Uint8Array): Uint8Array {
    return key.slice(this.#prefix.length); // `subarray` would first move a short array off the heap
  }
}

/** Converts an operation on the keys of a namespace to one on the whole store. */
export function prefixedOperation(prefix: Uint8Array, operation: Operation): Operation {
  switch (operation.type) {
    case 'range':
    case 'delete':
      return prefixedRange(prefix, operation);
    case 'put':
      return { ...operation, key: prefixedKey(prefix, operation.key) };
    case 'txn':
      return {
        ...operation,
        compares: operation.compares.map((compare) => prefixedRange(prefix, compare)),
        success: operation.success.map((nested) => prefixedOperation(prefix, nested)),
        failure: operation.failure.map((nested) => prefixedOperation(prefix, nested)),
      };
  }
}

export function prefixedRange<Range extends KeyRange>(prefix: Uint8Array, range: Range): Range {
  if (isOfRoot(range)) return range;
  const key = prefixedKey(prefix, range.key);
  if (range.end.length === 0) return { ...range, key };
  return { ...range, key, end: isUnbounded(range.end) ? prefixEnd(prefix) : prefixedKey(prefix, range.end) };
}

function prefixedKey(prefix: Uint8Array, key: Uint8Array): Uint8Array {
  const whole = new Uint8Array(prefix.length + key.length);
  whole.set(prefix);
  whole.set(key, prefix.length);
  return whole;
}

function hasEmptyKey(request: ClientRequest): boolean {
  if (request.type !== 'txn') return 'key' in request && request.key.length === 0;
  const { compares, success, failure } = request;
  return compares.some(({ key }) => key.length === 0) || success.some(hasEmptyKey) || failure.some(hasEmptyKey);
}
