import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Endpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { close } from '../ports.ts';

/** A TCP proxy to a member's port. While the link is cut, data in flight is held until it is healed. */
export class Link implements AsyncDisposable {
  readonly port: number;
  readonly address: string;
  /** Number of connections accepted so far. */
  accepted = 0;
  /** Bandwidth limit for each direction of each connection. */
  bytesPerSecond: number = Number.POSITIVE_INFINITY;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #forgotten = new WeakSet<Socket>();
  #held: (() => void)[] | null = null;

  private constructor(server: Server) {
    const { address, port } = server.address() as AddressInfo;
    this.#server = server;
    this.port = port;
    this.address = `${address}:${port}`;
  }

  /** @param target  a port, or a function that chooses one for each connection, as a load balancer does */
  static async open(
    target: number | (() => number),
    { host = '127.0.0.1', port = 0 }: Partial<Endpoint> = {},
  ): Promise<Link> {
    const server = createServer().listen(port, host);
    await once(server, 'listening');
    const link = new Link(server);
    server.on('connection', (near) => {
      link.accepted += 1;
      link.#relay(near, connect(typeof target === 'number' ? target : target(), '127.0.0.1'));
    });
    return link;
  }

  /** Number of connections that the dialing side has not closed. */
  get openConnections(): number {
    return [...this.#sockets].filter(({ localPort }) => localPort === this.port).length;
  }

  /** Silently drops all further data on the open connections, like a NAT that has lost its table. */
  forget(): void {
    for (const socket of this.#sockets) this.#forgotten.add(socket);
  }

  /** Closes the open connections. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Blocks traffic in both directions until `heal`, without notifying either end. */
  cut(): void {
    this.#held ??= [];
  }

  heal(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const deliver of held) deliver();
  }

  close(): Promise<void> {
    this.reset();
    return close(this.#server);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #relay(near: Socket, far: Socket): void {
    this.#forward(near, far);
    this.#forward(far, near);
  }

  #forward(from: Socket, to: Socket): void {
    this.#sockets.add(from);
    from.setNoDelay(true);
    from.on('data', (chunk) => {
      this.#deliver(from, () => to.write(chunk));
      if (this.bytesPerSecond === Number.POSITIVE_INFINITY) return;
      from.pause();
      setTimeout(() => from.resume(), (1_000 * chunk.length) / this.bytesPerSecond);
    });
    from.on('error', () => {}); // a 'close' event follows every error
    from.on('close', () => {
      this.#sockets.delete(from);
      this.#deliver(from, () => to.destroy());
    });
  }

  #deliver(from: Socket, deliver: () => void): void {
    if (this.#forgotten.has(from)) return;
    if (this.#held === null) deliver();
    else this.#held.push(deliver);
  }
}
