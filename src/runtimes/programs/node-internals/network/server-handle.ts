import { canonical, describeEndpoint } from '../../network/addresses.ts';
import type { Binding } from '../../network/ports.ts';
import type { Listener } from '../../network/stack.ts';
import type { TcpConnection } from '../../network/tcp.ts';
import type { Program } from '../../program.ts';
import { errno } from './errno.ts';
import { Handle } from './handle.ts';
import { StreamHandle } from './stream-handle.ts';

/** A listening TCP or Unix socket. */
export class ServerHandle extends Handle {
  /** Callback for accepted connections, assigned by Node. */
  onconnection: (status: number, client: StreamHandle) => void = () => undefined;
  /** Node recognizes a Unix socket by the absence of this function. */
  readonly getsockname: ((result: object) => number) | undefined;
  readonly #listener: Listener;
  readonly #family: 'IPv4' | 'IPv6' | 'unix';
  /** Connections that the kernel has established and the program has not yet accepted. */
  readonly #backlog = new Set<TcpConnection>();

  /** @param wanted  the address to bind. Port 0 means any free port, and port -1 a Unix socket */
  constructor(program: Program, wanted: Binding) {
    super(program);
    const isUnix = wanted.port === -1;
    const isIpv6 = wanted.address.includes(':');
    this.#family = isUnix ? 'unix' : isIpv6 ? 'IPv6' : 'IPv4';
    this.#listener = {
      ...wanted,
      address: canonical(wanted.address),
      port: isUnix ? this.stack.unixPort() : wanted.port || this.stack.ephemeralPort(),
      onConnection: (connection) => this.#onConnection(connection),
    };
    if (isUnix) return;
    this.getsockname = (result) => {
      Object.assign(result, describeEndpoint(this.#listener, isIpv6));
      return 0;
    };
  }

  listen(): number {
    if (this.isClosed) return 0;
    const { address } = this.#listener;
    const { listeners } = this.stack;
    if (this.#family !== 'unix' && !this.stack.isLocal(address)) return errno('EADDRNOTAVAIL');
    if (this.#family === 'unix' && listeners.find((other) => other.address === address)) return errno('EADDRINUSE');
    if (!listeners.add(this.#listener)) return errno('EADDRINUSE');
    this.updateKeepAlive();
    return 0;
  }

  fchmod(): number {
    return 0;
  }

  protected onClose(): void {
    this.stack.listeners.delete(this.#listener);
    for (const connection of this.#backlog) connection.reset();
    this.#backlog.clear();
  }

  protected keepsProgramAlive(): boolean {
    return this.hasRef();
  }

  #onConnection(connection: TcpConnection): void {
    this.#backlog.add(connection);
    this.program.enqueue(() => {
      if (!this.#backlog.delete(connection)) return;
      const client = StreamHandle.accept(this.program, connection, this.#family);
      this.context.runInAsyncScope(this.onconnection, this, 0, client);
    });
  }
}
