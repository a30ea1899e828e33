import { unpooled } from '../../../../../kernel/data/unpooled.ts';
import { Fifo } from '../../../../../kernel/fifo.ts';
import { EMPTY } from './frames.ts';

const HIGH_WATER_BYTES = 64 * 1024;
/** Estimated memory overhead of each queued chunk. */
const CHUNK_OVERHEAD_BYTES = 128;

/**
 * A request's body is delivered in slices of this size, so that the connection can yield amid thousands of tiny messages.
 */
export const SLICE_BYTES = 1_024;

/** Receives the events of one stream. */
export interface StreamListener {
  /** Bytes that the current message still lacks, if that is known. They may be delivered in one slice. */
  readonly missingBytes?: number;
  /** `bytes` is a view of a larger socket buffer. It is never overwritten, but keeping it retains that whole buffer. */
  onData(bytes: Buffer): void;
  /** The client has finished sending its request. */
  onEnd(): void;
  /** The send queue has dropped below its high-water mark. */
  onWritable(): void;
  /** The stream is closed: the response was sent, the client reset it, or the connection was lost. */
  onClosed(): void;
}

/** The part of `Connection` that a stream uses. */
export interface StreamConnection {
  writeHeaders(id: number, block: Buffer, isLast: boolean): void;
  /** Sends as much of the stream's queued data as flow control allows. */
  send(stream: Stream): void;
  cancel(stream: Stream, code?: number): void;
}

/** An HTTP/2 stream: one request and its response. */
export class Stream {
  readonly id: number;
  readonly #connection: StreamConnection;
  listener: StreamListener | null = null;
  /** Bytes that flow control still allows this stream to send. */
  window: number;
  unacknowledgedBytes = 0;
  sentBytes = 0;
  stalledSeconds = 0;
  /** The encoded trailers, set when the response is complete. Null until then. */
  trailers: Buffer | null = null;
  /** Body bytes still expected according to the request's `content-length`, or null without that header. */
  expectedBytes: number | null = null;
  /** Whether the client has begun the last frame of its request. */
  isRequestComplete = false;
  readonly #queue = new Fifo<Uint8Array>();
  #queuedBytes = 0;
  #isClosed = false;

  constructor(connection: StreamConnection, id: number, window: number) {
    this.#connection = connection;
    this.id = id;
    this.window = window;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** True until the stream is closed or its response is complete. Request data that arrives later is dropped. */
  get isOpen(): boolean {
    return !this.#isClosed && this.trailers === null;
  }

  /** Estimated memory held by the send queue. */
  get heldBytes(): number {
    return this.#queuedBytes + CHUNK_OVERHEAD_BYTES * this.#queue.length;
  }

  /** True while the send queue is above its high-water mark. `onWritable` signals when it has drained. */
  get needsDrain(): boolean {
    return this.#queuedBytes > HIGH_WATER_BYTES;
  }

  sendHeaders(block: Buffer): void {
    if (!this.#isClosed) this.#connection.writeHeaders(this.id, block, false);
  }

  /** Queues response data. The bytes must not be modified afterwards. */
  write(bytes: Uint8Array): void {
    if (!this.isOpen || bytes.length === 0) return;
    this.#queue.push(this.hasData ? unpooled(bytes) : bytes);
    this.#queuedBytes += bytes.length;
    this.#connection.send(this);
  }

  /** Ends the stream after all queued data. If `trailers` is empty, no trailing HEADERS frame is sent. */
  end(trailers: Buffer): void {
    if (!this.isOpen) return;
    this.trailers = trailers;
    this.#connection.send(this);
  }

  /** Resets the stream, and drops its queued data. */
  cancel(): void {
    if (!this.#isClosed) this.#connection.cancel(this);
  }

  // ------------------------------------------------------------------------------------------- for the connection

  get hasData(): boolean {
    return this.#queue.length > 0;
  }

  /** Removes up to `bytesMax` bytes from the send queue, and deducts them from the flow-control window. */
  take(bytesMax: number): Uint8Array {
    const first = this.#queue.shift() ?? EMPTY;
    const data = first.length <= bytesMax ? first : first.subarray(0, bytesMax);
    if (data !== first) this.#queue.unshift(first.subarray(bytesMax));
    const didNeedDrain = this.needsDrain;
    this.#queuedBytes -= data.length;
    this.sentBytes += data.length;
    this.window -= data.length;
    if (didNeedDrain && !this.needsDrain) process.nextTick(() => this.listener?.onWritable());
    return data;
  }

  /**
   * Accounts for the next frame of the request, which carries `bytes` of its body. Returns false if that contradicts the
   * request's `content-length`.
   */
  beginFrame(bytes: number, isLast: boolean): boolean {
    this.isRequestComplete = isLast;
    if (this.expectedBytes === null) return true;
    this.expectedBytes -= bytes;
    return isLast ? this.expectedBytes === 0 : this.expectedBytes >= 0;
  }

  receive(bytes: Buffer): void {
    if (this.isOpen) this.listener?.onData(bytes);
  }

  receiveEnd(): void {
    if (this.isOpen) this.listener?.onEnd();
  }

  close(): void {
    this.#isClosed = true;
    if (this.hasData) this.#queue.clear();
    this.#queuedBytes = 0;
    this.listener?.onClosed();
  }
}
