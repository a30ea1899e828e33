/**
 * Keeps one connection to one peer. Of two nodes, the one whose name sorts first dials, and retries with backoff.
 *
 * A firewall or NAT that forgets a connection drops its packets, and informs neither end. So a silent connection is
 * replaced, make-before-break:
 *
 *   1. After `SECOND_DIAL_AFTER_MS` of silence, the node dials a second connection. Messages still use the old one,
 *      because the peer may only be paused.
 *   2. The peer accepts the new connection, and closes the old one. That close may overtake the handshake's reply, so it
 *      counts as a disconnection only if the dial then fails.
 *   3. When the reply arrives, the node switches too. A dial is never abandoned because the old connection speaks again:
 *      the peer may already have accepted it.
 *
 * If two second dials cross, each side could close the connection that the other keeps. So the dial of the node that sorts
 * first wins: that node goes on with it after accepting the other's, and refuses the other's once its own is ready.
 *
 * Each side reads from only one connection at a time, and resends nothing. So a switch may lose the messages in flight,
 * but neither reorders nor duplicates any.
 */

import type { NodeId } from '../../../kernel/address.ts';
import { exponentialBackoff } from '../../../kernel/backoff.ts';
import type { Log } from '../log.ts';
import { defer } from '../time.ts';
import { type Connection, SilenceError } from './connection.ts';
import { type Endpoint, formatEndpoint } from './endpoint.ts';
import { OutdatedPeerError } from './release-check.ts';

/** The interval at which the transport calls `check`. */
export const CHECK_INTERVAL_MS = 1_000;
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 2_000;
/**
 * If the peer that sorts first has not connected for this long, this node dials it instead, to find out whether this node
 * has been removed from the cluster.
 */
const REVERSE_DIAL_AFTER_MS = 3_000;
/**
 * Retry delay after refusing an outdated peer. Only the dialing node is told why it is refused, so this node pauses
 * long enough for that peer to dial it, which every release does. An upgraded peer also dials without waiting for the
 * pause.
 */
const OUTDATED_RETRY_MS = 2 * REVERSE_DIAL_AFTER_MS;
/**
 * Silence after which a replacement connection is dialed. It exceeds the three seconds that may pass between pings on
 * an idle connection. It is low enough for a ten-second lease, which may have only 6.4 s left, to survive the silence
 * and the following election.
 */
const SECOND_DIAL_AFTER_MS = 4_000;
/**
 * Extra delay before the node whose name sorts last redials, so that it does so only if the peer has not noticed the
 * silence.
 */
const REVERSE_SECOND_DIAL_DELAY_MS = 500;
/**
 * How long to wait for the reply to a redial after the old connection has closed. The peer replies before it closes, so
 * the reply cannot be far behind.
 */
const REPLY_AFTER_CLOSE_MS_MAX = 2_000;

/** Bytes sent to and received from one peer, and the number of messages to it that were dropped. */
export type Traffic = Record<'sentBytes' | 'receivedBytes' | 'dropped', number>;

/** What the transport provides to its links. */
export interface LinkTransport {
  readonly node: NodeId;
  isClosed(): boolean;
  /** Starts a connection. The link later gets `onReady` or `onClosed` for it. */
  dial(peer: NodeId, endpoint: Endpoint): Connection;
  /** Called when the connection has ended, and no other to the same incarnation has replaced it. */
  onDisconnected(peer: NodeId): void;
  readonly log: Log;
}

export class PeerLink {
  readonly node: NodeId;
  readonly traffic: Traffic = { sentBytes: 0, receivedBytes: 0, dropped: 0 };
  endpoints: readonly Endpoint[] = [];
  connection: Connection | null = null;
  /** The peer's incarnation on the latest connection, or null if there has been none since this node started. */
  incarnation: string | null = null;
  /**
   * The incarnation name from an unverified incoming connection that claimed to be this peer. This node sends it back
   * when it dials the peer, as proof of its own identity.
   */
  echo = '';
  readonly #transport: LinkTransport;
  readonly #dialsFirst: boolean;
  #dialling: Connection | null = null;
  /**
   * Whether `#dialling` is a redial that replaces a silent connection. If `connection` is then null, its close has not
   * been reported yet.
   */
  #isReplacing = false;
  /** When this node's redial last replaced the connection. A `performance.now()` reading. */
  #replacedAtMs: number = Number.NEGATIVE_INFINITY;
  /** Number of consecutive failed dials. It selects the next endpoint, and the backoff. */
  #failures = 0;
  #nextDial: NodeJS.Timeout | undefined;
  #lastReason = '';
  /** When the last connection to this peer, or the last attempt to connect, ended. A `performance.now()` reading. */
  #lostAtMs: number = performance.now();
  /** Set while `contact` waits for this peer. */
  #onAnswer: ((isAccepted: boolean) => void) | null = null;

  constructor(node: NodeId, transport: LinkTransport) {
    this.node = node;
    this.#transport = transport;
    this.#dialsFirst = transport.node < node;
  }

  setEndpoints(endpoints: readonly Endpoint[]): void {
    // While connected, compare only the peer's first address, so that a change of its fallback addresses keeps the
    // connection open. A closed connection could be mistaken for a crash of the leader.
    const counted = (all: readonly Endpoint[]) =>
      (this.connection === null ? all : all.slice(0, 1)).map(formatEndpoint).join();
    const isMoved = counted(endpoints) !== counted(this.endpoints);
    this.endpoints = endpoints;
    if (!isMoved) return;
    // Reset the count, so that earlier failed redials do not make the link skip the new address.
    if (this.connection !== null) this.#failures = 0;
    if (this.#dialsFirst) this.dial();
  }

  /**
   * Dials the peer, and resolves to whether it accepts this node. False after a failure at all addresses, or after
   * `endContact`.
   */
  async contact(): Promise<boolean> {
    if (this.connection !== null || this.endpoints.length === 0) return this.connection !== null;
    const answer = Promise.withResolvers<boolean>();
    this.#onAnswer = answer.resolve;
    if (this.#dialling === null) this.dial();
    return answer.promise;
  }

  endContact(isAccepted: boolean): void {
    this.#onAnswer?.(isAccepted);
    this.#onAnswer = null;
  }

  /** Dials the peer, and gives up the present connection and any earlier dial. */
  dial(): void {
    const dialling = this.#dialNextEndpoint();
    if (dialling === null) return;
    const isCloseUnreported = this.#isCloseUnreported;
    this.#setDialling(dialling);
    if (isCloseUnreported) this.#transport.onDisconnected(this.node);
    this.connection?.close(null);
  }

  /**
   * Returns whether an incoming connection is a redial that the peer abandoned when it accepted this node's redial. The
   * peer would start another only after a new period of silence.
   */
  isAbandonedDial(incarnation: string): boolean {
    const isJustReplaced = this.connection !== null && performance.now() - this.#replacedAtMs < SECOND_DIAL_AFTER_MS;
    return this.#dialsFirst && isJustReplaced && incarnation === this.incarnation;
  }

  onReady(connection: Connection): void {
    const before = this.connection;
    const isReplacement = before !== null || this.#isCloseUnreported;
    if (isReplacement && connection.incarnation !== this.incarnation) this.#transport.onDisconnected(this.node);
    clearTimeout(this.#nextDial);
    this.connection = connection;
    this.incarnation = connection.incarnation;
    this.#failures = 0;
    this.#lastReason = '';
    this.endContact(true);
    if (this.#isReplacing && connection === this.#dialling) this.#replacedAtMs = performance.now();
    const keepsOwnDial = this.#isReplacing && this.#dialsFirst && connection !== this.#dialling;
    if (!keepsOwnDial) this.#setDialling(null);
    before?.close(null);
    this.#transport.log(`connected to node "${this.node}"`, { level: 'info', event: 'peerConnected', peer: this.node });
  }

  /** Handles the close of a connection or dial. Ignores one that does not belong to this link, or no longer does. */
  onClosed(connection: Connection, reason: Error | null): void {
    if (connection === this.connection) this.#onConnectionClosed(reason);
    else if (connection === this.#dialling) this.#onDialFailed(reason);
  }

  check(): void {
    this.connection?.check();
    this.#dialling?.check();
    const lostMs = performance.now() - this.#lostAtMs;
    if (this.#dialling !== null) {
      if (this.#isCloseUnreported && lostMs > REPLY_AFTER_CLOSE_MS_MAX) this.#dialling.close(null);
    } else if (this.connection !== null) this.#watchSilence(this.connection);
    else if (!this.#dialsFirst && lostMs > REVERSE_DIAL_AFTER_MS) this.dial();
  }

  /** Closes the link without reporting a disconnection. */
  close(): void {
    const { connection } = this;
    this.connection = null;
    this.endContact(false);
    clearTimeout(this.#nextDial);
    this.#setDialling(null);
    connection?.close(null);
  }

  get #isCloseUnreported(): boolean {
    return this.#isReplacing && this.connection === null;
  }

  #dialNextEndpoint(): Connection | null {
    const endpoint = this.endpoints[this.#failures % this.endpoints.length];
    if (this.#transport.isClosed() || endpoint === undefined) return null;
    clearTimeout(this.#nextDial);
    return this.#transport.dial(this.node, endpoint);
  }

  /** Replaces the pending dial, and closes the previous one unless it has become the connection. */
  #setDialling(dialling: Connection | null): void {
    const before = this.#dialling;
    this.#dialling = dialling;
    this.#isReplacing = false;
    if (before !== this.connection) before?.close(null);
  }

  #scheduleDial(delayMs: number, dial: () => void): void {
    clearTimeout(this.#nextDial);
    this.#nextDial = setTimeout(dial, delayMs);
  }

  /**
   * Schedules a redial for a silent connection. Sets a timer only if it is due before the next check, so a healthy link
   * causes no wake-up.
   */
  #watchSilence(connection: Connection): void {
    const { lastReceivedMs } = connection;
    const silenceMsMax = SECOND_DIAL_AFTER_MS + (this.#dialsFirst ? 0 : REVERSE_SECOND_DIAL_DELAY_MS);
    const leftMs = lastReceivedMs + silenceMsMax - performance.now();
    if (leftMs >= CHECK_INTERVAL_MS) {
      this.#failures = 0;
      return;
    }
    const dialIfStillSilent = (): void => {
      const isUnchanged = this.connection === connection && this.#dialling === null;
      if (isUnchanged && connection.lastReceivedMs === lastReceivedMs) this.#dialSecond(silenceMsMax);
    };
    // Defer the dial: after a pause of this process, timers fire before the data that arrived meanwhile is read.
    this.#scheduleDial(Math.max(0, leftMs), () => defer(dialIfStillSilent));
  }

  #dialSecond(silenceMs: number): void {
    this.#dialling = this.#dialNextEndpoint();
    this.#isReplacing = this.#dialling !== null;
    if (!this.#isReplacing || this.#failures > 0) return;
    this.#transport.log(`nothing received from node "${this.node}" for ${silenceMs} ms: dialing a second connection`, {
      level: 'warn',
      event: 'peerSilent',
      peer: this.node,
    });
  }

  #onConnectionClosed(reason: Error | null): void {
    this.connection = null;
    this.#failures = 0;
    this.#lostAtMs = performance.now();
    if (this.#isReplacing) {
      if (!(reason instanceof SilenceError)) return;
      // The redial has had no reply either. The network may have lost it, so dial again instead of waiting for its
      // timeout.
      this.#setDialling(null);
    }
    this.#transport.onDisconnected(this.node);
    this.#onLost(reason);
  }

  #onDialFailed(reason: Error | null): void {
    const isCloseUnreported = this.#isCloseUnreported;
    this.#setDialling(null);
    if (isCloseUnreported) this.#transport.onDisconnected(this.node);
    if (this.connection === null) this.#onLost(reason);
    else this.#failures += 1; // the next check dials again, if the connection is still silent
  }

  #onLost(error: Error | null): void {
    const { node } = this;
    this.#lostAtMs = performance.now();
    if (this.#transport.isClosed()) return;
    const reason = error?.message ?? 'the other side closed the connection';
    // Logged once per reason, not on every retry.
    if (reason !== this.#lastReason)
      this.#transport.log(`no connection to node "${node}": ${reason}`, {
        level: 'warn',
        event: 'peerLost',
        peer: node,
        reason,
      });
    this.#lastReason = reason;
    if (this.#dialling !== null) return;
    const backOffMs = exponentialBackoff(RETRY_MS_MIN, this.#failures, RETRY_MS_MAX);
    this.#failures += 1;
    if (this.#onAnswer !== null && this.#failures < this.endpoints.length) return this.dial();
    this.endContact(false);
    const delayMs = error instanceof OutdatedPeerError ? OUTDATED_RETRY_MS : backOffMs * (0.5 + Math.random() / 2);
    if (this.#dialsFirst) this.#scheduleDial(delayMs, () => this.dial());
  }
}
