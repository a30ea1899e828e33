/**
 * The contract between transports and services. Nothing in this file knows about sockets or HTTP/2.
 *
 * A transport (gRPC over HTTP/2, or the in-memory one) turns each incoming request into a `Call` and hands it to the
 * handler that a `MethodTable` holds for its path. Services fill that table through `services/registry.ts`, which
 * decodes requests and encodes responses. Authentication and metrics are interceptors around every handler.
 */

import type { CallFailure } from '../../api/calls/outcome-trailers.ts';
import { status } from '../../api/status-codes.ts';
import { UNAUTHENTICATED } from '../../machine/auth/principal.ts';

/** An error status that ends a call instead of a response. The codes are gRPC's, on every transport. */
export class Failure {
  readonly code: status;
  readonly details: string;
  /**
   * Structured detail for Coterie's own clients, such as whether the request was executed. Null if the status code and
   * etcd's error text say enough.
   */
  readonly outcome: CallFailure | null;

  constructor(code: status, details: string, outcome: CallFailure | null = null) {
    this.code = code;
    this.details = details;
    this.outcome = outcome;
  }
}

/** etcd's error for an overloaded server. Its clients compare the text, so `why` goes only into the trailers. */
export function tooManyRequests(why: string): Failure {
  const details = 'etcdserver: too many requests';
  return new Failure(status.RESOURCE_EXHAUSTED, details, { type: 'notExecuted', why: `${details}: ${why}` });
}

/** What the transport knows about a client before any token is checked. */
export interface Origin {
  /** The client's IP address, or empty if it has none. */
  readonly address: string;
  /** The user named by the client's TLS certificate, or the anonymous principal. A token overrides it. */
  readonly principal: string;
  /**
   * Whether the client uses TLS without a certificate, at a listener that does not allow anonymous clients. `principal`
   * does not show that, because a certificate need not name a user.
   */
  readonly lacksCertificate?: boolean | undefined;
}

export type HeaderList = readonly (readonly [name: string, value: string])[];

export const CANCELLED: Failure = new Failure(status.CANCELLED, 'coterie: the caller cancelled the call');

/**
 * The data about a call that the metrics and the request log need. A `Call` is its own record, which saves an
 * allocation.
 */
export class CallRecord {
  readonly origin: Origin;
  /** The caller, set by the auth interceptor. Anonymous until then. */
  principal: string = UNAUTHENTICATED;
  /** Set by the first interceptor. Null if the method is unknown. */
  meter: CallMeter | null = null;
  startMs = 0;
  receivedBytes = 0;
  sentBytes = 0;
  /** Whether the request is known to change nothing. */
  isRead = false;
  /** The redacted request and response for the audit log, or null. */
  audited: { request: unknown; response?: unknown } | null = null;

  constructor(origin: Origin) {
    this.origin = origin;
  }

  countReceived(bytes: number): void {
    this.receivedBytes += bytes;
    if (this.meter !== null) this.meter.receivedBytes += bytes;
  }

  countSent(bytes: number): void {
    this.sentBytes += bytes;
    if (this.meter !== null) this.meter.sentBytes += bytes;
  }
}

/** Counts and logs the calls of one method. */
export interface CallMeter {
  receivedBytes: number;
  sentBytes: number;
  onRequest(call: CallRecord, request: unknown): void;
  onResponse(call: CallRecord, response: unknown): void;
  /** Called once, with null if the status is OK. */
  end(call: CallRecord, failure: Failure | null): void;
}

/**
 * One call, seen from the server: encoded messages in both directions, then a status.
 * The handler sets the `on…` callbacks before it returns.
 */
export interface Call extends CallRecord {
  /** Request metadata, by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  /** The same object for all calls of one client connection. It is only used as a key for per-connection limits. */
  readonly connection: object;
  /** Time left until the client's deadline, or undefined if it set none. The transport ends the call when it passes. */
  readonly timeoutMs: number | undefined;
  /** True while too many response bytes are unsent. The handler should stop writing until `onDrain`. */
  readonly needsDrain: boolean;
  /** A counter that increases whenever the client consumes response data. */
  readonly sendProgress: number;
  /** Runs before each response message. A failure that it returns ends the call, and the message is not sent. */
  beforeWrite: (() => Failure | null) | null;

  /**
   * Receives each request message. The message's buffer has `WRAP_BYTES` unused bytes before the message, so a log
   * record's header can be prepended without a copy.
   */
  onMessage: (message: Uint8Array) => void;
  /** Called when the client half-closes the call: it has sent its last message. */
  onEnd: () => void;
  onDrain: () => void;
  /** The call is finished: the status was sent, the client cancelled, or the connection was lost. */
  onClose: () => void;

  /** Sends the response headers now. By default they go out with the first message. */
  sendHeaders(): void;
  /** Sends one message, given as consecutive chunks. The chunks must not be modified afterwards. */
  write(...chunks: readonly Uint8Array[]): void;
  /** Ends the call with OK or with a failure. Later writes are ignored. */
  end(failure?: Failure): void;
  /** Ends the call at once, and drops its unsent responses. The client sees an error that it may retry. */
  reset(): void;
  /**
   * Buffers incoming messages instead of delivering them. Returns a resume function, which runs its callback `first`
   * and then delivers the buffered messages in order, unless the call has ended by then.
   */
  postpone(): (first: () => void) => void;
  /**
   * Counts `bytes` of memory against the client's connection, or releases memory if `bytes` is negative. If the
   * server's memory budget is exceeded, this connection may be closed.
   */
  hold(bytes: number): void;
}

export type CallHandler = (call: Call) => void;

/**
 * Wraps the handler of the method at `path`. An interceptor is applied once, when the method is registered, so it can
 * do per-method lookups then instead of on every call.
 */
export type Interceptor = (path: string, next: CallHandler, isStream: boolean) => CallHandler;

/** Maps method paths, such as `/etcdserverpb.KV/Put`, to handlers. All transports of a member share one table. */
export class MethodTable {
  /** Size of the largest request that the methods accept, if it is configured. */
  readonly requestBytesMax: number | undefined;
  readonly #handlers = new Map<string, CallHandler>();
  readonly #interceptors: readonly Interceptor[];

  /** @param interceptors  outermost first */
  constructor(interceptors: readonly Interceptor[] = [], requestBytesMax?: number) {
    this.requestBytesMax = requestBytesMax;
    this.#interceptors = interceptors;
  }

  /**
   * Adds a method. If the path is already registered, the first handler stays.
   * @param isStream  whether a call can have several responses
   */
  register(path: string, handler: CallHandler, isStream = false): void {
    if (this.#handlers.has(path)) return;
    const intercepted = this.#interceptors.reduceRight(
      (next, interceptor) => interceptor(path, next, isStream),
      handler,
    );
    this.#handlers.set(path, intercepted);
  }

  dispatch(path: string, call: Call): void {
    const handler = this.#handlers.get(path);
    if (handler === undefined) call.end(new Failure(status.UNIMPLEMENTED, `unknown method ${path}`));
    else handler(call);
  }
}

/**
 * Waits until the client has finished sending, and calls `then` with its request message. Fails the call if the client
 * sent no message, or more than one.
 */
export function receiveOne(call: Call, then: (message: Uint8Array) => void): void {
  let request: Uint8Array | null = null;
  call.onMessage = (message) => {
    if (request !== null) call.end(wrongMessageCount('more than one'));
    request = message;
  };
  call.onEnd = () => {
    if (request === null) call.end(wrongMessageCount('none'));
    else then(request);
  };
}

function wrongMessageCount(count: string): Failure {
  return new Failure(status.UNIMPLEMENTED, `this method takes exactly one request message, but received ${count}`);
}
