import type { Method } from '../../api/codec.ts';
import { UnknownVariantError } from '../../api/wire.ts';
import { CallSignal } from '../call-signal.ts';
import type { Call, Origin } from '../transport/call.ts';
import { errorFailure, type Failure } from './failure.ts';
import type { InFlightCall, InFlightCalls } from './in-flight-calls.ts';

/**
 * A bidirectional stream of decoded messages. The handler sets the `on…` callbacks before it returns.
 * A malformed request, or an error thrown by `onRequest`, ends the stream with the matching status.
 * A request of an unknown kind, as a newer client may send, is ignored.
 */
export class BidiStream<Request, Response> implements InFlightCall {
  onRequest: (request: Request) => void = () => undefined;
  /** Called when the client half-closes the stream. It may still be waiting for responses. */
  onEnd: () => void = () => undefined;
  /** Called when the client has caught up and the handler may write again (`needsDrain` has become false). */
  onDrain: () => void = () => undefined;
  /** Aborts when the stream ends for any reason, including the client's deadline. */
  readonly signal: CallSignal = new CallSignal();
  readonly #call: Call;
  readonly #method: Method<Request, Response>;
  readonly #inFlight: InFlightCalls | null;

  constructor(call: Call, method: Method<Request, Response>, inFlight: InFlightCalls | null) {
    this.#call = call;
    this.#method = method;
    this.#inFlight = inFlight;
    inFlight?.add(this);
    call.onMessage = (message) => this.#receive(message);
    call.onEnd = () => this.onEnd();
    call.onDrain = () => this.onDrain();
    call.onClose = () => this.#finish();
  }

  /** The authenticated user, or the anonymous principal. */
  get principal(): string {
    return this.#call.principal;
  }

  get origin(): Origin {
    return this.#call.origin;
  }

  /** Request metadata, by lower-case name. */
  get headers(): ReadonlyMap<string, string> {
    return this.#call.headers;
  }

  /** Identifies the client's connection, as a key for per-connection limits. */
  get connection(): object {
    return this.#call.connection;
  }

  /** True while the client is too far behind. The handler should stop writing until `onDrain`. */
  get needsDrain(): boolean {
    return this.#call.needsDrain;
  }

  /** Sends the response headers now, for clients that wait for them before their first request. */
  sendHeaders(): void {
    this.#call.sendHeaders();
  }

  /** Sends a response. Does nothing once the stream has ended. */
  write(response: Response): void {
    if (!this.signal.aborted) this.#call.write(this.#method.response.encode(response));
  }

  /** Sends one response, given as consecutive chunks. */
  writeEncoded(chunks: readonly Uint8Array[]): void {
    if (!this.signal.aborted) this.#call.write(...chunks);
  }

  get sendProgress(): number {
    return this.#call.sendProgress;
  }

  /** See `Call.reset`. */
  reset(): void {
    this.#finish();
    this.#call.reset();
  }

  /** Ends the stream with OK or with a failure. Only the first call has an effect. */
  end(failure?: Failure): void {
    if (this.signal.aborted) return;
    this.#finish();
    this.#call.end(failure);
  }

  fail(failure: Failure): void {
    this.end(failure);
  }

  /**
   * Buffers incoming requests instead of delivering them. Returns a resume function, which runs its callback `first`
   * and then delivers the buffered requests in order.
   */
  postpone(): (first: () => void) => void {
    return this.#call.postpone();
  }

  /** Delivers a request as if the client had just sent it, so it queues behind any postponed requests. */
  inject(request: Request): void {
    this.#call.onMessage(this.#method.request.encode(request));
  }

  /**
   * Counts `bytes` of memory against the client's connection, or releases memory if `bytes` is negative. If the
   * server's memory budget is exceeded, this connection may be closed.
   */
  hold(bytes: number): void {
    this.#call.hold(bytes);
  }

  #receive(message: Uint8Array): void {
    try {
      this.onRequest(this.#method.request.decode(message));
    } catch (error) {
      if (!(error instanceof UnknownVariantError)) this.end(errorFailure(error, true));
    }
  }

  #finish(): void {
    this.#inFlight?.delete(this);
    this.signal.abort();
  }
}
