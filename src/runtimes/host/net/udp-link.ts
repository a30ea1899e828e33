import { createSocket, type Socket } from 'node:dgram';
import { isIP, isIPv6 } from 'node:net';
import { type Endpoint, formatEndpoint, parseEndpoint, resolveEndpoint } from './endpoint.ts';
import { ListenError } from './listen-error.ts';

/** Requested size of the socket's buffers. The operating system may grant less. */
const BUFFER_BYTES = 4 * 1024 * 1024;
/** Size of the cache of parsed endpoints. The cache is cleared when it is full. */
const ENDPOINTS_MAX = 10_000;

/**
 * Opens a UDP socket. Datagrams may be lost, delayed, duplicated, reordered or corrupted.
 * @param onDatagram  receives each datagram and its sender's address, in the form of `formatEndpoint`
 * @throws ListenError
 */
export async function openUdpLink(
  listen: Endpoint,
  onDatagram: (datagram: Buffer, from: string) => void,
): Promise<UdpLink> {
  const at = await resolveEndpoint(listen);
  const version = isIPv6(at.host) ? 6 : 4;
  // Skip the DNS lookup, because all endpoints are IP addresses.
  const socket = createSocket({ type: `udp${version}`, lookup: (host, _options, done) => done(null, host, version) });
  socket.on('message', (datagram, { family, address, port }) => {
    onDatagram(datagram, family === 'IPv6' ? `[${address}]:${port}` : `${address}:${port}`);
  });
  await bind(socket, at);
  socket.on('error', () => undefined); // errors concern single datagrams, such as one sent to a closed port, and count as loss
  for (const set of [() => socket.setRecvBufferSize(BUFFER_BYTES), () => socket.setSendBufferSize(BUFFER_BYTES)]) {
    try {
      set();
    } catch {
      // The default buffers work too, with more loss under load.
    }
  }
  return new UdpLink(socket);
}

function bind(socket: Socket, { host, port }: Endpoint): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (cause: Error): void => {
      socket.close();
      reject(new ListenError(`on UDP ${formatEndpoint({ host, port })}`, cause));
    };
    socket.once('error', fail);
    socket.bind({ address: host, port }, () => {
      socket.off('error', fail);
      resolve();
    });
  });
}

/** A bound UDP socket, from `openUdpLink`. */
export class UdpLink {
  /** The bound address. Its host may be a wildcard. */
  readonly endpoint: Endpoint;
  readonly #socket: Socket;
  readonly #endpoints = new Map<string, Endpoint | null>();
  #isClosed = false;

  constructor(socket: Socket) {
    this.#socket = socket;
    const { address, port } = socket.address();
    this.endpoint = { host: address, port };
  }

  /** Sends a datagram to `IP:PORT`, in the form of `formatEndpoint`. It is silently dropped if it cannot be sent. */
  send(to: string, datagram: Uint8Array): void {
    if (this.#isClosed) return;
    const endpoint = this.#parse(to);
    // Pass no callback, because it would account for a fifth of the cost of a send.
    if (endpoint !== null) this.#socket.send(datagram, endpoint.port, endpoint.host);
  }

  #parse(text: string): Endpoint | null {
    let endpoint = this.#endpoints.get(text);
    if (endpoint === undefined) {
      if (this.#endpoints.size >= ENDPOINTS_MAX) this.#endpoints.clear();
      endpoint = parseEndpoint(text);
      if (endpoint !== null && isIP(endpoint.host) === 0) endpoint = null;
      this.#endpoints.set(text, endpoint);
    }
    return endpoint;
  }

  close(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    this.#isClosed = true;
    return new Promise((resolve) => this.#socket.close(() => resolve()));
  }
}
