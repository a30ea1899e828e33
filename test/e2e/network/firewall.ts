import { connect, createServer, type Server, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { close, listen } from '../../support/ports.ts';

/** Relays connections to a port, like a stateful firewall. It can forget them, and can be slow. */
export class Firewall {
  /** Number of connections so far. */
  opened = 0;
  /** The rate of each direction of a connection. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  port = 0;
  readonly #server: Server = createServer({ noDelay: true });
  readonly #sockets = new Set<Socket>();
  readonly #forgotten = new WeakSet<Socket>();

  static async open(target: number): Promise<Firewall> {
    const firewall = new Firewall();
    firewall.#server.on('connection', (near) => {
      const far = connect({ host: '127.0.0.1', port: target, noDelay: true });
      firewall.opened += 1;
      void firewall.#forward(near, far);
      void firewall.#forward(far, near);
    });
    firewall.port = await listen(firewall.#server, 0);
    return firewall;
  }

  /** Drops all further packets of the present connections, also their closes. New connections work. */
  forget(): void {
    for (const socket of this.#sockets) this.#forgotten.add(socket);
  }

  close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    return close(this.#server);
  }

  async #forward(from: Socket, to: Socket): Promise<void> {
    this.#sockets.add(from.on('error', () => {}));
    try {
      for await (const chunk of from) {
        if (Number.isFinite(this.bytesPerSecond)) await setTimeout((1_000 * chunk.length) / this.bytesPerSecond);
        if (!this.#forgotten.has(from)) to.write(chunk);
      }
    } catch {
      // A reset ends the connection like a close.
    }
    if (!this.#forgotten.has(from)) to.destroySoon();
  }
}
