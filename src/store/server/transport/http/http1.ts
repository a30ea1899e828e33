/** HTTP/1 on Node's parser: persistent connections whose requests run one at a time. */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { assert } from '../../../../kernel/assert.ts';
import { countRefusal, type RefusalReason } from '../../../../runtimes/host/net/refusals.ts';
import { writeParts } from '../../../../runtimes/host/net/write.ts';
import type { HeaderList, Origin } from '../call.ts';
import { FRAMES_PER_TURN } from '../grpc/http2/connection.ts';
import type { ProtocolError } from '../grpc/http2/frames.ts';
import { Headers } from '../grpc/http2/headers.ts';
import { SLICE_BYTES, type StreamListener } from '../grpc/http2/stream.ts';
import type { MemoryAccount } from '../memory-budget.ts';
import { socketOrigin } from '../origin.ts';
import type { HttpConnection, HttpConnections } from './connections.ts';
import { COMMON_HEADERS, type Exchange } from './exchange.ts';

/** Time limit for the headers of a connection's first request, and for the rest of a request that is already answered. */
const ARRIVAL_TIMEOUT_MS = 15_000;
/** Maximum number of pipelined requests that wait for an earlier response. */
const PIPELINED_MAX = 32;

/**
 * Detects HTTP/1 from the start of the request method. HTTP/2 starts with `PRI`, of which only `P` may have arrived.
 */
export function isHttp1(first: Buffer): boolean {
  return /^(?:[A-OQ-Z]|P[AOU])/.test(first.toString('latin1', 0, 2));
}

export class Http1Server {
  readonly #all: HttpConnections;
  readonly #onExchange: (exchange: Exchange) => void;
  readonly #connections = new WeakMap<Socket, Http1Connection>();
  #parser: Server | null = null;

  constructor(all: HttpConnections, onExchange: (exchange: Exchange) => void) {
    this.#all = all;
    this.#onExchange = onExchange;
  }

  serve(socket: Socket): void {
    this.#connections.set(socket, new Http1Connection(socket, this.#all, this.#onExchange));
    this.#parser ??= this.#createParser();
    this.#parser.emit('connection', socket);
    // A 'data' listener stops Node's parser from reading the file descriptor directly, which could overtake the bytes
    // that protocol detection has put back.
    socket.on('data', () => undefined).resume();
  }

  #createParser(): Server {
    // Like etcd, never close an idle connection. That would race with the client's next POST, which it cannot retry.
    const server = process.getBuiltinModule('node:http').createServer({ keepAliveTimeout: 0 });
    server.on('clientError', (error, socket) => {
      if ('code' in error && String(error.code).startsWith('HPE_')) refuse(socket, 'malformed');
      else socket.destroy();
    });
    return server.on('request', (request, response) => {
      const connection = this.#connections.get(request.socket);
      assert(connection !== undefined, 'a request arrived on a socket that was never served');
      connection.onRequest(request, response);
    });
  }
}

class Http1Connection implements HttpConnection {
  readonly #socket: Socket;
  readonly #account: MemoryAccount<HttpConnection>;
  readonly #origin: Origin;
  readonly #onExchange: (exchange: Exchange) => void;
  /** The running exchange, followed by the pipelined ones. */
  readonly #exchanges: Http1Exchange[] = [];
  /** The request whose body is being read. It may already have been answered. */
  #reading: IncomingMessage | null = null;
  #arrivalTimer: NodeJS.Timeout;
  #turnFrames = 0;
  #isEnding = false;

  constructor(socket: Socket, all: HttpConnections, onExchange: (exchange: Exchange) => void) {
    this.#socket = socket;
    this.#account = all.add(this, socket);
    this.#origin = socketOrigin(socket);
    this.#onExchange = onExchange;
    this.#arrivalTimer = this.#startArrivalTimer();
    socket.once('close', () => this.#close());
  }

  onRequest(request: IncomingMessage, response: ServerResponse): void {
    clearTimeout(this.#arrivalTimer);
    if (this.#socket.destroyed) return;
    if (this.#exchanges.length > PIPELINED_MAX) return refuse(this.#socket, 'tooManyRequests');
    const exchange = new Http1Exchange(request, response, this.#account, this.#origin);
    response.once('finish', () => this.#onResponseSent(exchange));
    if (this.#exchanges.push(exchange) === 1) this.#start(exchange);
  }

  #start(exchange: Http1Exchange): void {
    this.#reading = exchange.request;
    this.#onExchange(exchange);
    // Each chunk of a body is work for the parser, however tiny it is, and also if it is discarded. Node joins the
    // chunks of one read, so each byte may have been a chunk.
    const isChunked = exchange.request.headers['transfer-encoding'] !== undefined;
    exchange.request.on('data', (data: Buffer) => this.chargeWork(isChunked ? data.length : 1));
  }

  chargeWork(frames: number): void {
    const isYielding = this.#turnFrames >= FRAMES_PER_TURN;
    this.#turnFrames += frames;
    if (isYielding || this.#turnFrames < FRAMES_PER_TURN) return;
    const request = this.#reading?.pause();
    setImmediate(() => {
      this.#turnFrames = 0;
      request?.resume();
    });
  }

  chargeOverhead(frames: number): void {
    this.chargeWork(frames);
  }

  end(): void {
    this.#isEnding = true;
    if (this.#exchanges.length === 0) this.#socket.destroySoon();
  }

  abort({ countedAs }: ProtocolError): void {
    refuse(this.#socket, countedAs);
    this.#close(); // release the memory now, because the socket's 'close' event comes later
  }

  #onResponseSent(exchange: Http1Exchange): void {
    exchange.close();
    // The rest of the request is discarded. Closing at once instead could keep the client from reading the response.
    if (!exchange.request.complete && !this.#socket.destroyed) {
      const timer = this.#startArrivalTimer();
      this.#arrivalTimer = timer;
      exchange.request.once('end', () => clearTimeout(timer));
    }
    this.#exchanges.shift();
    const [next] = this.#exchanges;
    if (this.#isEnding) this.#socket.destroySoon();
    else if (next !== undefined && this.#socket.writable) this.#start(next);
  }

  #startArrivalTimer(): NodeJS.Timeout {
    return setTimeout(() => refuse(this.#socket, 'tooSlow'), ARRIVAL_TIMEOUT_MS).unref();
  }

  #close(): void {
    clearTimeout(this.#arrivalTimer);
    for (const exchange of this.#exchanges.splice(0)) exchange.close();
  }
}

class Http1Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly host: string | undefined;
  readonly headers: Headers = new Headers();
  readonly isSecure: boolean;
  readonly origin: Origin;
  readonly account: MemoryAccount<HttpConnection>;
  readonly request: IncomingMessage;
  isClosed = false;
  readonly #response: ServerResponse;
  #listener: StreamListener | null = null;
  /** Bytes still to be written in the chunk that `beginChunk` has started. */
  #chunkBytesLeft = 0;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    account: MemoryAccount<HttpConnection>,
    origin: Origin,
  ) {
    this.method = request.method ?? '';
    this.target = request.url ?? '';
    this.host = request.headers.host;
    for (const [name, value] of Object.entries(request.headers)) this.headers.set(name, String(value));
    for (const text of request.rawHeaders) this.headers.bytes += text.length;
    this.isSecure = 'encrypted' in request.socket;
    this.origin = origin;
    this.account = account;
    this.request = request;
    this.#response = response;
  }

  get needsDrain(): boolean {
    return this.#response.writableNeedDrain;
  }

  get unsentBytes(): number {
    return this.#response.writableLength;
  }

  get #isOpen(): boolean {
    return !this.isClosed && !this.#response.writableEnded;
  }

  listen(listener: StreamListener): void {
    this.#listener = listener;
    this.request.on('data', (bytes: Buffer) => {
      for (let at = 0; at < bytes.length && this.#isOpen; at += SLICE_BYTES) {
        if (this.request.isPaused()) return this.request.unshift(bytes.subarray(at));
        listener.onData(bytes.subarray(at, at + SLICE_BYTES));
      }
    });
    this.request.on('end', () => this.#isOpen && listener.onEnd());
    this.#response.on('drain', () => this.#isOpen && listener.onWritable());
  }

  sendHeaders(status: number, headers: HeaderList): void {
    // Use keep-alive only for the gateway's clients. A probe or a browser would leave the connection idle.
    const connection: HeaderList = this.method === 'POST' ? [] : [['connection', 'close']];
    if (this.#isOpen) this.#response.writeHead(status, [...COMMON_HEADERS, ...headers, ...connection].flat());
  }

  write(bytes: Uint8Array): void {
    if (!this.#isOpen) return;
    writeParts(this.#response, [bytes]);
    if (this.#chunkBytesLeft === 0) return;
    this.#chunkBytesLeft -= bytes.length;
    if (this.#chunkBytesLeft > 0) return;
    this.#response.write('\r\n');
    this.#response.chunkedEncoding = true;
  }

  beginChunk(length: number): void {
    if (!this.#isOpen || !this.#response.chunkedEncoding) return;
    this.#response.chunkedEncoding = false;
    this.#response.write(`${length.toString(16)}\r\n`);
    this.#chunkBytesLeft = length;
  }

  end(): void {
    if (this.#isOpen) this.#response.end();
  }

  cancel(): void {
    this.request.socket.destroy();
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#listener?.onClosed();
  }
}

function refuse(socket: Duplex, reason: RefusalReason): void {
  if (!socket.destroyed) countRefusal('http', reason);
  socket.destroy();
}
