import { gunzipSync, inflateSync } from 'node:zlib';
import { countRefusal, type RefusalReason } from '../../../../runtimes/host/net/refusals.ts';
import { toTrailers } from '../../../api/calls/outcome-trailers.ts';
import { status } from '../../../api/status-codes.ts';
import { allocateMessage } from '../allocate-message.ts';
import { CANCELLED, type Call, CallRecord, Failure, type Origin, tooManyRequests } from '../call.ts';
import {
  CALL_BYTES,
  COUNTED_BYTES_MAX,
  DEADLINE_EXCEEDED,
  parseTimeoutMs,
  TIMEOUT_MS_MAX,
  tooLarge,
} from '../limits.ts';
import type { MemoryAccount } from '../memory-budget.ts';
import { PostponedRequests } from '../postpone.ts';
import type { Connection } from './http2/connection.ts';
import { encodeHeaders, type Headers } from './http2/headers.ts';
import type { Stream, StreamListener } from './http2/stream.ts';

/** Messages up to this size are exempt from the limit on partly received messages. */
const SHORT_BYTES_MAX = 64 * 1024;
/**
 * Limits zip bombs: each time this many bytes are decompressed, the connection pays one credit from its
 * flood-protection token bucket (`CREDIT_MAX` in `http2/connection.ts`).
 */
const INFLATED_BYTES_PER_FRAME = 32 * 1024;
const DECOMPRESSORS = new Map([
  ['gzip', gunzipSync],
  ['deflate', inflateSync],
]);
const MESSAGE_PREFIX_BYTES = 5;
/** Messages up to this size are copied behind their length prefix, so that they go out as one frame. */
const JOINED_BYTES_MAX = 4_096;
const DETAILS_LENGTH_MAX = 4_096;

const RESPONSE = [
  [':status', '200'],
  ['content-type', 'application/grpc+proto'],
] as const;
const RESPONSE_HEADERS = encodeHeaders(RESPONSE);
const OK_TRAILERS = encodeHeaders([['grpc-status', '0']]);

const TOO_MANY_LARGE_REQUESTS = tooManyRequests(
  'this connection is sending too many large requests at once; this request was not executed, so retry it',
);
/** How early a timer can fire: the event loop's clock counts whole milliseconds, and may lag by another. */
const TIMER_ERROR_MS = 2;
/** Assumed maximum rate of this machine's clock relative to the client's. */
const CLOCK_RATE_MAX = 1.01;

/** Implements `Call` on an HTTP/2 stream: gRPC's message framing, compression, deadline and trailers. */
export class GrpcCall extends CallRecord implements Call, StreamListener {
  readonly headers: Headers;
  beforeWrite: (() => Failure | null) | null = null;
  /** The client's deadline as a `Date.now()` timestamp, or infinity if it set none. */
  readonly #deadline: number;
  onMessage: (message: Uint8Array) => void = () => undefined;
  onEnd: () => void = () => undefined;
  onDrain: () => void = () => undefined;
  onClose: () => void = () => undefined;
  readonly #stream: Stream;
  readonly #messageBytesMax: number;
  readonly #timer: NodeJS.Timeout | null = null;
  readonly #account: MemoryAccount<Connection>;
  /** Memory currently charged to the connection's account for this call. */
  #heldBytes = 0;
  /**
   * Size of the partly received message, as reserved in the connection's account. 0 if no large message is arriving.
   */
  #reservedBytes = 0;
  /**
   * Size of the last request message. It still counts against the memory budget after delivery, because the handler may
   * keep a reference to it.
   */
  #lastMessageBytes = 0;
  #uncountedBytes = 0;
  #handlerBytes = 0;
  #postponed: PostponedRequests | null = null;
  #hasSentHeaders = false;
  /** Bytes received so far of the next message's prefix (a compression flag and a 4-byte length). */
  #prefixBytes = 0;
  #isCompressed = false;
  #length = 0;
  /** The partly received message, or null between messages. */
  #message: Uint8Array | null = null;
  #missingBytes = 0;
  /** The status for metrics. It stays CANCELLED if the stream closes before `end` is called. */
  #failure: Failure | null = CANCELLED;

  constructor(
    stream: Stream,
    headers: Headers,
    account: MemoryAccount<Connection>,
    origin: Origin,
    messageBytesMax: number,
  ) {
    super(origin);
    this.#messageBytesMax = messageBytesMax;
    this.#stream = stream;
    this.#account = account;
    stream.listener = this;
    this.headers = headers;
    const timeoutMs = parseTimeoutMs(headers.get('grpc-timeout')) + TIMER_ERROR_MS;
    this.#deadline = Date.now() + timeoutMs;
    // Never expire early. If etcd's Go client gets DEADLINE_EXCEEDED while it has time left, it repeats even a write.
    const expiryMs = Math.ceil(timeoutMs * CLOCK_RATE_MAX);
    if (expiryMs <= TIMEOUT_MS_MAX) this.#timer = setTimeout(() => this.#expire(), expiryMs);
    this.#updateMemory();
  }

  get isClosed(): boolean {
    return this.#stream.isClosed;
  }

  get timeoutMs(): number | undefined {
    return this.#deadline === Number.POSITIVE_INFINITY ? undefined : Math.max(0, this.#deadline - Date.now());
  }

  get needsDrain(): boolean {
    return this.#stream.needsDrain;
  }

  get sendProgress(): number {
    return this.#stream.sentBytes;
  }

  reset(): void {
    countRefusal('grpc', 'tooSlow');
    this.#stream.cancel();
  }

  postpone(): (first: () => void) => void {
    this.#postponed ??= new PostponedRequests(this, () => this.#stream.isOpen, setImmediate);
    return this.#postponed.postpone();
  }

  sendHeaders(): void {
    if (this.#hasSentHeaders) return;
    this.#hasSentHeaders = true;
    this.#stream.sendHeaders(RESPONSE_HEADERS);
  }

  write(...parts: readonly Uint8Array[]): void {
    const failure = this.beforeWrite?.();
    if (failure) return this.end(failure);
    this.sendHeaders();
    let length = 0;
    for (const part of parts) length += part.length;
    this.countSent(length);
    const isJoined = length <= JOINED_BYTES_MAX;
    const first = Buffer.allocUnsafe(MESSAGE_PREFIX_BYTES + (isJoined ? length : 0));
    first[0] = 0; // responses are never compressed
    let at = first.writeUInt32BE(length, 1);
    for (const part of isJoined ? parts : []) {
      first.set(part, at);
      at += part.length;
    }
    this.#stream.write(first);
    if (!isJoined) for (const part of parts) this.#stream.write(part);
    if (length > COUNTED_BYTES_MAX) this.#uncountedBytes = length;
    this.#updateMemory();
  }

  hold(bytes: number): void {
    this.#handlerBytes += bytes;
    this.#updateMemory();
  }

  get connection(): Connection {
    return this.#account.connection;
  }

  end(failure?: Failure): void {
    if (this.#stream.isOpen) this.#failure = failure ?? null;
    if (failure === undefined) {
      this.sendHeaders();
      this.#stream.end(OK_TRAILERS);
      return;
    }
    const { code, details, outcome } = failure;
    const trailers = [
      ['grpc-status', String(code)],
      ['grpc-message', encodeURI(details.slice(0, DETAILS_LENGTH_MAX).toWellFormed())],
      ...(outcome === null ? [] : toTrailers(outcome)),
    ] as const;
    this.#stream.end(encodeHeaders(this.#hasSentHeaders ? trailers : [...RESPONSE, ...trailers]));
    this.#hasSentHeaders = true;
  }

  // ----------------------------------------------------------------------------------------------- for the stream

  get missingBytes(): number {
    return this.#message === null ? 0 : this.#missingBytes;
  }

  onClosed(): void {
    this.meter?.end(this, this.#failure);
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#reserve(0);
    this.#updateMemory();
    this.onClose();
  }

  onWritable(): void {
    this.#updateMemory();
    this.onDrain();
  }

  onData(bytes: Buffer): void {
    for (let at = 0; this.#stream.isOpen;) {
      while (this.#prefixBytes < MESSAGE_PREFIX_BYTES) {
        if (at === bytes.length) return;
        const byte = bytes[at] ?? 0;
        if (this.#prefixBytes === 0) this.#isCompressed = byte === 1;
        else this.#length = this.#length * 256 + byte;
        this.#prefixBytes += 1;
        this.#missingBytes = this.#length;
        at += 1;
      }
      if (this.#length > this.#messageBytesMax)
        return this.#refuse(tooLarge(this.#length, this.#messageBytesMax), 'tooLarge');
      if (this.#length > SHORT_BYTES_MAX && !this.#reserve(this.#length))
        return this.#refuse(TOO_MANY_LARGE_REQUESTS, 'tooMuchMemory');
      const message = this.#message ?? this.#allocate(this.#length);
      const copied = bytes.copy(message, this.#length - this.#missingBytes, at);
      this.#missingBytes -= copied;
      at += copied;
      this.#message = this.#missingBytes > 0 ? message : null;
      if (this.#missingBytes > 0) return;
      this.#reserve(0);
      this.countReceived(this.#length);
      this.#prefixBytes = 0;
      this.#length = 0;
      const plain = this.#isCompressed ? this.#decompress(message) : message;
      if (plain instanceof Failure) return this.#refuse(plain, 'malformed');
      // One DATA frame can hold thousands of messages. Count each extra message as a frame, so that the connection
      // still yields to the event loop in time.
      if (at < bytes.length) this.#account.connection.chargeWork(1);
      if (this.#stream.isOpen) this.onMessage(plain);
    }
  }

  #refuse(failure: Failure, reason: RefusalReason): void {
    countRefusal('grpc', reason);
    this.receivedBytes += this.#length; // the log shows the size that the client announced
    this.end(failure);
  }

  /**
   * Reserves `bytes` for the message that this call is receiving, replacing its previous reservation. Returns false if
   * too many large messages are arriving.
   */
  #reserve(bytes: number): boolean {
    if (!this.#account.reserveArriving(bytes - this.#reservedBytes)) return false;
    this.#reservedBytes = bytes;
    return true;
  }

  #allocate(length: number): Uint8Array {
    this.#lastMessageBytes = length;
    this.#updateMemory();
    return allocateMessage(length);
  }

  #decompress(message: Uint8Array): Uint8Array | Failure {
    const encoding = this.headers.get('grpc-encoding') ?? 'identity';
    const decompress = DECOMPRESSORS.get(encoding);
    if (decompress === undefined) {
      return new Failure(
        status.UNIMPLEMENTED,
        `grpc-encoding of a compressed message must be gzip or deflate (got "${encoding}")`,
      );
    }
    let length = this.#messageBytesMax;
    try {
      const inflated = decompress(message, { maxOutputLength: this.#messageBytesMax });
      length = inflated.length;
      const plain = this.#allocate(length);
      plain.set(inflated);
      return plain;
    } catch (error) {
      const isLong = error instanceof RangeError;
      return isLong
        ? tooLarge(this.#messageBytesMax + 1, this.#messageBytesMax)
        : new Failure(status.INTERNAL, `cannot decompress the request: invalid ${encoding} data`);
    } finally {
      this.#account.connection.chargeOverhead(Math.floor(length / INFLATED_BYTES_PER_FRAME));
    }
  }

  /**
   * Ends a call whose deadline has passed. A client could use tiny deadlines to start and abandon requests rapidly, as
   * with RST_STREAM, so an expiry costs the same flood-protection credit as a reset ("MadeYouReset", CVE-2025-8671).
   */
  #expire(): void {
    this.end(DEADLINE_EXCEEDED);
    this.#account.connection.chargeOverhead(1);
  }

  #updateMemory(): void {
    const unsent = Math.max(0, this.#stream.heldBytes - this.#uncountedBytes);
    const before = this.#heldBytes;
    const kept = this.#lastMessageBytes + this.#handlerBytes;
    this.#heldBytes = this.isClosed ? 0 : CALL_BYTES + this.headers.bytes + kept + unsent;
    this.#account.hold(this.#heldBytes - before);
  }
}
