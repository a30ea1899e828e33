import type { Socket } from 'node:net';
import { type PrivateSocket, withSocketPath } from '../../../runtimes/host/directory/private-socket.ts';
import type { ToMember } from '../../api/calls/native-messages.ts';
import { GrpcEndpoint } from '../../client/backends/grpc-endpoint.ts';
import type { ChannelListener, NativeChannel } from '../../client/backends/links.ts';
import { nativeChannel } from '../../client/connection.ts';

const GRPC_CONNECT_MS = 2_000;

/** One connection to one owner: a native channel and, from its first use, a gRPC connection that closes with it. */
export class OwnerConnection implements NativeChannel {
  readonly #listener: ChannelListener;
  /**
   * The native channel, or null while the socket is being dialled. Nothing is sent before the owner's first message.
   */
  #native: { readonly at: PrivateSocket; readonly channel: NativeChannel } | null = null;
  #grpc: GrpcEndpoint | null = null;
  /**
   * All open gRPC sockets. A connection that has run out of stream ids stays open beside its replacement until its
   * calls finish.
   */
  readonly #grpcSockets = new Set<Socket>();
  /**
   * Removes the socket path of `#grpc`, if it is temporary. The path must exist until then, because the endpoint
   * redials it for further watches.
   */
  #releasePath: (() => void) | null = null;
  #isClosed = false;

  constructor(listener: ChannelListener) {
    this.#listener = listener;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get backlogBytes(): number {
    return this.#native?.channel.backlogBytes ?? 0;
  }

  get receivedBytes(): number {
    return this.#native?.channel.receivedBytes ?? 0;
  }

  onDialled(at: PrivateSocket, socket: Socket): void {
    if (this.#isClosed || socket.destroyed) {
      socket.destroy();
      return this.close();
    }
    this.#native = { at, channel: nativeChannel(socket, { ...this.#listener, onClosed: () => this.close() }) };
  }

  send(message: ToMember): void {
    this.#native?.channel.send(message);
  }

  flush(): void {
    this.#native?.channel.flush?.();
  }

  ping(): void {
    this.#native?.channel.ping();
  }

  /** Returns a connected endpoint, or null if this attempt to connect has failed. Callers make one attempt at a time. */
  async connectGrpc(): Promise<GrpcEndpoint | null> {
    if (await this.#grpc?.connected(GRPC_CONNECT_MS)) return this.#grpc;
    this.#closeGrpc();
    if (this.#native === null || this.#isClosed) return null;
    const path = await this.#holdPath(this.#native.at);
    if (this.#isClosed) return null;
    const endpoint = new GrpcEndpoint(`unix:${path}`, null, { onLocalSocket: (socket) => this.#onGrpcSocket(socket) });
    this.#grpc = endpoint;
    return (await endpoint.connected(GRPC_CONNECT_MS)) ? endpoint : null;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#native?.channel.close(null);
    this.#closeGrpc();
    this.#listener.onClosed(false);
  }

  #holdPath(at: PrivateSocket): Promise<string> {
    const released = Promise.withResolvers<void>();
    this.#releasePath = released.resolve;
    return new Promise((resolve, reject) => {
      withSocketPath(at, (path) => {
        resolve(path);
        return released.promise;
      }).catch(reject);
    });
  }

  /**
   * Unrefs a gRPC socket permanently. grpc-js would keep the process alive while a watch is open, but an embedded store
   * does so only while a watch is being read.
   */
  #onGrpcSocket(socket: Socket): void {
    socket.unref().ref = () => socket;
    this.#grpcSockets.add(socket);
    socket.once('close', () => this.#grpcSockets.delete(socket));
  }

  #closeGrpc(): void {
    this.#grpc?.close();
    for (const socket of this.#grpcSockets) socket.destroy(); // ends the calls in flight
    this.#grpc = null;
    this.#releasePath?.();
  }
}
