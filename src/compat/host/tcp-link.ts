import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { type Endpoint, formatEndpoint, parseEndpoint, resolveEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { CorruptFrameError, FrameReader, frameOf } from '../../runtimes/host/net/frame.ts';
import { ListenError } from '../../runtimes/host/net/listen-error.ts';
import type { DatagramLink, DatagramLinkOptions } from './datagram-link.ts';
import { rethrowWithOldCode } from './link-error.ts';

/** @deprecated Use `openUdpLink`. */
export interface TcpLinkOptions extends DatagramLinkOptions {
  /** A longer datagram closes its connection. */
  readonly datagramBytesMax: number;
  /** Called for a frame with a wrong checksum (`corrupted`) or length (`malformed`). Its connection is closed. */
  readonly onBrokenFrame: (fault: 'corrupted' | 'malformed') => void;
  /**
   * An outgoing connection is replaced when it is in use and nothing has arrived on it for this long, because TCP's own
   * retransmission backs off to minutes. Default: 3,000.
   */
  readonly silentMsMax?: number;
  /** A monotonic clock in milliseconds. Default: `performance.now`. */
  readonly now?: () => number;
}

/** Maximum bytes queued for a peer that is not reading. Further datagrams are dropped. */
const QUEUED_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The memory budget for partly received frames is this many frames of the maximum size, but at least
 * `PARTIAL_BYTES_MIN`.
 */
const PARTIAL_FRAMES_MAX = 16;
const PARTIAL_BYTES_MIN = 64 * 1024 * 1024;
const CONNECTIONS_MAX = 10_000;

/**
 * Carries datagrams as frames over TCP, with one connection for each peer. Datagrams in flight are lost with their
 * connection, and the next `send` reconnects.
 * @throws ListenError
 * @deprecated Use `openUdpLink`.
 */
export async function openTcpLink(options: TcpLinkOptions): Promise<DatagramLink> {
  const { listen } = options;
  if (listen === null) return new TcpLink(options, null, { host: '0.0.0.0', port: 0 });
  const at = await resolveEndpoint(listen);
  const server = createServer({ noDelay: true });
  server.maxConnections = CONNECTIONS_MAX;
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause) => reject(new ListenError(`on TCP ${formatEndpoint(at)}`, cause)));
    server.listen(at, resolve);
  }).catch(rethrowWithOldCode);
  server.on('error', () => undefined); // ignore a failed accept: the sender sees it as lost datagrams
  const { address, port } = server.address() as AddressInfo;
  return new TcpLink(options, server, { host: address, port });
}

const SILENT_MS_MAX = 3_000;

/** The datagrams sent on a connection since it last received data. */
interface Silence {
  sent: number;
  /**
   * When the second unanswered datagram was sent, which is when the timeout starts. The first does not count, because
   * it may itself have been a reply, to which no answer is expected.
   */
  fromMs: number;
}

/** Counts a datagram that is about to be sent, and returns whether the connection has been silent for too long. */
function isTooLong(silence: Silence, msMax: number, nowMs: number): boolean {
  silence.sent += 1;
  if (silence.sent === 2) silence.fromMs = nowMs;
  return silence.sent > 2 && nowMs - silence.fromMs > msMax;
}

class TcpLink implements DatagramLink {
  readonly endpoint: Endpoint;
  readonly #options: TcpLinkOptions;
  readonly #server: Server | null;
  /** The connections, by the peer's endpoint. */
  readonly #sockets = new Map<string, Socket>();
  /** The datagrams sent on each outgoing connection since it last received data, for detecting a dead connection. */
  readonly #silences = new WeakMap<Socket, Silence>();
  /** Sockets to be uncorked at the end of this event loop iteration. */
  #corked: Socket[] = [];
  /** The memory that each connection holds for a partly received frame; the oldest comes first. */
  readonly #partial = new Map<Socket, number>();
  #isClosed = false;

  constructor(options: TcpLinkOptions, server: Server | null, endpoint: Endpoint) {
    this.#options = options;
    this.#server = server;
    this.endpoint = endpoint;
    server?.on('connection', (socket) => {
      const { remoteAddress: host, remotePort: port } = socket;
      if (host === undefined || port === undefined) socket.destroy();
      else this.#adopt(formatEndpoint({ host, port }), socket);
    });
  }

  send(to: string, datagram: Uint8Array): void {
    const socket = this.#usable(to) ?? this.#dial(to);
    if (socket === null || socket.writableLength > QUEUED_BYTES_MAX) return;
    if (socket.writableCorked === 0) this.#cork(socket);
    socket.write(frameOf(datagram));
  }

  #usable(to: string): Socket | undefined {
    const socket = this.#sockets.get(to);
    const silence = socket === undefined ? undefined : this.#silences.get(socket);
    const { silentMsMax = SILENT_MS_MAX, now = () => performance.now() } = this.#options;
    if (silence === undefined || !isTooLong(silence, silentMsMax, now())) return socket;
    this.#sockets.delete(to);
    socket?.destroy();
    return undefined;
  }

  /** Batches the datagrams of one event loop iteration into one write. */
  #cork(socket: Socket): void {
    socket.cork();
    this.#corked.push(socket);
    if (this.#corked.length > 1) return;
    setImmediate(() => {
      const corked = this.#corked;
      this.#corked = [];
      for (const each of corked) each.uncork();
    });
  }

  #dial(to: string): Socket | null {
    const endpoint = this.#isClosed ? null : parseEndpoint(to);
    if (endpoint === null) return null;
    const socket = connect({ ...endpoint, noDelay: true });
    this.#silences.set(socket, { sent: 0, fromMs: 0 });
    this.#adopt(to, socket);
    return socket;
  }

  #adopt(other: string, socket: Socket): void {
    const reader = new FrameReader();
    this.#sockets.set(other, socket);
    socket.on('error', () => undefined); // errors are handled by the 'close' event that always follows
    socket.on('close', () => {
      this.#partial.delete(socket);
      if (this.#sockets.get(other) === socket) this.#sockets.delete(other);
    });
    socket.on('data', (chunk) => {
      const silence = this.#silences.get(socket);
      if (silence !== undefined) silence.sent = 0;
      try {
        for (const frame of reader.read(chunk, () => this.#options.datagramBytesMax)) {
          this.#partial.delete(socket);
          this.#options.onDatagram(frame, other);
        }
        if (reader.heldBytes > 0) this.#hold(socket, reader.heldBytes);
      } catch (error) {
        if (!(error instanceof CorruptFrameError)) throw error;
        socket.destroy();
        this.#options.onBrokenFrame(error.fault);
      }
    });
  }

  /**
   * Accounts for a partial frame, and closes the connections with the oldest ones while the memory budget is exceeded.
   */
  #hold(socket: Socket, bytes: number): void {
    if (this.#partial.has(socket)) return;
    this.#partial.set(socket, bytes);
    const bytesMax = Math.max(PARTIAL_BYTES_MIN, PARTIAL_FRAMES_MAX * this.#options.datagramBytesMax);
    let total = 0;
    for (const held of this.#partial.values()) total += held;
    for (const [oldest, held] of this.#partial) {
      if (total <= bytesMax) return;
      total -= held;
      this.#partial.delete(oldest);
      oldest.destroy();
    }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    if (this.#server === null) resolve();
    else this.#server.close(() => resolve());
    for (const socket of this.#sockets.values()) {
      // A link that does not listen (a client) sends its queued datagrams before closing. `unref` lets the program exit
      // even if the peer never reads them.
      if (this.#server === null && !socket.connecting) socket.unref().destroySoon();
      else socket.destroy();
    }
    await promise;
  }
}
