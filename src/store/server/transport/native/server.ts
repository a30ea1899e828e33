import type { Socket } from 'node:net';
import { frameBytesMax } from '../../../api/calls/native-messages.ts';
import { socketOrigin } from '../origin.ts';
import { NativeConnection, NativeLimits } from './connection.ts';
import type { NativeAcceptor } from './link.ts';

const TICK_MS = 1_000;

/** Carries the native protocol over sockets, within limits that all its connections share. */
export class NativeServer {
  readonly #service: NativeAcceptor;
  readonly #limits: NativeLimits;
  readonly #ticker: NodeJS.Timeout;

  constructor(service: NativeAcceptor, heldBytesMax: number, requestBytesMax?: number) {
    this.#limits = new NativeLimits(heldBytesMax, frameBytesMax(requestBytesMax));
    this.#service = service;
    this.#ticker = setInterval(() => {
      for (const { connection } of this.#limits.budget.accounts) connection.onSecond();
    }, TICK_MS).unref();
  }

  serve(socket: Socket): void {
    const isAccepted = this.#service.accept(
      socketOrigin(socket),
      (handler) => new NativeConnection(socket, this.#limits, handler),
    );
    if (!isAccepted) socket.destroy();
  }

  /** Stops the server's once-a-second timer. Open connections are closed by the native service, not here. */
  close(): void {
    clearInterval(this.#ticker);
  }
}
