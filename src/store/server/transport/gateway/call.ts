import { countRefusal, type RefusalReason } from '../../../../runtimes/host/net/refusals.ts';
import { status } from '../../../api/status-codes.ts';
import { UNAUTHENTICATED } from '../../../machine/auth/principal.ts';
import { CANCELLED, type Call, CallRecord, Failure } from '../call.ts';
import type { Exchange } from '../http/exchange.ts';
import { CALL_BYTES, DEADLINE_EXCEEDED, parseTimeoutMs, TIMEOUT_MS_MAX, tooLarge } from '../limits.ts';
import { PostponedRequests } from '../postpone.ts';
import { RequestError } from './errors.ts';
import { fromJson } from './from-json.ts';
import { JsonSplitter } from './json-splitter.ts';
import { ResponseWriter } from './response-writer.ts';
import type { Route } from './schema.ts';

const METADATA_PREFIX = 'grpc-metadata-';
/**
 * A call is dropped after this long without progress in receiving its single request, or in sending its response after
 * the call has ended.
 */
const STALL_TIMEOUT_MS = 60_000;
/** Parsing this many bytes of JSON counts as the work of one HTTP/2 frame. */
const JSON_BYTES_PER_FRAME = 256;

const REQUEST_STALLED = new Failure(
  status.DEADLINE_EXCEEDED,
  `coterie: the request body is incomplete, and nothing arrived for ${STALL_TIMEOUT_MS / 1000} s`,
);

/** Implements `Call` on an HTTP request whose body is JSON. The end of the body is the client's half-close. */
export class JsonCall extends CallRecord implements Call {
  readonly headers: ReadonlyMap<string, string>;
  beforeWrite: Call['beforeWrite'] = null;
  onMessage: Call['onMessage'] = () => undefined;
  onEnd: () => void = () => undefined;
  onDrain: () => void = () => undefined;
  onClose: () => void = () => undefined;
  readonly #exchange: Exchange;
  readonly #route: Route;
  readonly #messageBytesMax: number;
  readonly #splitter: JsonSplitter;
  readonly #writer: ResponseWriter;
  /** The client's deadline as a `Date.now()` timestamp, or infinity if it set none. */
  readonly #deadline: number;
  #deadlineTimer: NodeJS.Timeout | undefined;
  #stallTimer: NodeJS.Timeout | undefined;
  #postponed: PostponedRequests | null = null;
  #hasRequest = false;
  /** Set when a stream's valid requests are followed by a malformed one. It replaces OK as the final status. */
  #lateFailure: Failure | undefined;
  #hasEnded = false;
  #failure: Failure | null = CANCELLED;
  /** Memory currently charged to the connection's account for this call. */
  #heldBytes = 0;
  /** Size of the last request, to which the handler may keep a reference. */
  #lastMessageBytes = 0;
  #handlerBytes = 0;

  constructor(exchange: Exchange, route: Route, messageBytesMax: number) {
    // As in etcd, a client certificate does not authenticate a user on the gateway, because a browser presents its
    // certificate automatically.
    super({ ...exchange.origin, principal: UNAUTHENTICATED });
    this.#messageBytesMax = messageBytesMax;
    this.#splitter = new JsonSplitter(2 * messageBytesMax); // base64 is a third larger than its bytes
    this.headers = metadata(exchange.headers);
    this.#exchange = exchange;
    this.#route = route;
    this.#writer = new ResponseWriter(exchange, route, () => this.#onWritten());
    const timeoutMs = parseTimeoutMs(exchange.headers.get('grpc-timeout'));
    this.#deadline = Date.now() + timeoutMs;
    if (timeoutMs <= TIMEOUT_MS_MAX) this.#deadlineTimer = setTimeout(() => this.#expire(), timeoutMs);
    if (route.streams !== 'bidi') this.#startStallTimer(() => this.#refuse(REQUEST_STALLED, 'tooSlow'));
    exchange.listen({
      onData: (bytes) => this.#onData(bytes),
      onEnd: () => this.#onBodyEnd(),
      onWritable: () => this.#onWritable(),
      onClosed: () => this.#onClosed(),
    });
    this.#updateMemory();
  }

  get connection(): object {
    return this.#exchange.account.connection;
  }

  get timeoutMs(): number | undefined {
    return this.#deadline === Number.POSITIVE_INFINITY ? undefined : Math.max(0, this.#deadline - Date.now());
  }

  get needsDrain(): boolean {
    return this.#writer.needsDrain;
  }

  get sendProgress(): number {
    return this.#writer.progress;
  }

  reset(): void {
    countRefusal('http', 'tooSlow');
    this.#exchange.cancel();
  }

  get isOpen(): boolean {
    return !this.#hasEnded && !this.#exchange.isClosed;
  }

  postpone(): (first: () => void) => void {
    this.#postponed ??= new PostponedRequests(this, () => this.isOpen, setImmediate);
    return this.#postponed.postpone();
  }

  hold(bytes: number): void {
    this.#handlerBytes += bytes;
    this.#updateMemory();
  }

  /** Does nothing, because the HTTP status is not known until the first response. */
  sendHeaders(): void {}

  write(...chunks: readonly Uint8Array[]): void {
    if (!this.isOpen) return;
    const failure = this.beforeWrite?.();
    if (failure) return this.end(failure);
    const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
    this.countSent(length);
    this.#writer.write(chunks, length);
    this.#updateMemory();
  }

  end(failure: Failure | undefined = this.#lateFailure): void {
    if (!this.isOpen) return;
    this.#hasEnded = true;
    this.#failure = failure ?? null;
    this.#startStallTimer(() => this.reset());
    this.#writer.end(failure);
    this.#updateMemory();
  }

  // ------------------------------------------------------------------------------------------------------ requests

  /** Like etcd, a method with one request ignores whatever follows the first JSON value. */
  get #wantsRequest(): boolean {
    return this.isOpen && this.#lateFailure === undefined && (this.#route.streams === 'bidi' || !this.#hasRequest);
  }

  #onData(bytes: Buffer): void {
    if (!this.#wantsRequest) return;
    this.#stallTimer?.refresh();
    this.#refuseInvalid(() => {
      for (const json of this.#splitter.split(bytes)) {
        this.#deliver(json);
        if (!this.#wantsRequest) return;
      }
    });
    this.#updateMemory();
  }

  #onBodyEnd(): void {
    if (!this.isOpen || this.#lateFailure !== undefined) return;
    clearTimeout(this.#stallTimer);
    const rest = this.#splitter.takeRest();
    // An empty body is an empty request, or a stream of no requests.
    if (this.#wantsRequest && (rest.length > 0 || this.#route.streams !== 'bidi'))
      this.#refuseInvalid(() => this.#deliver(rest));
    if (this.isOpen && this.#lateFailure === undefined) this.onEnd();
  }

  #deliver(json: Buffer): void {
    this.#exchange.account.connection.chargeWork(1 + Math.floor(json.length / JSON_BYTES_PER_FRAME));
    const message = fromJson(json, this.#route.request);
    this.countReceived(message.length);
    if (message.length > this.#messageBytesMax)
      return this.#refuse(tooLarge(message.length, this.#messageBytesMax), 'tooLarge');
    this.#hasRequest = true;
    this.#lastMessageBytes = message.length;
    this.#updateMemory();
    if (this.isOpen) this.onMessage(message);
  }

  #refuseInvalid(read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (!this.#hasRequest || error.code === 'tooLarge') return this.#refuse(error.toFailure(), error.code);
      // As in etcd, treat a malformed request as a half-close: earlier requests are still answered, and their watches
      // keep running.
      countRefusal('http', error.code);
      this.#lateFailure = error.toFailure();
      this.onEnd();
    }
  }

  #refuse(failure: Failure, reason: RefusalReason): void {
    countRefusal('http', reason);
    this.receivedBytes ||= Number(this.#exchange.headers.get('content-length')) || this.#splitter.heldBytes;
    this.end(failure);
  }

  // ------------------------------------------------------------------------------------- responses, time and memory

  #onWritable(): void {
    this.#writer.flush();
    this.#onWritten();
  }

  #onWritten(): void {
    this.#updateMemory();
    if (this.#exchange.isClosed) return;
    if (this.#hasEnded) this.#stallTimer?.refresh();
    else if (!this.needsDrain) this.onDrain();
  }

  #onClosed(): void {
    clearTimeout(this.#deadlineTimer);
    clearTimeout(this.#stallTimer);
    this.meter?.end(this, this.#failure);
    this.#updateMemory();
    this.onClose();
  }

  #startStallTimer(onStall: () => void): void {
    clearTimeout(this.#stallTimer);
    this.#stallTimer = setTimeout(onStall, STALL_TIMEOUT_MS).unref();
  }

  /** Ends a call whose deadline has passed. This costs the same flood-protection credit as in gRPC. */
  #expire(): void {
    this.end(DEADLINE_EXCEEDED);
    this.#exchange.account.connection.chargeOverhead(1);
  }

  #updateMemory(): void {
    const { isClosed, headers, account } = this.#exchange;
    const before = this.#heldBytes;
    const requests = this.#splitter.heldBytes + this.#lastMessageBytes + this.#handlerBytes;
    this.#heldBytes = isClosed ? 0 : CALL_BYTES + headers.bytes + requests + this.#writer.heldBytes;
    account.hold(this.#heldBytes - before);
  }
}

/** Maps HTTP headers to gRPC metadata: `Grpc-Metadata-Hasleader` becomes `hasleader`. */
function metadata(headers: ReadonlyMap<string, string>): Map<string, string> {
  const mapped = new Map<string, string>();
  for (const [name, value] of headers) {
    if (name === 'authorization') mapped.set(name, value);
    else if (name.startsWith(METADATA_PREFIX)) mapped.set(name.slice(METADATA_PREFIX.length), value);
  }
  return mapped;
}
