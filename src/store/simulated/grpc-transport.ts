/**
 * Both ends of gRPC on a simulated connection: concurrent calls with encoded messages and a status, without HTTP/2 and
 * its flow control. The client uses it for watches, status and large responses, and until it has a native connection.
 */

import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { failureFromText } from '../api/calls/status-texts.ts';
import { status } from '../api/status-codes.ts';
import { type WatchCreate, type WatchResponse, watchService } from '../api/watch_pb.ts';
import type { Call, CallOutcome, Endpoint, OnWatchOpen } from '../client/backends/endpoint.ts';
import { Failure, type MethodTable } from '../server/transport/call.ts';
import { MemoryCall } from '../server/transport/memory-call.ts';
import type { Connection, Connections } from './connection.ts';
import type { Incarnation } from './incarnation.ts';

/** A call with its first request message. */
interface CallRequest {
  readonly path: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: Uint8Array;
  /** Whether the client half-closes the call after the message. A watch stays open. */
  readonly isLast: boolean;
}

type CallResponse =
  | { readonly type: 'message'; readonly body: Uint8Array }
  /** `failure` is null for the status OK. */
  | { readonly type: 'end'; readonly failure: Pick<Failure, 'code' | 'details' | 'outcome'> | null };

export type ClientFrame =
  | { readonly type: 'call'; readonly id: number; readonly request: CallRequest }
  /** A subsequent request message on an open watch stream. */
  | { readonly type: 'message'; readonly id: number; readonly body: Uint8Array }
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'ping' };

export type ServerFrame =
  { readonly type: 'response'; readonly id: number; readonly response: CallResponse } | { readonly type: 'pong' };

const CANCELLED = new Failure(status.CANCELLED, 'the client cancelled the call');

export function serveGrpc(connections: Connections, methods: MethodTable, port?: number): void {
  connections.listen<ServerFrame, ClientFrame>(
    'grpc',
    (connection) => {
      const calls = new Map<number, MemoryCall>();
      const start = (id: number, { path, headers, body, isLast }: CallRequest): void => {
        const respond = (response: CallResponse): void => connection.send({ type: 'response', id, response });
        const call = new MemoryCall(connection, headers, {
          needsDrain: false,
          write: (message) => respond({ type: 'message', body: message }),
          end: (failure) => {
            calls.delete(id);
            respond({ type: 'end', failure: failure && { ...failure } });
          },
        });
        calls.set(id, call);
        methods.dispatch(path, call);
        call.receive(body);
        if (isLast) call.onEnd();
      };
      connection.onMessage = (frame) => {
        if (frame.type === 'call') start(frame.id, frame.request);
        else if (frame.type === 'message') calls.get(frame.id)?.receive(frame.body);
        else if (frame.type === 'cancel') calls.get(frame.id)?.end(CANCELLED);
        else connection.send({ type: 'pong' });
      };
      connection.onClosed = () => {
        for (const call of calls.values()) call.end(CANCELLED);
      };
    },
    port,
  );
}

/**
 * Interval between keepalive pings. Simulated connections do not retransmit, and a lost packet is noticed only when a
 * later one arrives. Pings ensure that a later packet is sent soon.
 */
const PING_INTERVAL_MS = 1_000;
/**
 * The connection is closed after this many unanswered pings. At one ping a second, that matches the 15 seconds after
 * which a real client's gRPC keepalive gives up.
 */
const UNANSWERED_PINGS_MAX = 15;
/** Minimum time between a failed connection attempt and the next one. */
const RECONNECT_BACKOFF_MS = 50;
const CONNECTION_LOST: CallResponse = {
  type: 'end',
  failure: new Failure(status.UNAVAILABLE, 'the connection was lost', {
    type: 'unknown',
    why: 'the connection was lost',
  }),
};

/** A client's gRPC connection to one simulated member. It connects on first use, and again after losing the connection. */
export class SimulatedEndpoint implements Endpoint {
  readonly address: string;
  /** Null if none of the store's own members has the address. An embedded member may have it. */
  readonly #member: NodeId | null;
  readonly #incarnation: Incarnation;
  /** The response listener of each open call. */
  readonly #calls = new Map<number, (response: CallResponse) => void>();
  #connection: Connection<ClientFrame, ServerFrame> | null = null;
  /** Resolves with true at the first response on the current connection, or with false if it closes before that. */
  #handshake: Promise<boolean> = Promise.resolve(false);
  #backoffEndsAtMs = Number.NEGATIVE_INFINITY;
  #unansweredPings = 0;
  /** Null while no call is open. */
  #stopPings: (() => void) | null = null;
  #nextId = 1;
  #isConnected = false;
  #isClosed = false;

  constructor(address: string, member: NodeId | null, incarnation: Incarnation) {
    this.address = address;
    this.#member = member;
    this.#incarnation = incarnation;
  }

  isBackingOff(): boolean {
    return this.#incarnation.clock.now() < this.#backoffEndsAtMs;
  }

  backedOff(waitMs: number): Promise<void> {
    const { clock } = this.#incarnation;
    return clock.wait(Math.min(waitMs, this.#backoffEndsAtMs - clock.now()));
  }

  async connected(waitMs: number): Promise<boolean> {
    if (this.#isConnected) return true;
    if (this.#isClosed) return false;
    const target =
      this.#member === null ? this.#incarnation.locate(this.address) : { machine: this.#member, port: undefined };
    if (target === null) {
      this.#backoffEndsAtMs = this.#incarnation.clock.now() + RECONNECT_BACKOFF_MS;
      return false;
    }
    const connection = this.#connection ?? this.#dial(target.machine, target.port);
    // Close the connection on timeout. Its first packet may have been lost and is never retransmitted, so the next call
    // must dial again.
    const cancelTimeout = this.#incarnation.clock.after(waitMs, () => connection.close());
    return this.#handshake.finally(cancelTimeout);
  }

  send<Reply>(call: Call<Reply>, waitMs: number, signal: AbortSignal | undefined): Promise<CallOutcome<Reply>> {
    const { path, body, reply, token = '' } = call;
    if (!this.#isConnected) return Promise.resolve({ type: 'notExecuted', why: 'the connection was lost' });
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        cancelTimeout();
        cancelCall();
        signal?.removeEventListener('abort', abort);
      };
      const abort = (): void => {
        finish();
        reject(signal?.reason);
      };
      const cancelTimeout = this.#incarnation.clock.after(waitMs, () => {
        finish();
        resolve({ type: 'unknown', why: `no response within ${waitMs} ms` });
      });
      const cancelCall = this.#start({ path, headers: tokenHeaders(token), body, isLast: true }, (response) => {
        finish();
        if (response.type === 'message') return resolve({ type: 'reply', reply: reply.decode(response.body) });
        const { failure } = response;
        if (failure === null) resolve({ type: 'unknown', why: 'the server ended the call without a response' });
        else resolve(failure.outcome ?? failureFromText(failure.code, failure.details, body.length));
      });
      signal?.addEventListener('abort', abort, { once: true });
    });
  }

  async *watch(
    request: WatchCreate,
    signal: AbortSignal,
    token: string,
    onOpen?: OnWatchOpen,
  ): AsyncGenerator<WatchResponse> {
    signal.throwIfAborted();
    if (!this.#isConnected) throw new Error('the connection was lost');
    const { path, request: requestCodec, response: responseCodec } = watchService.watch;
    const headers = tokenHeaders(token).set('hasleader', 'true');
    const unread: CallResponse[] = [];
    let arrived = Promise.withResolvers<void>();
    const id = this.#nextId;
    const cancelCall = this.#start({ path, headers, body: requestCodec.encode(request), isLast: false }, (response) => {
      unread.push(response);
      arrived.resolve();
    });
    onOpen?.(() => {
      const body = requestCodec.encode({ type: 'progress' });
      if (this.#calls.has(id)) this.#connection?.send({ type: 'message', id, body });
    });
    const abort = (): void => {
      cancelCall();
      arrived.resolve();
    };
    signal.addEventListener('abort', abort, { once: true });
    try {
      for (;;) {
        await arrived.promise;
        arrived = Promise.withResolvers();
        signal.throwIfAborted();
        for (const response of unread.splice(0)) {
          if (response.type === 'end') throw new Error(response.failure?.details ?? 'the server ended the watch');
          yield responseCodec.decode(response.body);
        }
      }
    } finally {
      signal.removeEventListener('abort', abort);
      cancelCall();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#connection?.close();
  }

  #dial(member: NodeId, port: number | undefined): Connection<ClientFrame, ServerFrame> {
    const connection = this.#incarnation.connections.dial<ClientFrame, ServerFrame>(member, 'grpc', port);
    const handshake = Promise.withResolvers<boolean>();
    connection.onMessage = (frame) => {
      this.#isConnected = true;
      this.#unansweredPings = 0;
      handshake.resolve(true);
      if (frame.type === 'response') this.#onResponse(frame.id, frame.response);
    };
    connection.onClosed = () => {
      if (!this.#isConnected) this.#backoffEndsAtMs = this.#incarnation.clock.now() + RECONNECT_BACKOFF_MS;
      this.#isConnected = false;
      this.#connection = null;
      handshake.resolve(false);
      for (const id of this.#calls.keys()) this.#onResponse(id, CONNECTION_LOST);
    };
    connection.send({ type: 'ping' });
    this.#connection = connection;
    this.#handshake = handshake.promise;
    return connection;
  }

  /** Starts a call, and returns a function that cancels it unless it has ended. */
  #start(request: CallRequest, onResponse: (response: CallResponse) => void): () => void {
    const connection = this.#connection;
    assert(connection !== null, `a call to ${this.address} must have a connection`);
    const id = this.#nextId;
    this.#nextId += 1;
    this.#calls.set(id, onResponse);
    if (this.#stopPings === null) this.#schedulePing(connection);
    connection.send({ type: 'call', id, request });
    return () => {
      if (this.#remove(id)) connection.send({ type: 'cancel', id });
    };
  }

  #onResponse(id: number, response: CallResponse): void {
    const listener = this.#calls.get(id);
    if (response.type === 'end') this.#remove(id);
    listener?.(response);
  }

  /** Removes an open call, and stops the pings if it was the last. Returns false if the call is not open. */
  #remove(id: number): boolean {
    if (!this.#calls.delete(id)) return false;
    if (this.#calls.size === 0) {
      this.#stopPings?.();
      this.#stopPings = null;
    }
    return true;
  }

  #schedulePing(connection: Connection<ClientFrame, ServerFrame>): void {
    this.#stopPings = this.#incarnation.clock.after(PING_INTERVAL_MS, () => {
      if (this.#unansweredPings >= UNANSWERED_PINGS_MAX) return connection.close();
      this.#unansweredPings += 1;
      connection.send({ type: 'ping' });
      this.#schedulePing(connection);
    });
  }
}

function tokenHeaders(token: string): Map<string, string> {
  return new Map(token === '' ? [] : [['token', token]]);
}
