import type { Duplex } from 'node:stream';
import { renewedOften } from '../../../../../kernel/data/renewed.ts';
import { countRefusal } from '../../../../../runtimes/host/net/refusals.ts';
import { writeParts } from '../../../../../runtimes/host/net/write.ts';
import { BandwidthPing, GO_BANDWIDTH_PING } from './bandwidth-ping.ts';
import { FrameQueue } from './frame-queue.ts';
import {
  ACK,
  CONTINUATION,
  DATA,
  EMPTY,
  END_HEADERS,
  END_STREAM,
  FLOW_CONTROL_ERROR,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  FRAME_SIZE_ERROR,
  GOAWAY,
  goAwayPayload,
  HEADER_TABLE_SIZE,
  HEADERS,
  INITIAL_WINDOW_SIZE,
  INTERNAL_ERROR,
  limitExceeded,
  MAX_CONCURRENT_STREAMS,
  MAX_FRAME_SIZE,
  NO_ERROR,
  numberPayload,
  PADDED,
  PING,
  PREFACE,
  PRIORITY,
  PRIORITY_BYTES,
  PRIORITY_FRAME,
  PROTOCOL_ERROR,
  ProtocolError,
  PUSH_PROMISE,
  REFUSED_STREAM,
  RST_STREAM,
  readUInt31,
  SETTINGS,
  STREAM_CLOSED,
  unexpected,
  unpadded,
  WINDOW_MAX,
  WINDOW_UPDATE,
  wrongSize,
} from './frames.ts';
import { HeaderReader, type Headers, NO_TABLE } from './headers.ts';
import { readSettings } from './settings.ts';
import { SLICE_BYTES, Stream, type StreamConnection } from './stream.ts';
import { STREAM_ID_MAX, StreamIds } from './stream-ids.ts';

const HEADERS_BYTES_MAX = 64 * 1024;
const HEADERS_PARTS_MAX = 64;
const DEFAULT_WINDOW = 65_535;
/**
 * Flow-control window for incoming data. A stream's window fits the largest message, and the connection's fits many.
 */
const STREAM_WINDOW = 4 * 1024 * 1024;
const CONNECTION_WINDOW = 32 * 1024 * 1024;
/** No more DATA frames are written while the socket has this many unsent bytes. */
const UNSENT_BYTES_MAX = 1024 * 1024;
/** A client that keeps sending requests without reading responses is disconnected at this many unsent bytes. */
const UNREAD_BYTES_MAX = 4 * UNSENT_BYTES_MAX;
/** Maximum number of concurrent requests on one connection. */
const STREAMS_MAX = 10_000;
/**
 * Capacity of the token bucket that defends against floods.
 *
 * Most HTTP/2 attacks send legal frames that produce no response: resets, pings, settings, priorities, empty frames or
 * tiny window updates. Each such frame costs one credit, and a connection that runs out of credit is closed. The
 * capacity is enough for every open request to time out and then be cancelled.
 */
const CREDIT_MAX = 2 * STREAMS_MAX + 1_000;
const CREDIT_PER_SECOND = 2_000;
/**
 * Flood-protection credit (see `CREDIT_MAX`) that a connection earns per DATA frame sent to it. It pays for the frames
 * that normal clients send in return: a ping and two window updates from gRPC for Go, or a reset from some others.
 */
const CREDIT_PER_DATA = 4;
/**
 * Each frame that the client's flow-control window limits to fewer bytes than this costs flood-protection credit (the
 * "data dribble" attack, CVE-2019-9511).
 */
const DRIBBLE_BYTES = 128;
/**
 * After this many frames a connection yields to the event loop, so that heartbeats and other clients are not delayed.
 * Otherwise Node would process up to 2 MiB from one socket at once.
 */
export const FRAMES_PER_TURN = 512;
/** Timeout for receiving the connection preface, one frame, or one header block. */
const ARRIVAL_SECONDS_MAX = 30;
/** A complete response is dropped if the client reads nothing of it for this long. */
const STALL_SECONDS_MAX = 60;
/** The ping that follows the first GOAWAY of a graceful shutdown, and how long its acknowledgement may take. */
const LAST_PING = Buffer.from('shutdown');
const LAST_PING_MS_MAX = 500;

interface PartialHeaders {
  readonly id: number;
  readonly isLast: boolean;
  readonly dependsOnItself: boolean;
  readonly parts: Buffer[];
  bytes: number;
}

/**
 * The server side of an HTTP/2 connection (RFC 9113). Each stream carries one request and its response.
 *
 * A violation that concerns one stream, such as a malformed request, resets only that stream, because behind a proxy the
 * others may belong to other clients. Any other violation throws a `ProtocolError`, which closes the connection.
 */
export class Connection implements StreamConnection {
  readonly #socket: Duplex;
  readonly #onStream: (stream: Stream, headers: Headers) => void;
  readonly #headers = new HeaderReader();
  #streams = new Map<number, Stream>();
  readonly #ids = new StreamIds();
  /** Streams with data to send, served round-robin, one frame each. */
  readonly #sending = new Set<Stream>();
  #window = DEFAULT_WINDOW;
  #streamWindow = DEFAULT_WINDOW;
  #frameBytesMax = FRAME_BYTES_MAX;
  #unacknowledgedBytes = 0; // received since the last connection-level WINDOW_UPDATE
  #unparsed: Buffer = EMPTY;
  #headerPrefix: Buffer = EMPTY;
  #hasPreface = false;
  #hasSettings = false;
  #partialHeaders: PartialHeaders | null = null;
  #data: { readonly stream: Stream | undefined; readonly isLast: boolean; left: number } | null = null;
  /** Bytes of padding that follow the data of the current DATA frame. They have already arrived. */
  #paddingBytes = 0;
  #credit = CREDIT_MAX;
  #turnFrames = 0;
  #arrivalSeconds = 0;
  /** Ends the wait for the acknowledgement of `LAST_PING`. */
  #onLastRequest = (): void => {};
  #isEnding = false;
  #isClosed = false;
  #isFlushScheduled = false;
  readonly #bandwidthPing = new BandwidthPing(() => this.#write(PING, ACK, 0, GO_BANDWIDTH_PING));
  readonly #out = new FrameQueue();

  /** @param onStream  called for each new request; it must set the stream's listener */
  constructor(socket: Duplex, onStream: (stream: Stream, headers: Headers) => void) {
    this.#socket = socket;
    this.#onStream = onStream;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('drain', () => this.#sendPending());
    socket.on('error', () => undefined); // a 'close' event follows
    const seconds = setInterval(() => this.#onSecond(), 1_000).unref();
    socket.on('close', () => {
      clearInterval(seconds);
      this.#close();
    });
    socket.resume(); // protocol detection leaves the socket paused
    const settings = Buffer.alloc(12);
    settings.writeUInt16BE(INITIAL_WINDOW_SIZE, 0);
    settings.writeUInt32BE(STREAM_WINDOW, 2);
    settings.writeUInt16BE(MAX_CONCURRENT_STREAMS, 6);
    settings.writeUInt32BE(STREAMS_MAX, 8);
    this.#write(SETTINGS, 0, 0, settings);
    this.#write(WINDOW_UPDATE, 0, 0, numberPayload(CONNECTION_WINDOW - DEFAULT_WINDOW));
  }

  /**
   * Graceful shutdown, in the two steps of RFC 9113, 6.8. The first GOAWAY refuses no stream, and a ping shows when the
   * requests that crossed it have arrived. Refusing those would leave clients unsure whether their writes were executed.
   */
  async end(): Promise<void> {
    if (this.#isEnding || this.#isClosed) return;
    this.#write(GOAWAY, 0, 0, goAwayPayload(STREAM_ID_MAX, NO_ERROR));
    this.#write(PING, 0, 0, LAST_PING);
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, LAST_PING_MS_MAX);
    this.#onLastRequest = resolve;
    await promise;
    clearTimeout(timer);
    this.#refuseStreams();
  }

  /** Sends the final GOAWAY, refuses new streams, and closes after the last response. */
  #refuseStreams(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#write(GOAWAY, 0, 0, goAwayPayload(this.#ids.last, NO_ERROR));
    this.#endIfIdle();
  }

  /** Closes the connection immediately, with a GOAWAY frame that gives the reason. */
  abort(error: ProtocolError): void {
    if (this.#isClosed) return;
    countRefusal('grpc', error.countedAs);
    this.#write(GOAWAY, 0, 0, goAwayPayload(this.#ids.last, error.reason, error.message));
    this.#flush();
    if (this.#socket.writableLength > UNSENT_BYTES_MAX) this.#socket.destroy();
    else this.#socket.end(() => this.#socket.destroy());
    this.#close();
  }

  /** Counts work, measured in frames, towards `FRAMES_PER_TURN`. */
  chargeWork(frames: number): void {
    this.#turnFrames += frames;
  }

  /** Charges credit for work that produces no response, and closes the connection if the credit runs out. */
  chargeOverhead(frames: number): void {
    this.#credit -= frames;
    this.chargeWork(frames);
    if (this.#credit < 0)
      this.abort(limitExceeded('too many frames that produce no response, such as pings or resets', 'tooManyRequests'));
  }

  #addCredit(frames: number): void {
    this.#credit = Math.min(CREDIT_MAX, this.#credit + frames);
  }

  /** Timeouts count timer ticks instead of reading a clock, so a pause of this process does not time clients out. */
  #onSecond(): void {
    if (this.#isClosed) return void this.#socket.destroy();
    this.#addCredit(CREDIT_PER_SECOND);
    if (!this.#hasSettings || this.#unparsed.length > 0 || this.#data !== null || this.#partialHeaders !== null)
      this.#arrivalSeconds += 1;
    if (this.#arrivalSeconds > ARRIVAL_SECONDS_MAX)
      return this.abort(limitExceeded(`a frame took more than ${ARRIVAL_SECONDS_MAX} s to arrive`, 'tooSlow'));
    for (const stream of this.#streams.values()) {
      if (stream.trailers !== null) stream.stalledSeconds += 1;
      if (stream.stalledSeconds <= STALL_SECONDS_MAX) continue;
      countRefusal('grpc', 'tooSlow');
      this.cancel(stream);
    }
  }

  #close(): void {
    this.#isClosed = true;
    this.#onLastRequest();
    for (const stream of this.#streams.values()) this.#closeStream(stream);
  }

  #endIfIdle(): void {
    if (!this.#isEnding || this.#streams.size > 0) return;
    this.#flush();
    this.#socket.end();
  }

  // -------------------------------------------------------------------------------------------------- receiving

  #receive(chunk: Buffer): void {
    if (this.#isClosed) return;
    try {
      const bytes = concat(this.#unparsed, chunk);
      const end = this.#readFrames(bytes);
      this.#unparsed = end === bytes.length ? EMPTY : bytes.subarray(end);
      if (this.#socket.writableLength > UNREAD_BYTES_MAX)
        throw limitExceeded(`the client left more than ${UNREAD_BYTES_MAX} bytes of responses unread`, 'tooSlow');
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.abort(error);
    }
    if (this.#turnFrames >= FRAMES_PER_TURN && !this.#socket.isPaused()) this.#awaitTurn();
  }

  #awaitTurn(): void {
    this.#socket.pause();
    setImmediate(() => {
      this.#turnFrames = 0;
      this.#socket.resume();
      this.#receive(EMPTY);
    });
  }

  /**
   * Processes frames and returns the offset of the first unprocessed byte. DATA payloads are passed on as they arrive.
   */
  #readFrames(bytes: Buffer): number {
    let at = this.#hasPreface ? 0 : this.#readPreface(bytes);
    while (this.#hasPreface && !this.#isClosed && at < bytes.length && this.#turnFrames < FRAMES_PER_TURN) {
      if (this.#data !== null) {
        const data = this.#data;
        const sliceBytes = Math.max(SLICE_BYTES, data.stream?.listener?.missingBytes ?? 0);
        at += this.#readData(data, bytes.subarray(at, at + Math.min(data.left, sliceBytes)));
        if (data.left > 0) continue;
        at += this.#paddingBytes;
        this.#paddingBytes = 0;
        continue;
      }
      const contentAt = at + FRAME_HEAD_BYTES;
      if (contentAt > bytes.length) break;
      const length = bytes.readUIntBE(at, 3);
      if (length > FRAME_BYTES_MAX)
        throw new ProtocolError(
          `frame size must be at most ${FRAME_BYTES_MAX} bytes (got ${length})`,
          FRAME_SIZE_ERROR,
        );
      const [type = 0, flags = 0] = [bytes[at + 3], bytes[at + 4]];
      const id = readUInt31(bytes, at + 5);
      if (!this.#hasSettings && (type !== SETTINGS || (flags & ACK) !== 0))
        throw unexpected(`frame of type ${type}: the first frame must be SETTINGS`);
      if (type === DATA && (flags & PADDED) === 0) {
        this.#beginData(id, length, (flags & END_STREAM) !== 0);
        at = contentAt;
        continue;
      }
      if (contentAt + length > bytes.length) break;
      this.#onFrame(type, flags, id, bytes.subarray(contentAt, contentAt + length));
      // The data of a padded frame is still to be read. It follows one byte that gives the padding's length.
      at = contentAt + (this.#data === null ? length : 1);
      this.#turnFrames += 1 + (length >> 8);
      if (this.#partialHeaders === null) this.#arrivalSeconds = 0;
    }
    return at;
  }

  #readPreface(bytes: Buffer): number {
    const length = Math.min(PREFACE.length, bytes.length);
    if (PREFACE.compare(bytes, 0, length, 0, length) !== 0)
      throw new ProtocolError('invalid HTTP/2 connection preface', PROTOCOL_ERROR);
    if (length < PREFACE.length) return 0;
    this.#hasPreface = true;
    return length;
  }

  #beginData(id: number, length: number, isLast: boolean): void {
    if (this.#ids.isIdle(id) || this.#partialHeaders !== null) throw unexpected(`DATA frame on stream ${id}`);
    const stream = this.#admitData(id, length, isLast);
    // Empty DATA frames that do not end their stream, and tiny frames on a closed stream, cost flood-protection credit.
    // Larger frames on a closed stream are free: they may be the rest of a request that was rejected while still in
    // transit.
    if (stream === undefined ? length < DRIBBLE_BYTES : length === 0 && !isLast) this.chargeOverhead(1);
    this.#turnFrames += 1;
    this.#arrivalSeconds = 0;
    this.#data = { stream, isLast, left: length };
    if (length === 0) this.#readData(this.#data, EMPTY);
  }

  /** Returns the stream that receives a DATA frame, or undefined if the frame is to be discarded. */
  #admitData(id: number, length: number, isLast: boolean): Stream | undefined {
    const stream = this.#streams.get(id);
    if (stream === undefined || stream.isRequestComplete) {
      if (stream !== undefined || this.#ids.stateOf(id) !== 'reset') this.#failStream(id, STREAM_CLOSED);
      return undefined;
    }
    if (stream.beginFrame(length, isLast)) return stream;
    this.#failStream(id, PROTOCOL_ERROR);
    return undefined;
  }

  #readData(
    data: { readonly stream: Stream | undefined; readonly isLast: boolean; left: number },
    bytes: Buffer,
  ): number {
    data.left -= bytes.length;
    if (data.left === 0) this.#data = null;
    this.#acknowledge(data.stream, bytes.length);
    if (bytes.length > 0) data.stream?.receive(bytes);
    if (data.left === 0 && data.isLast) data.stream?.receiveEnd();
    return bytes.length;
  }

  /**
   * Replenishes the client's flow-control windows. Received bytes are consumed immediately, so this never has to wait.
   */
  #acknowledge(stream: Stream | undefined, bytes: number): void {
    this.#unacknowledgedBytes += bytes;
    if (this.#unacknowledgedBytes > CONNECTION_WINDOW / 2) {
      this.#write(WINDOW_UPDATE, 0, 0, numberPayload(this.#unacknowledgedBytes));
      this.#unacknowledgedBytes = 0;
    }
    if (stream === undefined || stream.isClosed) return;
    stream.unacknowledgedBytes += bytes;
    if (stream.unacknowledgedBytes > STREAM_WINDOW / 2) {
      this.#write(WINDOW_UPDATE, 0, stream.id, numberPayload(stream.unacknowledgedBytes));
      stream.unacknowledgedBytes = 0;
    }
  }

  #onFrame(type: number, flags: number, id: number, content: Buffer): void {
    if (this.#partialHeaders !== null && type !== CONTINUATION)
      throw unexpected(`frame of type ${type} inside a header block`);
    if (type !== DATA && type !== HEADERS) this.chargeOverhead(1);
    if (id !== 0 && (type === SETTINGS || type === PING || type === GOAWAY))
      throw unexpected(`stream id ${id} in a connection-level frame`);
    switch (type) {
      case DATA: {
        const data = unpadded(content, flags);
        this.#acknowledge(this.#streams.get(id), content.length - data.length);
        this.#beginData(id, data.length, (flags & END_STREAM) !== 0);
        if (this.#data !== null) this.#paddingBytes = content.length - data.length - 1;
        return;
      }
      case HEADERS: {
        const all = unpadded(content, flags);
        const hasPriority = (flags & PRIORITY) !== 0;
        if (hasPriority && all.length < PRIORITY_BYTES) throw wrongSize('HEADERS', `at least ${PRIORITY_BYTES}`, all);
        const block = hasPriority ? all.subarray(PRIORITY_BYTES) : all;
        const dependsOnItself = hasPriority && readUInt31(all, 0) === id;
        const isLast = (flags & END_STREAM) !== 0;
        this.#partialHeaders = { id, isLast, dependsOnItself, parts: [block], bytes: block.length };
        return this.#readHeaders(this.#partialHeaders, flags);
      }
      case CONTINUATION: {
        const partial = this.#partialHeaders;
        if (partial === null || id !== partial.id) throw unexpected(`CONTINUATION frame on stream ${id}`);
        partial.parts.push(content);
        partial.bytes += content.length;
        if (partial.bytes > HEADERS_BYTES_MAX || partial.parts.length > HEADERS_PARTS_MAX) {
          throw limitExceeded(
            `headers are too long: the limit is ${HEADERS_BYTES_MAX} bytes in ${HEADERS_PARTS_MAX} frames`,
            'tooLarge',
          );
        }
        return this.#readHeaders(partial, flags);
      }
      case PRIORITY_FRAME:
        return this.#onPriority(id, content);
      case RST_STREAM: {
        if (this.#ids.isIdle(id)) throw unexpected(`RST_STREAM frame on stream ${id}, which was never opened`);
        if (content.length !== 4) throw wrongSize('RST_STREAM', 4, content);
        this.#ids.onResetReceived(id);
        const stream = this.#streams.get(id);
        if (stream !== undefined) this.#closeStream(stream);
        return;
      }
      case SETTINGS:
        if ((flags & ACK) === 0) this.#onSettings(content);
        else if (content.length > 0) throw wrongSize('SETTINGS acknowledgement', 0, content);
        return;
      case PUSH_PROMISE:
        throw unexpected('PUSH_PROMISE frame from a client');
      case PING:
        if (content.length !== 8) throw wrongSize('PING', 8, content);
        if ((flags & ACK) === 0) this.#acknowledgePing(content);
        else if (content.equals(LAST_PING)) this.#onLastRequest();
        return;
      case GOAWAY:
        if (content.length < 8) throw wrongSize('GOAWAY', 'at least 8', content);
        return; // we open no streams, and the client closes the connection when it is done
      case WINDOW_UPDATE:
        return this.#onWindowUpdate(id, content);
      default:
        return; // unknown frame types are ignored
    }
  }

  #readHeaders(block: PartialHeaders, flags: number): void {
    if ((flags & END_HEADERS) === 0) return;
    const { id, isLast, dependsOnItself, parts } = block;
    this.#partialHeaders = null;
    // Decode even a block that is then discarded, because it may change the decoder's table.
    const headers = this.#headers.read(parts.length === 1 && parts[0] !== undefined ? parts[0] : Buffer.concat(parts));
    if (id % 2 === 0) throw unexpected(`even stream id ${id}: client streams must have odd ids`);
    if (id <= this.#ids.last) return this.#onTrailers(id, isLast && !dependsOnItself && headers.areValidTrailers);
    this.#ids.onOpened(id);
    this.#openStream(block, headers);
    // Without a GOAWAY, grpc-js would keep this connection, and fail all further calls.
    if (this.#ids.isExhausted) this.#refuseStreams();
  }

  #openStream({ id, isLast, dependsOnItself }: PartialHeaders, headers: Headers): void {
    if (this.#isEnding || this.#isClosed || this.#streams.size === STREAMS_MAX) {
      if (!this.#isEnding) countRefusal('grpc', 'tooManyRequests');
      this.#reset(id, REFUSED_STREAM);
      return this.chargeOverhead(1);
    }
    const stream = new Stream(this, id, this.#streamWindow);
    stream.expectedBytes = headers.contentLength;
    if (dependsOnItself || !headers.isValidRequest || !stream.beginFrame(0, isLast))
      return this.#failStream(id, PROTOCOL_ERROR);
    this.#streams = renewedOften(this.#streams, id >>> 1).set(id, stream);
    this.#onStream(stream, headers);
    if (isLast) stream.receiveEnd();
  }

  /** Handles a header block on an existing stream id, which is valid only as the request's trailers. */
  #onTrailers(id: number, areValid: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      const state = this.#ids.stateOf(id);
      if (state === 'reset') return this.chargeOverhead(1);
      if (state === 'skipped') throw unexpected(`stream id ${id}: a new stream's id must be above ${this.#ids.last}`);
      throw new ProtocolError(`unexpected HEADERS frame on stream ${id}, which is closed`, STREAM_CLOSED);
    }
    if (stream.isRequestComplete) this.#failStream(id, STREAM_CLOSED);
    else if (areValid && stream.beginFrame(0, true)) stream.receiveEnd();
    else this.#failStream(id, PROTOCOL_ERROR);
  }

  /** Priorities are validated and otherwise ignored, which RFC 9113 allows. */
  #onPriority(id: number, content: Buffer): void {
    if (id === 0) throw unexpected('PRIORITY frame on stream 0');
    const hasRightSize = content.length === PRIORITY_BYTES;
    if (hasRightSize && readUInt31(content, 0) !== id) return;
    const error = hasRightSize
      ? unexpected(`dependency of stream ${id} on itself`)
      : wrongSize('PRIORITY', PRIORITY_BYTES, content);
    if (this.#ids.isIdle(id)) throw error; // an idle stream must not be reset
    this.#failStream(id, error.reason);
  }

  #onSettings(content: Buffer): void {
    this.#hasSettings = true;
    for (const [setting, value] of readSettings(content)) {
      if (setting === INITIAL_WINDOW_SIZE) this.#resizeWindows(value);
      else if (setting === HEADER_TABLE_SIZE) this.#headerPrefix = NO_TABLE;
      else if (setting === MAX_FRAME_SIZE) this.#frameBytesMax = Math.min(value, 4 * FRAME_BYTES_MAX);
    }
    this.#write(SETTINGS, ACK, 0, EMPTY);
    this.#sendPending();
  }

  #resizeWindows(bytes: number): void {
    this.chargeOverhead(this.#streams.size >> 5); // charged by stream count, because SETTINGS can resize every stream's window
    for (const stream of this.#streams.values()) {
      stream.window += bytes - this.#streamWindow;
      if (stream.window > WINDOW_MAX) throw windowTooLarge(stream.window);
      if (stream.hasData) this.#sending.add(stream);
    }
    this.#streamWindow = bytes;
  }

  #onWindowUpdate(id: number, content: Buffer): void {
    if (content.length !== 4) throw wrongSize('WINDOW_UPDATE', 4, content);
    const increment = readUInt31(content, 0);
    if (id === 0) {
      if (increment === 0) throw unexpected('WINDOW_UPDATE increment of 0');
      this.#window += increment;
      if (this.#window > WINDOW_MAX) throw windowTooLarge(this.#window);
      return this.#sendPending();
    }
    if (this.#ids.isIdle(id)) throw unexpected(`WINDOW_UPDATE frame on stream ${id}, which was never opened`);
    const stream = this.#streams.get(id);
    if (stream === undefined) return; // sent before the client learned that the stream is closed
    stream.window += increment;
    if (increment === 0) return this.#failStream(id, PROTOCOL_ERROR);
    if (stream.window > WINDOW_MAX) return this.#failStream(id, FLOW_CONTROL_ERROR);
    if (stream.hasData) this.#sending.add(stream);
    this.#sendPending();
  }

  // ---------------------------------------------------------------------------------------------------- sending

  writeHeaders(id: number, block: Buffer, isLast: boolean): void {
    this.#write(HEADERS, END_HEADERS | (isLast ? END_STREAM : 0), id, concat(this.#headerPrefix, block));
    this.#headerPrefix = EMPTY;
  }

  send(stream: Stream): void {
    if (!stream.hasData) return this.#finish(stream);
    if (this.#sending.size === 0 && this.#canSend) this.#sendFrame(stream);
    else this.#sending.add(stream);
    this.#sendPending();
  }

  /**
   * Resets a stream. Avoids the code CANCEL, after which etcd's Go client would retry a write, and would not resume its
   * watches.
   */
  cancel(stream: Stream): void {
    this.#reset(stream.id, INTERNAL_ERROR);
  }

  get #canSend(): boolean {
    return this.#window > 0 && this.#socket.writableLength + this.#out.bytes <= UNSENT_BYTES_MAX;
  }

  /** Sends one frame per stream in rotation, so that short responses do not wait behind long ones. */
  #sendPending(): void {
    for (const stream of this.#sending) {
      if (!this.#canSend) return;
      this.#sending.delete(stream);
      this.#sendFrame(stream);
    }
  }

  #sendFrame(stream: Stream): void {
    const bytesMax = Math.min(this.#window, stream.window, this.#frameBytesMax);
    if (bytesMax <= 0) return; // a WINDOW_UPDATE resumes this stream
    const data = stream.take(bytesMax);
    this.#window -= data.length;
    this.#bandwidthPing.beforeData(data.length);
    this.#write(DATA, 0, stream.id, data);
    if (bytesMax >= DRIBBLE_BYTES) {
      this.#addCredit(CREDIT_PER_DATA);
      stream.stalledSeconds = 0;
    } else this.chargeOverhead(1);
    if (stream.hasData) this.#sending.add(stream);
    else this.#finish(stream);
  }

  /**
   * Sends the trailers, if any are set, once a stream's data is out. If the client is still sending, a reset tells it
   * to stop.
   */
  #finish(stream: Stream): void {
    if (stream.trailers === null) return;
    if (stream.trailers.length === 0) this.#write(DATA, END_STREAM, stream.id, EMPTY);
    else this.writeHeaders(stream.id, stream.trailers, true);
    if (stream.isRequestComplete) this.#closeStream(stream);
    else this.#reset(stream.id, NO_ERROR);
  }

  /** Sends RST_STREAM, and closes the stream if it is open. */
  #reset(id: number, code: number): void {
    this.#write(RST_STREAM, 0, id, numberPayload(code));
    this.#ids.onResetSent(id);
    const stream = this.#streams.get(id);
    if (stream !== undefined) this.#closeStream(stream);
  }

  /**
   * Handles a stream error. It costs the same credit as a reset by the client, which could otherwise start and abandon
   * requests for free ("MadeYouReset", CVE-2025-8671).
   */
  #failStream(id: number, code: number): void {
    countRefusal('grpc', 'malformed');
    this.#reset(id, code);
    this.chargeOverhead(1);
  }

  #closeStream(stream: Stream): void {
    if (!this.#streams.delete(stream.id)) return;
    this.#sending.delete(stream);
    stream.close();
    this.#endIfIdle();
  }

  #write(type: number, flags: number, id: number, payload: Uint8Array): void {
    if (!this.#isFlushScheduled) process.nextTick(() => this.#flush());
    this.#isFlushScheduled = true;
    this.#out.push(type, flags, id, payload);
  }

  #acknowledgePing(content: Buffer): void {
    if (content.equals(GO_BANDWIDTH_PING)) this.#bandwidthPing.onPing();
    else this.#write(PING, ACK, 0, content);
  }

  /** Writes all frames queued in this tick to the socket at once. */
  #flush(): void {
    this.#isFlushScheduled = false;
    if (this.#out.bytes === 0) return;
    const parts = this.#out.take();
    if (this.#socket.writable) writeParts(this.#socket, parts);
  }
}

function windowTooLarge(bytes: number): ProtocolError {
  return new ProtocolError(`a flow-control window must be at most ${WINDOW_MAX} (got ${bytes})`, FLOW_CONTROL_ERROR);
}

function concat(first: Buffer, second: Buffer): Buffer {
  if (first.length === 0) return second;
  return second.length === 0 ? first : Buffer.concat([first, second]);
}
