/**
 * One end of a TCP connection (RFC 9293), with Linux's default timeouts and without congestion control.
 *   1. `syn`, `synAck` and `ack` open the connection. The server accepts it only on the third.
 *   2. Every segment is acknowledged at once. Segments that arrive early wait for the gap to fill.
 *   3. After a timeout the oldest unacknowledged segment is sent again, and the rest follow when it is acknowledged.
 *   4. `fin` closes one direction, and `rst` aborts both.
 * There is no TIME-WAIT state. A finished connection is forgotten, and the `rst` that answers a late segment is harmless,
 * because its receiver already has all of the data and the `fin`.
 */
import { exponentialBackoff } from '../../../kernel/backoff.ts';
import type { Endpoint } from './addresses.ts';
import { Deadline } from './deadline.ts';
import type { ControlSegment, Segment, TcpHeader } from './packet.ts';
import type { NetworkHost } from './stack.ts';

export const SEGMENT_BYTES_MAX: number = 64 * 1024;
const RECEIVE_BUFFER_BYTES = 256 * 1024;
const SEND_BUFFER_BYTES = 256 * 1024;
const RETRANSMIT_MAX_MS = 120_000;

/** The first retransmission timeout, and `tcp_syn_retries`, `tcp_synack_retries` and `tcp_retries2`. */
const RETRANSMISSION = {
  synSent: { firstMs: 1000, retries: 6 },
  synReceived: { firstMs: 1000, retries: 5 },
  established: { firstMs: 200, retries: 15 },
} as const;

export type TcpError = 'ECONNREFUSED' | 'ECONNRESET' | 'EPIPE' | 'ETIMEDOUT';

export interface KeepAlive {
  readonly idleMs: number;
  readonly intervalMs: number;
  readonly probes: number;
}

export interface TcpRoute {
  /** The machine at the other end. */
  readonly peer: string;
  readonly id: number;
  readonly local: Endpoint;
  readonly remote: Endpoint;
}

/** Data at an offset of the stream, or the `fin` if `bytes` is null. */
interface Piece {
  readonly sequence: number;
  readonly bytes: Uint8Array | null;
}

function endOf({ sequence, bytes }: Piece): number {
  return sequence + (bytes?.length ?? 1);
}

export class TcpConnection {
  readonly route: TcpRoute;
  state: keyof typeof RETRANSMISSION | 'closed';
  /** Why the connection failed, until a read or write reports it. */
  error: TcpError | null = null;
  /** Whether all of the peer's data and its `fin` have arrived. */
  hasPeerFinished = false;
  /**
   * Called inside the simulator when the state, the readable data or the free space in the send buffer may have
   * changed.
   */
  onChange: () => void = () => undefined;
  readonly #host: NetworkHost;
  readonly #forget: () => void;
  #acceptance: number | undefined;

  readonly #unsent: Piece[] = [];
  readonly #unacknowledged: Piece[] = [];
  /** Offsets in the outgoing stream: acknowledged <= sent <= written. */
  #acknowledged = 0;
  #sent = 0;
  #written = 0;
  #peerWindowEnd = RECEIVE_BUFFER_BYTES;
  #isShutDown = false;
  readonly #retransmission: Deadline;
  /** Timeouts since the last progress, which set the backoff. */
  #timeoutCount = 0;
  /** Retransmissions and probes since the last packet from the peer. */
  #unansweredCount = 0;

  /** Pieces that arrived ahead of a gap, by offset. */
  readonly #early = new Map<number, Piece>();
  readonly #readable: Uint8Array[] = [];
  /** Offsets in the incoming stream, without the `fin`: read <= received. */
  #read = 0;
  #received = 0;
  #advertisedWindowEnd = RECEIVE_BUFFER_BYTES;
  /** Whether the program has closed its socket. The kernel still delivers what was written. */
  #isOrphan = false;

  #keepAlive: KeepAlive | null = null;
  readonly #keepAliveDeadline: Deadline;

  /** @param forget  called once the connection needs no more packets */
  constructor(host: NetworkHost, route: TcpRoute, state: 'synSent' | 'synReceived', forget: () => void) {
    this.#host = host;
    this.route = route;
    this.state = state;
    this.#forget = forget;
    if (state === 'synReceived') this.#acceptance = host.random.next();
    this.#retransmission = new Deadline(host, () => this.#onRetransmissionTimeout());
    this.#keepAliveDeadline = new Deadline(host, () => this.#onKeepAliveTimeout());
    this.#retransmit();
    this.#setRetransmission();
  }

  get readableBytes(): number {
    return this.#received - this.#read;
  }

  /**
   * Sends as much as fits in the send buffer, and returns the number of bytes accepted. Retains `bytes` without
   * copying.
   */
  write(bytes: Uint8Array): number {
    let taken = 0;
    while (taken < bytes.length && this.#written - this.#acknowledged < SEND_BUFFER_BYTES) {
      const part = bytes.length <= SEGMENT_BYTES_MAX ? bytes : bytes.slice(taken, taken + SEGMENT_BYTES_MAX);
      this.#append(part);
      taken += part.length;
    }
    return taken;
  }

  /** Removes `count` of the readable bytes, and returns them in a buffer of their own. */
  read(count: number): Uint8Array<ArrayBuffer> {
    const bytes = new Uint8Array(count);
    for (let filled = 0; filled < count;) {
      const first = this.#readable.shift();
      if (first === undefined) throw new RangeError(`cannot read ${count} bytes: only ${filled} have arrived`);
      const part = first.subarray(0, count - filled);
      if (part.length < first.length) this.#readable.unshift(first.subarray(part.length));
      bytes.set(part, filled);
      filled += part.length;
    }
    this.#read += count;
    const openedBytes = this.#read + RECEIVE_BUFFER_BYTES - this.#advertisedWindowEnd;
    if (this.state === 'established' && openedBytes >= RECEIVE_BUFFER_BYTES / 2) this.#control('ack');
    return bytes;
  }

  /** Sends `fin` after the data written so far. */
  shutDown(): void {
    if (this.#isShutDown || this.state !== 'established') return;
    this.#isShutDown = true;
    this.#append(null);
  }

  /** Closes the socket. Unread data makes that a reset (RFC 2525, section 2.17). */
  close(): void {
    this.onChange = () => undefined;
    if (this.state !== 'established' || this.readableBytes > 0) return this.reset();
    this.#isOrphan = true;
    this.setKeepAlive(null);
    this.shutDown();
    this.#finishIfDone();
  }

  reset(): void {
    if (this.state === 'established') this.#control('rst', { sequence: this.#sent });
    this.#finish();
  }

  /** Breaks the connection at both ends, as a proxy or firewall between them does. */
  break(): void {
    if (this.state !== 'established') return;
    this.#control('rst', { sequence: this.#sent });
    this.#fail('ECONNRESET');
  }

  setKeepAlive(keepAlive: KeepAlive | null): void {
    this.#keepAlive = keepAlive;
    if (keepAlive === null) this.#keepAliveDeadline.clear();
    else if (this.state === 'established') this.#keepAliveDeadline.set(keepAlive.idleMs);
  }

  receive(packet: Segment | ControlSegment): void {
    const flag = packet.type === 'control' ? packet.flag : null;
    if (flag === 'rst') return this.#onReset(packet.sequence);
    if (flag === 'syn') return this.state === 'synReceived' ? this.#control('synAck') : undefined;
    this.#acceptance ??= packet.acceptance;
    // A late copy of the `syn` has opened a second connection at the server, which must never be established.
    if (packet.acceptance !== this.#acceptance) return this.state === 'synReceived' ? this.#finish() : undefined;
    if (this.state !== 'established') {
      this.state = 'established';
      this.#timeoutCount = 0;
      this.#retransmission.cancel();
    }
    this.#unansweredCount = 0;
    this.setKeepAlive(this.#keepAlive);
    this.#onAcknowledgement(packet);
    if (packet.type === 'segment') this.#onPiece(packet);
    else if (flag === 'fin') this.#onPiece({ sequence: packet.sequence, bytes: null });
    else if (flag === 'synAck' || packet.isProbe) this.#control('ack');
    this.#finishIfDone();
    this.onChange();
  }

  #onReset(sequence: number): void {
    // The reset has overtaken data. A challenge ACK (RFC 5961) gives the data a round trip to arrive, and triggers a
    // new reset.
    if (sequence > this.#expected) return this.#control('ack', { isProbe: true });
    if (this.state === 'synSent') this.#fail('ECONNREFUSED');
    else this.#fail(this.hasPeerFinished ? 'EPIPE' : 'ECONNRESET');
  }

  #onAcknowledgement({ acknowledged, windowEnd }: TcpHeader): void {
    const hasProgressed = acknowledged > this.#acknowledged;
    const hasWindowOpened = windowEnd > this.#peerWindowEnd;
    this.#peerWindowEnd = Math.max(this.#peerWindowEnd, windowEnd);
    if (hasProgressed) {
      this.#acknowledged = acknowledged;
      const outstanding = this.#unacknowledged.findIndex((piece) => endOf(piece) > acknowledged);
      this.#unacknowledged.splice(0, outstanding === -1 ? this.#unacknowledged.length : outstanding);
      if (this.#timeoutCount > 0) for (const piece of this.#unacknowledged) this.#transmit(piece);
    }
    if (hasProgressed || (hasWindowOpened && this.#unacknowledged.length === 0)) {
      this.#timeoutCount = 0;
      this.#retransmission.clear();
    }
    this.#flush();
  }

  #onPiece(piece: Piece): void {
    if (piece.sequence >= this.#expected) {
      if (this.#isOrphan && piece.bytes !== null) return this.reset();
      this.#early.set(piece.sequence, piece);
    }
    for (let next = this.#early.get(this.#expected); next !== undefined; next = this.#early.get(this.#expected)) {
      this.#early.delete(next.sequence);
      if (next.bytes === null) {
        this.hasPeerFinished = true;
      } else {
        this.#readable.push(next.bytes);
        this.#received += next.bytes.length;
      }
    }
    this.#control('ack');
  }

  #onRetransmissionTimeout(): void {
    if (this.state === 'closed') return;
    if (this.#unansweredCount >= RETRANSMISSION[this.state].retries) return this.#fail('ETIMEDOUT');
    this.#unansweredCount += 1;
    this.#timeoutCount += 1;
    this.#retransmit();
    this.#setRetransmission();
  }

  #onKeepAliveTimeout(): void {
    if (this.#keepAlive === null || this.#retransmission.isSet) return;
    if (this.#unansweredCount >= this.#keepAlive.probes) {
      this.#control('rst');
      return this.#fail('ETIMEDOUT');
    }
    this.#unansweredCount += 1;
    this.#control('ack', { isProbe: true });
    this.#keepAliveDeadline.set(this.#keepAlive.intervalMs);
  }

  #append(bytes: Uint8Array | null): void {
    const piece = { sequence: this.#written, bytes };
    this.#unsent.push(piece);
    this.#written = endOf(piece);
    this.#flush();
  }

  /** Sends the queued data that fits in the peer's receive window. */
  #flush(): void {
    for (let piece = this.#unsent[0]; piece !== undefined; piece = this.#unsent[0]) {
      if (piece.bytes !== null && endOf(piece) > this.#peerWindowEnd) break;
      this.#unsent.shift();
      this.#unacknowledged.push(piece);
      this.#sent = endOf(piece);
      this.#transmit(piece);
    }
    if (this.#acknowledged < this.#written && !this.#retransmission.isSet) this.#setRetransmission();
  }

  #retransmit(): void {
    const oldest = this.#unacknowledged[0];
    if (this.state === 'synSent') this.#control('syn', { toAddress: this.route.remote.address });
    else if (this.state === 'synReceived') this.#control('synAck');
    else if (oldest === undefined) this.#control('ack', { isProbe: true });
    else this.#transmit(oldest);
  }

  #setRetransmission(): void {
    if (this.state === 'closed') return;
    const { firstMs } = RETRANSMISSION[this.state];
    this.#retransmission.set(exponentialBackoff(firstMs, this.#timeoutCount, RETRANSMIT_MAX_MS));
  }

  #transmit({ sequence, bytes }: Piece): void {
    if (bytes === null) this.#control('fin', { sequence });
    else this.#host.transmit(this.route.peer, { type: 'segment', ...this.#header(), sequence, bytes });
  }

  #control(flag: ControlSegment['flag'], fields?: Partial<ControlSegment>): void {
    this.#host.transmit(this.route.peer, { type: 'control', flag, ...this.#header(), sequence: 0, ...fields });
  }

  #header(): TcpHeader {
    this.#advertisedWindowEnd = this.#read + RECEIVE_BUFFER_BYTES;
    return {
      fromPort: this.route.local.port,
      toPort: this.route.remote.port,
      connection: this.route.id,
      acceptance: this.#acceptance,
      acknowledged: this.#expected,
      windowEnd: this.#advertisedWindowEnd,
    };
  }

  #finishIfDone(): void {
    const hasSentAll = this.#isShutDown && this.#acknowledged === this.#written;
    if (hasSentAll && (this.hasPeerFinished || this.#isOrphan)) this.#finish();
  }

  #fail(error: TcpError): void {
    this.error = error;
    this.#finish();
    this.onChange();
  }

  #finish(): void {
    this.state = 'closed';
    this.#retransmission.cancel();
    this.#keepAliveDeadline.cancel();
    this.#forget();
  }

  /** Offset of the next piece of the incoming stream. */
  get #expected(): number {
    return this.#received + (this.hasPeerFinished ? 1 : 0);
  }
}
