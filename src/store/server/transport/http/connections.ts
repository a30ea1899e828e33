import type { Duplex } from 'node:stream';
import { limitExceeded, type ProtocolError } from '../grpc/http2/frames.ts';
import { type MemoryAccount, MemoryBudget } from '../memory-budget.ts';

/** What HTTP/1 and HTTP/2 connections have in common. */
export interface HttpConnection {
  /** Counts work, measured in HTTP/2 frames. A connection that has done much work yields to the event loop. */
  chargeWork(frames: number): void;
  /** Counts work that produces no response. */
  chargeOverhead(frames: number): void;
  /** Shuts down gracefully. Resolves once the connection accepts no new requests. It closes after the last response. */
  end(): Promise<void> | void;
  abort(error: ProtocolError): void;
}

/** The open HTTP/1 and HTTP/2 connections of a server. They share one memory budget. */
export class HttpConnections {
  readonly #budget: MemoryBudget<HttpConnection>;

  /** @param heldBytesMax  memory budget for all calls together: headers, requests and unsent responses */
  constructor(heldBytesMax: number = 1024 ** 3) {
    const reason = `calls hold too much memory (limit: ${heldBytesMax} bytes), and this connection holds the most`;
    this.#budget = new MemoryBudget(heldBytesMax, (connection) =>
      connection.abort(limitExceeded(reason, 'tooMuchMemory')),
    );
  }

  /** Tracks a connection until its socket closes. */
  add<Connection extends HttpConnection>(connection: Connection, socket: Duplex): MemoryAccount<Connection> {
    const account = this.#budget.open(connection);
    socket.once('close', () => this.#budget.accounts.delete(account));
    return account;
  }

  /** Makes each connection close after its last response. Resolves once no connection accepts new requests. */
  async end(): Promise<void> {
    await Promise.all(Array.from(this.#budget.accounts, ({ connection }) => connection.end()));
  }
}
