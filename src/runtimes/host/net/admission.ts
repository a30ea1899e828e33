import { readFileSync } from 'node:fs';
import type { Server, Socket } from 'node:net';
import { countRefusal, type ListenerKind } from './refusals.ts';

const CONNECTIONS_MAX = 16_384;
/**
 * Share of the file descriptor limit for accepted connections. The rest is for the log, the storage and outgoing
 * connections.
 */
const DESCRIPTORS_SHARE = 3 / 4;
const LIMITS = '/proc/self/limits';
/** Idle time before TCP keep-alive probes start. */
const KEEP_ALIVE_MS = 30_000;

/** Returns this process's limit on open file descriptors, or infinity if it is unknown. */
export function descriptorsMax(): number {
  try {
    const [, limit] = /^Max open files +(\d+)/m.exec(readFileSync(LIMITS, 'utf8')) ?? [];
    return Number(limit ?? Number.POSITIVE_INFINITY);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

/**
 * Limits the number of accepted connections, of any protocol and including those still in a handshake. Connections are
 * grouped by listener and remote IP address. When the limit is exceeded, a connection of the largest group is closed.
 * Always refusing the new connection instead would let one machine lock out all others.
 */
export class Admission {
  readonly #byOrigin = new Map<string, { readonly listener: ListenerKind; readonly sockets: Socket[] }>();
  #freeSlots: number;

  constructor(connectionsMax: number) {
    this.#freeSlots = connectionsMax;
  }

  admit(socket: Socket, listener: ListenerKind): void {
    const origin = `${listener} ${socket.remoteAddress}`;
    const own = this.#byOrigin.get(origin) ?? { listener, sockets: [] };
    this.#byOrigin.set(origin, own);
    own.sockets.push(socket);
    this.#freeSlots -= 1;
    socket.setKeepAlive(true, KEEP_ALIVE_MS).once('close', () => this.#forget(origin, socket));
    if (this.#freeSlots < 0) this.#evict();
  }

  /**
   * Closes a connection of the remote address that has the most connections to one listener. It picks the newest, so
   * that established connections survive.
   */
  #evict(): void {
    const [origin, { listener, sockets }] = this.#byOrigin
      .entries()
      .reduce((a, b) => (b[1].sockets.length >= a[1].sockets.length ? b : a));
    countRefusal(listener, 'tooManyConnections');
    for (const newest of sockets.slice(-1)) this.#forget(origin, newest.destroy());
  }

  #forget(origin: string, socket: Socket): void {
    const sockets = this.#byOrigin.get(origin)?.sockets ?? [];
    const at = sockets.lastIndexOf(socket);
    if (at === -1) return;
    sockets.splice(at, 1);
    this.#freeSlots += 1;
    if (sockets.length === 0) this.#byOrigin.delete(origin);
  }
}

let shared: Admission | null = null;

/** Applies the connection limit to a server. All listeners share one limit, because they share the file descriptors. */
export function limitConnections(server: Server, listener: ListenerKind): void {
  // The limit is read now, because the first connection may take the last free descriptor.
  shared ??= new Admission(Math.min(CONNECTIONS_MAX, descriptorsMax() * DESCRIPTORS_SHARE));
  const admission = shared;
  server.on('connection', (socket) => admission.admit(socket, listener));
}
