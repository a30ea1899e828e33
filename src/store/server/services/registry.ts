/**
 * The interface that services are written against. A service registers one handler per method, in one of three shapes:
 *
 * - `unary`: a function from a request to a response.
 * - `serverStream`: an async generator of responses. It is resumed only as fast as the client reads.
 * - `bidiStream`: a function that is given a `BidiStream`, and sets its callbacks.
 *
 * Handlers see decoded messages and a `Caller`, never a socket or HTTP/2, so they run unchanged on any transport that
 * implements `Call`. A handler returns a `Failure` for an expected error. Whatever it throws is mapped to a status too.
 */
import type { Codec, Method } from '../../api/codec.ts';
import { WireError } from '../../api/wire.ts';
import { CallSignal } from '../call-signal.ts';
import { type Call, type MethodTable, type Origin, receiveOne } from '../transport/call.ts';
import { BidiStream } from './bidi-stream.ts';
import { EncodedChunks } from './encode-slices.ts';
import { errorFailure, Failure } from './failure.ts';
import { type InFlightCall, InFlightCalls } from './in-flight-calls.ts';
import { requiresLeader } from './require-leader.ts';

/** The context of a unary or server-streaming call. */
export interface Caller {
  /** The authenticated user, or the anonymous principal. */
  readonly principal: string;
  readonly origin: Origin;
  /** Request metadata, by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  /** Identifies the client's connection. */
  readonly connection: object;
  /** A name for `connection`, under which the member schedules its clients fairly. */
  readonly client: string;
  /** Aborts when the client cancels or disconnects, when its deadline passes, and when shutdown stops waiting. */
  readonly signal: CallSignal;
  /** Time left until the client's deadline, or undefined if it set none. */
  readonly timeoutMs: number | undefined;
  /** The request's original bytes, which can go into the log without being encoded again. */
  readonly encoded: Uint8Array;
  /** Resolves once the response has left the transport's buffers, or the call was cancelled. */
  readonly ended: Promise<void>;
  /** Set by a handler that cannot finish without a leader. The call then times out if the member stays without one. */
  waitsForLeader: boolean;
}

/** A response, a large response that the handler has already encoded, or an error status. */
type UnaryResult<Response> = Response | EncodedChunks | Failure;

export type UnaryHandler<Request, Response> = (
  request: Request,
  caller: Caller,
) => Promise<UnaryResult<Response>> | UnaryResult<Response>;

/** Yields responses. Yielding a `Failure` ends the stream. */
export type ServerStreamHandler<Request, Response> = (
  request: Request,
  caller: Caller,
) => AsyncIterable<Response | Failure>;

export interface BidiStreamOptions {
  /** Whether shutdown waits for these streams to end. Pass false if the service ends them itself. Default: true. */
  readonly isDrained?: boolean;
}

/** Adapts typed handlers to the encoded calls of a `MethodTable`. */
export class ServiceRegistry {
  readonly inFlight: InFlightCalls = new InFlightCalls();
  /** The open streams whose clients want them to fail if the member loses its leader. */
  readonly streamsRequiringLeader: Set<InFlightCall> = new Set();
  readonly #methods: MethodTable;
  readonly #hasLeader: () => boolean;
  readonly #clients = new WeakMap<object, string>();
  #clientCount = 0;

  /**
   * @param hasLeader  whether the member knows a leader. If not, a request that was not executed fails with etcd's "no
   *   leader" text, which etcd's clients recognize.
   */
  constructor(methods: MethodTable, hasLeader: () => boolean) {
    this.#methods = methods;
    this.#hasLeader = hasLeader;
  }

  unary<Request, Response>(method: Method<Request, Response>, handle: UnaryHandler<Request, Response>): void {
    const respond = async (caller: SingleRequestCall): Promise<UnaryResult<Response>> => {
      try {
        return await handle(caller.decode(method.request), caller);
      } catch (error) {
        return this.toFailure(error);
      }
    };
    this.#methods.register(method.path, (call) =>
      receiveOne(call, (encoded) => {
        const caller = new SingleRequestCall(call, this.#clientOf(call), encoded, this.inFlight);
        void respond(caller).then((result) => caller.respond(result, method.response));
      }),
    );
  }

  serverStream<Request, Response>(
    method: Method<Request, Response>,
    handle: ServerStreamHandler<Request, Response>,
  ): void {
    const respond = async (call: Call, encoded: Uint8Array): Promise<void> => {
      const caller = new SingleRequestCall(call, this.#clientOf(call), encoded, this.inFlight);
      this.#trackStream(call, caller);
      let writable = Promise.withResolvers<void>();
      call.onDrain = () => writable.resolve();
      caller.signal.addEventListener('abort', () => writable.resolve());
      try {
        const request = caller.decode(method.request);
        call.sendHeaders();
        for await (const response of handle(request, caller)) {
          if (response instanceof Failure) return caller.fail(response);
          if (caller.signal.aborted) return;
          writable = Promise.withResolvers();
          call.write(method.response.encode(response));
          if (call.needsDrain) await writable.promise;
        }
        caller.endStream();
      } catch (error) {
        caller.fail(this.toFailure(error));
      }
    };
    this.#methods.register(method.path, (call) => receiveOne(call, (encoded) => void respond(call, encoded)), true);
  }

  bidiStream<Request, Response>(
    method: Method<Request, Response>,
    handle: (stream: BidiStream<Request, Response>) => void,
    { isDrained = true }: BidiStreamOptions = {},
  ): void {
    const open = (call: Call): void => {
      const stream = new BidiStream(call, method, isDrained ? this.inFlight : null);
      this.#trackStream(call, stream);
      handle(stream);
    };
    this.#methods.register(method.path, open, true);
  }

  #clientOf({ connection }: Call): string {
    const known = this.#clients.get(connection);
    if (known !== undefined) return known;
    this.#clientCount += 1;
    const client = `connection ${this.#clientCount}`;
    this.#clients.set(connection, client);
    return client;
  }

  #trackStream({ headers }: Call, stream: InFlightCall & { readonly signal: CallSignal }): void {
    if (!requiresLeader(headers)) return;
    this.streamsRequiringLeader.add(stream);
    stream.signal.addEventListener('abort', () => this.streamsRequiringLeader.delete(stream));
  }

  /** Fails every call of a method without reading its request, unless the method already has a handler. */
  reject(path: string, failure: Failure): void {
    this.#methods.register(path, (call) => call.end(failure));
  }

  /** Maps an error that a handler caught to the status that the client gets. */
  toFailure(error: unknown): Failure {
    return errorFailure(error, error instanceof WireError || this.#hasLeader());
  }
}

/** A unary or server-streaming call whose request has arrived. It stays in the `inFlight` set until it ends. */
class SingleRequestCall implements Caller, InFlightCall {
  readonly client: string;
  readonly encoded: Uint8Array;
  readonly signal = new CallSignal();
  waitsForLeader = false;
  readonly #call: Call;
  readonly #inFlight: InFlightCalls;
  readonly #closed: PromiseWithResolvers<void> = Promise.withResolvers();

  constructor(call: Call, client: string, encoded: Uint8Array, inFlight: InFlightCalls) {
    this.#call = call;
    this.client = client;
    this.encoded = encoded;
    this.#inFlight = inFlight;
    inFlight.add(this);
    call.onClose = () => {
      if (inFlight.delete(this)) this.signal.abort();
      this.#closed.resolve();
    };
  }

  get principal(): string {
    return this.#call.principal;
  }

  get origin(): Origin {
    return this.#call.origin;
  }

  get headers(): ReadonlyMap<string, string> {
    return this.#call.headers;
  }

  get connection(): object {
    return this.#call.connection;
  }

  get ended(): Promise<void> {
    return this.#closed.promise;
  }

  get timeoutMs(): number | undefined {
    return this.#call.timeoutMs;
  }

  decode<Request>(codec: Codec<Request>): Request {
    const request = codec.decode(this.encoded);
    this.#call.meter?.onRequest(this.#call, request);
    return request;
  }

  respond<Response>(result: UnaryResult<Response>, codec: Codec<Response>): void {
    if (!this.#inFlight.delete(this)) return;
    if (result instanceof Failure) return this.#call.end(result);
    this.#call.meter?.onResponse(this.#call, result instanceof EncodedChunks ? result.summary : result);
    if (result instanceof EncodedChunks) this.#call.write(...result.chunks);
    else this.#call.write(codec.encode(result));
    this.#call.end();
  }

  endStream(): void {
    if (this.#inFlight.delete(this)) this.#call.end();
    this.signal.abort();
  }

  fail(failure: Failure): void {
    if (this.#inFlight.delete(this)) this.#call.end(failure);
    this.signal.abort();
  }
}
