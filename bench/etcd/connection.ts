/**
 * A minimal gRPC client for generating load. It shares its cores with the servers under test, and grpc-js would take
 * more CPU time per call than they do. Like Go's client, it indexes its headers and writes many calls at once.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Method } from '../../src/store/api/codec.ts';
import * as http2 from '../../src/store/server/transport/grpc/http2/frames.ts';
import { encodeHeaders, HeaderReader } from '../../src/store/server/transport/grpc/http2/headers.ts';

const MESSAGE_HEAD_BYTES = 5;
const DEFAULT_WINDOW_BYTES = 65_535;
/** Only the connection's send window is tracked, so a request must fit into its stream's first window. */
const REQUEST_BYTES_MAX = DEFAULT_WINDOW_BYTES - MESSAGE_HEAD_BYTES;
const SILENCE_MS_MAX = 60_000;
/** HPACK's marks for a field that is added to the dynamic table, and for the newest field in that table. */
const ADD_TO_TABLE = 0x40;
const NEWEST_IN_TABLE = 0x80 + 62;
/** Shared by all connections. Whatever outlives a read is copied. */
const READ_BUFFER = Buffer.allocUnsafe(256 * 1024);

interface Stream {
  readonly onMessage: (message: Buffer) => void;
  /** `error` is null for the gRPC status OK. */
  readonly onEnd: (error: Error | null) => void;
  /** Received bytes that do not yet make a whole message. */
  parts: Buffer[];
  /** Number of bytes that must be added to `parts` before they are worth joining. */
  missingBytes: number;
}

export class Connection {
  readonly #address: string;
  readonly #socket: Socket;
  readonly #streams = new Map<number, Stream>();
  readonly #headerReader = new HeaderReader();
  /** The fields in the server's dynamic table, newest first. */
  readonly #table: string[] = [];
  /** By path, the header blocks that only refer to the table. */
  readonly #indexedBlocks = new Map<string, Buffer>();
  /** Frames of requests, in order, with the part of the send window that each needs. */
  readonly #requests: { readonly frame: Buffer; readonly windowBytes: number }[] = [];
  #output: Buffer[] = [];
  #isFlushScheduled = false;
  #partialFrame = http2.EMPTY;
  #sendWindowBytes = DEFAULT_WINDOW_BYTES;
  #unacknowledgedBytes = 0;
  #nextId = 1;
  #failure: Error | null = null;

  private constructor(address: string) {
    const [host, port] = address.split(':');
    const callback = (length: number): boolean => {
      this.#read(READ_BUFFER.subarray(0, length));
      return true;
    };
    this.#address = address;
    this.#socket = connect({ host, port: Number(port), noDelay: true, onread: { buffer: READ_BUFFER, callback } });
    this.#socket.setTimeout(SILENCE_MS_MAX, () => this.#fail(`no response for ${SILENCE_MS_MAX} ms`));
    this.#socket.on('error', (error) => this.#fail(error.message)).on('close', () => this.#fail('connection closed'));
    const settings = Buffer.alloc(6);
    settings.writeUInt16BE(http2.INITIAL_WINDOW_SIZE);
    settings.writeUInt32BE(http2.WINDOW_MAX, 2);
    this.#send(http2.PREFACE);
    this.#send(http2.frame(http2.SETTINGS, 0, 0, settings));
    this.#send(http2.numberFrame(http2.WINDOW_UPDATE, 0, http2.WINDOW_MAX - DEFAULT_WINDOW_BYTES));
  }

  static async open(address: string): Promise<Connection> {
    const connection = new Connection(address);
    await once(connection.#socket, 'connect');
    return connection;
  }

  /** Makes a unary call. Rejects unless it ends with a response and the status OK. */
  call<Q, S>(method: Method<Q, S>, request: Q): Promise<S> {
    return new Promise((resolve, reject) => {
      let response: S | undefined;
      this.#start(method.path, method.request.encode(request), http2.END_STREAM, {
        parts: [],
        missingBytes: 0,
        onMessage: (message) => {
          response = method.response.decode(message);
        },
        onEnd: (error) => {
          if (error === null && response !== undefined) resolve(response);
          else reject(error ?? new Error(`${method.path} ended without a response`));
        },
      });
    });
  }

  /** Opens a stream with one request. It must not end until the returned function cancels it. */
  stream<Q, S>(
    method: Method<Q, S>,
    request: Q,
    onResponse: (response: S) => void,
    onError: (error: Error) => void,
  ): () => void {
    const id = this.#start(method.path, method.request.encode(request), 0, {
      parts: [],
      missingBytes: 0,
      onMessage: (message) => onResponse(method.response.decode(message)),
      onEnd: (error) => onError(error ?? new Error(`the server ended ${method.path}`)),
    });
    return () => {
      if (this.#streams.delete(id)) this.#send(http2.numberFrame(http2.RST_STREAM, id, http2.CANCEL));
    };
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #start(path: string, message: Uint8Array, lastFlags: number, stream: Stream): number {
    if (this.#failure !== null) throw this.#failure;
    if (message.length > REQUEST_BYTES_MAX)
      throw new Error(`a request must be at most ${REQUEST_BYTES_MAX} bytes (got ${message.length})`);
    const id = this.#nextId;
    this.#nextId += 2;
    this.#streams.set(id, stream);
    const headers = http2.frame(http2.HEADERS, http2.END_HEADERS, id, this.#headerBlock(path));
    this.#requests.push({ frame: headers, windowBytes: 0 });
    const body = Buffer.allocUnsafe(MESSAGE_HEAD_BYTES + message.length);
    body[0] = 0;
    body.writeUInt32BE(message.length, 1);
    body.set(message, MESSAGE_HEAD_BYTES);
    for (let at = 0; at < body.length; at += http2.FRAME_BYTES_MAX) {
      const part = body.subarray(at, at + http2.FRAME_BYTES_MAX);
      const flags = at + part.length === body.length ? lastFlags : 0;
      this.#requests.push({ frame: http2.frame(http2.DATA, flags, id, part), windowBytes: part.length });
    }
    this.#scheduleFlush();
    return id;
  }

  #headerBlock(path: string): Buffer {
    const indexed = this.#indexedBlocks.get(path);
    if (indexed !== undefined) return indexed;
    const fields = {
      ':method': 'POST',
      ':scheme': 'http',
      ':path': path,
      ':authority': this.#address,
      'content-type': 'application/grpc',
      te: 'trailers',
    };
    const tableSize = this.#table.length;
    const block = Buffer.concat(
      Object.entries(fields).map((field) => {
        const index = this.#table.indexOf(field.join());
        if (index >= 0) return Buffer.of(NEWEST_IN_TABLE + index);
        this.#table.unshift(field.join());
        return encodeHeaders([field]).fill(ADD_TO_TABLE, 0, 1);
      }),
    );
    if (this.#table.length === tableSize) this.#indexedBlocks.set(path, block);
    else this.#indexedBlocks.clear();
    return block;
  }

  #send(frame: Buffer): void {
    this.#output.push(frame);
    this.#scheduleFlush();
  }

  /** Flushes after the promises of this read have been settled, so that the requests they cause share a write. */
  #scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => process.nextTick(() => this.#flush()));
  }

  #flush(): void {
    this.#isFlushScheduled = false;
    let sent = 0;
    for (const { frame, windowBytes } of this.#requests) {
      if (windowBytes > this.#sendWindowBytes) break;
      this.#sendWindowBytes -= windowBytes;
      this.#output.push(frame);
      sent += 1;
    }
    this.#requests.splice(0, sent);
    if (this.#output.length > 0) this.#socket.write(Buffer.concat(this.#output));
    this.#output = [];
  }

  #read(chunk: Buffer): void {
    const bytes = this.#partialFrame.length === 0 ? chunk : Buffer.concat([this.#partialFrame, chunk]);
    let at = 0;
    while (at + http2.FRAME_HEAD_BYTES <= bytes.length) {
      const end = at + http2.FRAME_HEAD_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const content = bytes.subarray(at + http2.FRAME_HEAD_BYTES, end);
      this.#onFrame(bytes.readUInt8(at + 3), bytes.readUInt8(at + 4), http2.readUInt31(bytes, at + 5), content);
      at = end;
    }
    this.#partialFrame = at === bytes.length ? http2.EMPTY : Buffer.from(bytes.subarray(at));
  }

  #onFrame(type: number, flags: number, id: number, content: Buffer): void {
    if (type === http2.DATA) this.#onData(id, content);
    else if (type === http2.HEADERS) this.#onHeaders(id, flags, content);
    else if (type === http2.RST_STREAM) this.#end(id, new Error(`stream reset with code ${content.readUInt32BE()}`));
    else if (type === http2.GOAWAY) this.#fail(`GOAWAY with code ${content.readUInt32BE(4)} ${content.subarray(8)}`);
    else if (type === http2.WINDOW_UPDATE && id === 0) {
      this.#sendWindowBytes += http2.readUInt31(content, 0);
      if (this.#requests.length > 0) this.#scheduleFlush();
    } else if ((type === http2.SETTINGS || type === http2.PING) && (flags & http2.ACK) === 0)
      this.#send(http2.frame(type, http2.ACK, 0, type === http2.PING ? content : http2.EMPTY));
  }

  #onData(id: number, content: Buffer): void {
    this.#unacknowledgedBytes += content.length;
    if (this.#unacknowledgedBytes > http2.WINDOW_MAX / 2) {
      this.#send(http2.numberFrame(http2.WINDOW_UPDATE, 0, this.#unacknowledgedBytes));
      this.#unacknowledgedBytes = 0;
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    const copy = Buffer.from(content);
    stream.parts.push(copy);
    stream.missingBytes -= copy.length;
    if (stream.missingBytes > 0) return;
    let bytes = stream.parts.length === 1 ? copy : Buffer.concat(stream.parts);
    while (bytes.length >= MESSAGE_HEAD_BYTES) {
      const end = MESSAGE_HEAD_BYTES + bytes.readUInt32BE(1);
      stream.missingBytes = end - bytes.length;
      if (stream.missingBytes > 0) break;
      stream.onMessage(bytes.subarray(MESSAGE_HEAD_BYTES, end));
      bytes = bytes.subarray(end);
    }
    stream.parts = bytes.length === 0 ? [] : [bytes];
  }

  #onHeaders(id: number, flags: number, content: Buffer): void {
    const headers = this.#headerReader.read(Buffer.from(content));
    if ((flags & http2.END_STREAM) === 0) return;
    const status = headers.get('grpc-status');
    this.#end(id, status === '0' ? null : new Error(`gRPC status ${status}: ${headers.get('grpc-message')}`));
  }

  #end(id: number, error: Error | null): void {
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    stream?.onEnd(error);
  }

  #fail(reason: string): void {
    this.#failure ??= new Error(`${this.#address}: ${reason}`);
    this.#socket.destroy();
    for (const id of this.#streams.keys()) this.#end(id, this.#failure);
  }
}
