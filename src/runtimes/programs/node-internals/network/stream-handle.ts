import type { AsyncResource } from 'node:async_hooks';
import { concatBytes } from '../../../../kernel/data/concat-bytes.ts';
import { canonical, describeEndpoint, destination, type Endpoint } from '../../network/addresses.ts';
import { NO_REAL_SERVERS } from '../../network/names.ts';
import { type KeepAlive, SEGMENT_BYTES_MAX, type TcpConnection, type TcpRoute } from '../../network/tcp.ts';
import type { Program } from '../../program.ts';
import { nodeBinding } from '../binding.ts';
import { errno } from './errno.ts';
import { captureContext, completeLater, Handle } from './handle.ts';

/** Probability that a read returns only a part of the data that has arrived. */
const SPLIT_PROBABILITY = 0.25;
/** Probability that the program is slow to read, so that later segments join the first. */
const COALESCE_PROBABILITY = 0.25;
const COALESCE_MAX_MS = 3;

/** Linux's settings, which apply if the program gives no delay. */
const DEFAULT_KEEP_ALIVE: KeepAlive = { idleMs: 7_200_000, intervalMs: 75_000, probes: 9 };

/** The array through which native streams pass results to JavaScript, and its indexes. */
const streams = nodeBinding<{
  readonly streamBaseState: Int32Array;
  readonly kReadBytesOrError: number;
  readonly kArrayBufferOffset: number;
  readonly kBytesWritten: number;
  readonly kLastWriteWasAsync: number;
  readonly kLastWriteErr: number;
}>('stream_wrap');

interface Request {
  readonly writeStatus?: null;
  /** Completion callback. Node removes it from a connection attempt that it has abandoned. */
  oncomplete?(status: number, ...details: unknown[]): void;
}

interface PendingRequest {
  readonly request: Request;
  readonly context: AsyncResource;
}

/** A TCP or Unix socket, in place of Node's `TCP` and `Pipe`. */
export class StreamHandle extends Handle {
  /** Callback for received data, assigned by Node. Returns the next buffer if the program supplies its own. */
  onread: (buffer?: ArrayBuffer) => Uint8Array | undefined = () => undefined;
  reading = false;
  bytesRead = 0;
  bytesWritten = 0;
  /** Called when the handle closes, also when its program ends. */
  onClosed: () => void = () => undefined;
  #connection: TcpConnection | null = null;
  #family: 'IPv4' | 'IPv6' | 'unix' = 'IPv4';
  #bound: Endpoint | null = null;
  #keepAlive: KeepAlive | null = null;
  #connecting: PendingRequest | null = null;
  /** A write that waits for room in the send buffer, with the bytes that remain. */
  #writing: (PendingRequest & { bytes: Uint8Array }) | null = null;
  #isReading = false;
  #isReadScheduled = false;
  #hasReadAll = false;
  #userBuffer: Uint8Array | null = null;

  static accept(program: Program, connection: TcpConnection, family: 'IPv4' | 'IPv6' | 'unix'): StreamHandle {
    const handle = new StreamHandle(program);
    handle.#family = family;
    handle.#attach(connection);
    return handle;
  }

  /** The connection's endpoints, or undefined until the socket connects. */
  get route(): TcpRoute | undefined {
    return this.#connection?.route;
  }

  get writeQueueSize(): number {
    return this.#writing?.bytes.length ?? 0;
  }

  bind(address: string, port: number | undefined): number {
    if (!this.stack.isLocal(canonical(address))) return errno('EADDRNOTAVAIL');
    if (port && this.stack.listeners.find((listener) => listener.port === port)) return errno('EADDRINUSE');
    this.#bound = { address: canonical(address), port: port || this.stack.ephemeralPort() };
    return 0;
  }

  bind6(address: string, port: number | undefined): number {
    return this.bind(address, port);
  }

  /** Starts connecting. Without a port, `address` is the path of a Unix socket. */
  connect(request: Request, address: string, port?: number): number {
    if (this.isClosed) return 0;
    if (this.#connection !== null) return errno(this.#connecting === null ? 'EISCONN' : 'EALREADY');
    const { stack } = this;
    this.#connecting = { request, context: captureContext() };
    if (port === undefined) {
      this.#family = 'unix';
      const listener = stack.listeners.find((candidate) => candidate.address === address);
      if (listener === undefined) this.#completeConnect(errno('ENOENT'));
      else this.#attach(stack.connect(stack.host.name, { address, port: stack.unixPort() }, listener));
    } else {
      const remote = { address: destination(address), port };
      const peer = stack.machineAt(remote.address);
      const source = stack.sourceAddress(stack.host.name, remote.address);
      const local = { address: source, port: this.#bound?.port ?? stack.ephemeralPort() };
      if (
        peer === undefined ||
        (peer === stack.host.name && stack.listeners.matching(remote.address, port).length === 0)
      ) {
        this.program.loop.advice.add(
          `no machine served ${address}:${port} for "${stack.host.name}": ${NO_REAL_SERVERS}`,
        );
      }
      if (peer === undefined) this.#completeConnect(errno('EHOSTUNREACH'));
      else this.#attach(stack.connect(peer, local, remote));
    }
    this.updateKeepAlive();
    return 0;
  }

  connect6(request: Request, address: string, port: number): number {
    this.#family = 'IPv6';
    return this.connect(request, address, port);
  }

  getsockname(result: object): number {
    return this.#describe(this.#connection?.route.local ?? this.#bound, result);
  }

  getpeername(result: object): number {
    return this.#describe(this.#connection?.route.remote ?? null, result);
  }

  readStart(): number {
    this.#isReading = true;
    this.#scheduleRead(0);
    this.updateKeepAlive();
    return 0;
  }

  readStop(): number {
    this.#isReading = false;
    this.updateKeepAlive();
    return 0;
  }

  useUserBuffer(buffer: Uint8Array): void {
    this.#userBuffer = buffer;
  }

  writeBuffer(request: Request | null, bytes: Uint8Array): number | Request {
    return this.#write(request, [bytes]);
  }

  writeUtf8String(request: Request | null, text: string): number | Request {
    return this.#write(request, [Buffer.from(text, 'utf8')]);
  }

  writeLatin1String(request: Request | null, text: string): number | Request {
    return this.#write(request, [Buffer.from(text, 'latin1')]);
  }

  writeAsciiString(request: Request | null, text: string): number | Request {
    return this.#write(request, [Buffer.from(text, 'ascii')]);
  }

  writeUcs2String(request: Request | null, text: string): number | Request {
    return this.#write(request, [Buffer.from(text, 'ucs2')]);
  }

  /** Writes several chunks. Unless `areAllBuffers`, each chunk in the array is followed by its encoding. */
  writev(request: Request | null, chunks: readonly (string | Uint8Array)[], areAllBuffers: boolean): number | Request {
    const parts: Uint8Array[] = [];
    for (let index = 0; index < chunks.length; index += areAllBuffers ? 1 : 2) {
      const chunk = chunks[index] ?? '';
      parts.push(typeof chunk === 'string' ? Buffer.from(chunk, chunks[index + 1] as BufferEncoding) : chunk);
    }
    return this.#write(request, parts);
  }

  shutdown(request: Request): number {
    if (this.#connection === null) return errno('ENOTCONN');
    if (!this.isClosed) this.#connection.shutDown();
    completeLater(this.program, () => request.oncomplete?.(0));
    return 0;
  }

  reset(callback: () => void): number {
    if (!this.isClosed) this.#connection?.reset();
    this.close(callback);
    return 0;
  }

  /** Does nothing: simulated writes are never delayed, so Nagle's algorithm is always off. */
  setNoDelay(): number {
    return 0;
  }

  /** Configures TCP keep-alive, with libuv's defaults. */
  setKeepAlive(isEnabled: boolean, idleSeconds: number, intervalSeconds?: number, probes?: number): number {
    const given = { idleMs: idleSeconds * 1000, intervalMs: (intervalSeconds || 1) * 1000, probes: probes || 10 };
    if (!isEnabled || this.#family === 'unix') this.#keepAlive = null;
    else this.#keepAlive = idleSeconds > 0 ? given : (this.#keepAlive ?? DEFAULT_KEEP_ALIVE);
    if (!this.isClosed) this.#connection?.setKeepAlive(this.#keepAlive);
    return 0;
  }

  /** `http.Agent` calls this when it gives a pooled socket to another request. */
  asyncReset(): void {
    this.context = captureContext();
  }

  getProviderType(): number {
    return 0;
  }

  protected onClose(): void {
    this.#connection?.close();
    if (this.program.isAlive) {
      this.#completeConnect(errno('ECANCELED'));
      this.#completeWrite(errno('ECANCELED'));
    }
    this.onClosed();
  }

  /**
   * Returns whether the socket keeps the program alive. As in libuv, a pending request does so even if the handle is
   * unreferenced.
   */
  protected keepsProgramAlive(): boolean {
    const awaitsData = this.#isReading && !this.#hasReadAll;
    return this.#connecting !== null || this.#writing !== null || (awaitsData && this.hasRef());
  }

  #attach(connection: TcpConnection): void {
    this.#connection = connection;
    connection.setKeepAlive(this.#keepAlive);
    connection.onChange = () => this.#onChange(connection);
  }

  #onChange(connection: TcpConnection): void {
    if (this.#connecting !== null) this.#completeConnect(connection.error === null ? 0 : errno(connection.error));
    if (this.#writing !== null && connection.state === 'closed') {
      this.#completeWrite(takeWriteError(connection));
    } else if (this.#writing !== null) {
      this.#writing.bytes = this.#writing.bytes.subarray(connection.write(this.#writing.bytes));
      if (this.#writing.bytes.length === 0) this.#completeWrite(0);
    }
    if (this.#isReadScheduled || !this.#canRead(connection)) return;
    const { random } = this.stack.host;
    const isSlow = connection.readableBytes > 0 && random.chance(COALESCE_PROBABILITY);
    this.#scheduleRead(isSlow ? random.between(0, COALESCE_MAX_MS) : 0);
  }

  #completeConnect(status: number): void {
    if (this.#connecting === null) return;
    const { request, context } = this.#connecting;
    this.#connecting = null;
    completeLater(this.program, () => request.oncomplete?.(status, this, request, status === 0, status === 0), context);
    this.updateKeepAlive();
  }

  /**
   * Writes to the connection. Later releases of Node 26 pass no request, and expect one to be returned if the write has
   * to wait.
   */
  #write(request: Request | null, parts: readonly Uint8Array[]): number | Request {
    const bytes = concatBytes(parts);
    const connection = this.#connection;
    streams.streamBaseState[streams.kBytesWritten] = bytes.length;
    streams.streamBaseState[streams.kLastWriteWasAsync] = 0;
    if (this.isClosed) return 0;
    if (connection === null) return errno('EBADF');
    if (connection.state === 'closed') return takeWriteError(connection);
    this.bytesWritten += bytes.length;
    const taken = connection.write(bytes);
    if (taken === bytes.length) return 0;
    this.#writing = {
      request: request ?? { writeStatus: null },
      context: captureContext(),
      bytes: bytes.subarray(taken),
    };
    streams.streamBaseState[streams.kLastWriteWasAsync] = 1;
    this.updateKeepAlive();
    if (request !== null) return 0;
    streams.streamBaseState[streams.kLastWriteErr] = 0;
    return this.#writing.request;
  }

  #completeWrite(status: number): void {
    if (this.#writing === null) return;
    const { request, context } = this.#writing;
    this.#writing = null;
    completeLater(this.program, () => request.oncomplete?.(status), context);
    this.updateKeepAlive();
  }

  #canRead(connection: TcpConnection): boolean {
    if (this.isClosed || !this.#isReading || this.#hasReadAll) return false;
    return connection.readableBytes > 0 || connection.hasPeerFinished || connection.state === 'closed';
  }

  #scheduleRead(delayMs: number): void {
    const connection = this.#connection;
    if (this.#isReadScheduled || connection === null || !this.#canRead(connection)) return;
    this.#isReadScheduled = true;
    const enqueue = (): void => this.program.enqueue(() => this.#read(connection));
    if (delayMs === 0) enqueue();
    else this.stack.host.setTimer(delayMs, enqueue);
  }

  /** Passes one chunk to Node, or after the last chunk the end of the stream or the error. */
  #read(connection: TcpConnection): void {
    this.#isReadScheduled = false;
    if (!this.#canRead(connection)) return;
    let result = this.#chunkLength(connection);
    const bytes = connection.read(result);
    this.bytesRead += result;
    this.#userBuffer?.set(bytes);
    if (result === 0) {
      result = errno((connection.hasPeerFinished ? null : connection.error) ?? 'EOF');
      if (!connection.hasPeerFinished) connection.error = null;
      this.#hasReadAll = true;
      this.updateKeepAlive();
    }
    streams.streamBaseState[streams.kReadBytesOrError] = result;
    streams.streamBaseState[streams.kArrayBufferOffset] = 0;
    try {
      this.#userBuffer = this.context.runInAsyncScope(this.onread, this, bytes.buffer) ?? this.#userBuffer;
    } finally {
      this.#scheduleRead(0);
    }
  }

  #chunkLength(connection: TcpConnection): number {
    const { random } = this.stack.host;
    const available = Math.min(connection.readableBytes, this.#userBuffer?.length ?? SEGMENT_BYTES_MAX);
    return available > 1 && random.chance(SPLIT_PROBABILITY) ? 1 + random.integer(available - 1) : available;
  }

  #describe(endpoint: Endpoint | null, result: object): number {
    if (endpoint === null || this.#family === 'unix') return errno('ENOTCONN');
    Object.assign(result, describeEndpoint(endpoint, this.#family === 'IPv6'));
    return 0;
  }
}

/** As on Linux, a connection's error is reported once, and later writes fail with `EPIPE`. */
function takeWriteError(connection: TcpConnection): number {
  const code = connection.error ?? 'EPIPE';
  connection.error = null;
  return errno(code);
}
