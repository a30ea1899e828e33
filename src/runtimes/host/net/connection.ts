import type { Socket } from 'node:net';
import type { NodeId } from '../../../kernel/address.ts';
import { asError } from '../../../kernel/realms.ts';
import { FORMAT_UNNAMED } from '../directory/format.ts';
import { currentIncarnation } from '../directory/incarnations.ts';
import type { KnownPeers } from '../directory/known-peers.ts';
import { defer, Timeout } from '../time.ts';
import { checkCallerCertificate, onTlsFailure } from '../tls/tls.ts';
import { PREFACE } from './channel.ts';
import { type Frame, FrameReader, frameOf, sealFrame } from './frame.ts';
import {
  type ClusterNames,
  type Confirmation,
  decodeGreeting,
  encodeGreeting,
  GREETING_BYTES_MAX,
  type Greeting,
  type Handshake,
  type HandshakeDecision,
  type Hello,
  helloTo,
  isOtherCluster,
  type LocalNode,
  type Refusal,
  type Rejection,
  redactRefusal,
} from './handshake.ts';
import { OutdatedPeerError } from './release-check.ts';
import { writeParts } from './write.ts';

export interface ConnectionOptions {
  readonly own: LocalNode;
  readonly admit: (peer: Handshake) => HandshakeDecision;
  /** Called when a frame shows that the peer has accepted the handshake too. */
  readonly confirm: (peer: Hello) => Confirmation;
  /** Null for a node without a data directory, which cannot check incarnations. */
  readonly knownPeers: KnownPeers | null;
  /** The peer that this node dialed, or null for an accepted connection. */
  readonly dialled: NodeId | null;
  /** Whether a peer that connects must prove its identity with a certificate. */
  readonly checksCertificates: boolean;
  /** Returns the hosts in a peer's configured addresses. Empty if they are unknown. */
  readonly hostsOf: (peer: NodeId) => readonly string[];
  /**
   * Called when an incoming connection claims to come from a peer but cannot prove it. The transport then dials that
   * peer's configured address, to reach the real peer.
   */
  readonly onUnverified: (hello: Hello) => void;
  /**
   * If this node dials a peer because an unverified incoming connection used that peer's name: the incarnation name
   * from that connection's handshake. Sending it back proves this node's identity to the real peer. Otherwise empty.
   */
  readonly echo: string;
  /** This node's address, if it dialed an address that is not in its configuration. */
  readonly unlistedCaller: string | undefined;
  /** While this returns true, nothing is written after the handshake. */
  readonly isHeld?: () => boolean;
  readonly frameBytesMax: number;
  readonly onReady: (connection: Connection, peer: NodeId) => void;
  readonly onPayload: (peer: NodeId, payload: Buffer) => void;
  /** Called when part of a frame has arrived, and the rest is still in flight. */
  readonly onPartialFrame?: (peer: NodeId) => void;
  /** Called when the dialed peer belongs to another cluster. */
  readonly onForeign: (peer: NodeId, names: ClusterNames) => void;
  /** This node's client address, or empty if it serves no clients. */
  readonly clientAddress: string;
  /** Called when a dialed peer of this node's cluster permanently refuses it, or shows that it has lost data. */
  readonly onRefused: (refusal: Refusal) => void;
  /**
   * Called when an incoming connection turns out to come from a client instead of a peer. The callback takes over the
   * socket, and can read it from the first byte.
   */
  readonly onClient?: (connection: Connection, socket: Socket) => void;
  /** Called once, with the error, or with null after a normal close. */
  readonly onClosed: (connection: Connection, reason: Error | null) => void;
}

const FLUSH_DELAY_MS = 5;
/**
 * A connection is closed when nothing has arrived on it for this long. That tolerates event loop stalls of several
 * seconds, but detects a dead peer much sooner than TCP's own timeout of many minutes.
 */
const SILENCE_MS_MAX = 10_000;
const PING_AFTER_MS = 2_000;
/** Frames of at least this size are written without copying, and have lower priority than smaller frames. */
const LARGE_BYTES_MIN = 65_536;
/** Buffers of up to this average size are concatenated, which costs less than writing each to the socket. */
const JOINED_PART_BYTES_MAX = 2_048;
/**
 * After this many frames, the next chunk is read in the next event-loop turn. Node would otherwise read up to 2 MiB at
 * once.
 */
const FRAMES_PER_TURN = 2_048;
/**
 * The first four bytes of HTTP/2 (RFC 9113, 3.4), HTTP/1 and the native protocol. Read as a frame length, each exceeds
 * 500 MB, so they cannot be confused with a handshake.
 */
const CLIENT_PREFIXES = ['PRI ', 'GET ', 'HEAD', 'POST', PREFACE.toString('latin1', 0, 4)];
const NOT_A_MEMBER_CERTIFICATE =
  "its certificate is not a member certificate for the host in that member's peer address";
const PING = sealFrame([frameOf(new Uint8Array(0))]);

/** This node has closed a connection because nothing arrived on it within the timeout. */
export class SilenceError extends Error {
  constructor() {
    super(`timed out: nothing received for ${SILENCE_MS_MAX} ms`);
  }
}

/**
 * A TCP connection to a peer. Performs the handshake (handshake.ts), and then carries frames, batching small ones into
 * one write.
 */
export class Connection {
  /** The newest format that the peer can read, from its handshake. */
  format: number = FORMAT_UNNAMED;
  /** The name of the peer's incarnation, from its handshake. */
  incarnation = '';
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #reader = new FrameReader();
  #peer: NodeId | null = null;
  /** The peer's handshake, kept until the peer's first frame confirms it and its incarnation is recorded. */
  #unconfirmed: Hello | null = null;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  #flushTimer: NodeJS.Timeout | null = null;
  /**
   * Queue of large frames. Each is written only after the socket has drained, so a heartbeat waits behind at most one.
   */
  #large: Frame[] = [];
  #largeBytes = 0;
  #hasReceived = false;
  #turnFrames = 0;
  /**
   * True if this incoming connection could not prove which peer it comes from. It gets no reply. This node dials the
   * peer's configured address instead, and the real peer then closes this connection.
   */
  #isUnverified = false;
  #lastReceivedMs: number = performance.now();
  #lastSent: number = performance.now();
  #closed: { readonly reason: Error | null } | null = null;

  constructor(socket: Socket, options: ConnectionOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.setNoDelay(true);
    if (options.dialled !== null) onTlsFailure(socket, (why) => why !== null && this.close(new Error(why)));
    socket.on('drain', () => this.#writeLarge());
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', (error) => this.close(error));
    socket.on('close', () => this.close(null));
    if (options.dialled !== null) this.#greet(options.dialled);
  }

  /** When the last bytes arrived, also those of an incomplete frame. A `performance.now()` reading. */
  get lastReceivedMs(): number {
    return this.#lastReceivedMs;
  }

  /** Returns the number of buffered bytes that would be sent before this frame. */
  bytesBefore(frame: Frame): number {
    return this.#queuedBytes + this.#socket.writableLength + (isLarge(frame) ? this.#largeBytes : 0);
  }

  /** Queues a frame until the next `flush`. */
  send(frame: Frame): void {
    if (isLarge(frame)) {
      this.#large.push(frame);
      this.#largeBytes += frame.length;
    } else {
      this.#queue.push(...frame.parts);
      this.#queuedBytes += frame.length;
    }
  }

  /** Flushes after a short while, so that more frames can join those that are queued. */
  flushSoon(): void {
    this.#flushTimer ??= setTimeout(() => {
      this.#flushTimer = null;
      this.flush();
    }, FLUSH_DELAY_MS).unref();
  }

  flush(): void {
    if (this.#closed !== null || this.#options.isHeld?.()) return;
    if (this.#queue.length > 0) {
      const isJoined = this.#queue.length > 1 && this.#queuedBytes < JOINED_PART_BYTES_MAX * this.#queue.length;
      writeParts(this.#socket, isJoined ? [Buffer.concat(this.#queue)] : this.#queue);
      this.#queue = [];
      this.#queuedBytes = 0;
      this.#lastSent = performance.now();
    }
    this.#writeLarge();
  }

  #writeLarge(): void {
    while (this.#closed === null && !this.#socket.writableNeedDrain) {
      const frame = this.#large.shift();
      if (frame === undefined) return;
      this.#largeBytes -= frame.length;
      writeParts(this.#socket, frame.parts);
      this.#lastSent = performance.now();
    }
  }

  /** Called periodically. Pings an idle connection, and closes one on which nothing has arrived for too long. */
  check(): void {
    const now = performance.now();
    if (now - this.#lastReceivedMs > SILENCE_MS_MAX) this.close(new SilenceError());
    else if (this.#peer !== null && now - this.#lastSent > PING_AFTER_MS) {
      this.send(PING);
      this.flush();
    }
  }

  close(reason: Error | null): void {
    this.#end(reason, () => this.#socket.destroy());
  }

  /**
   * Sends a last frame, and waits until the peer has read it and closed the connection, or until the timeout. Closing
   * the socket at once could reset the connection before the peer reads.
   */
  async closeAfter(frame: Frame, timeoutMs: number): Promise<void> {
    if (this.#closed !== null) return;
    this.send(frame);
    this.flush();
    const timeout = new Timeout(timeoutMs, () => this.#socket.destroy(), true);
    const closed = new Promise((resolve) => this.#socket.once('close', resolve));
    this.#end(null, () => this.#socket.end());
    await closed;
    timeout.cancel();
  }

  #end(reason: Error | null, leave: () => void): void {
    if (this.#closed !== null) return;
    this.#closed = { reason };
    leave();
    this.#options.onClosed(this, reason);
  }

  #receive(chunk: Buffer): void {
    if (this.#closed !== null) return;
    if (
      !this.#hasReceived &&
      this.#options.onClient !== undefined &&
      CLIENT_PREFIXES.includes(chunk.toString('latin1', 0, 4))
    ) {
      return this.#handOverToClient(chunk, this.#options.onClient);
    }
    this.#hasReceived = true;
    // Data received during the handshake does not reset the timeout, so a slow sender cannot hold the connection open.
    if (this.#peer !== null) this.#lastReceivedMs = performance.now();
    const bytesMax = (): number => (this.#peer === null ? GREETING_BYTES_MAX : this.#options.frameBytesMax);
    try {
      for (const payload of this.#reader.read(chunk, bytesMax)) {
        if (this.#closed !== null) return;
        this.#turnFrames += 1;
        if (this.#peer === null) this.#onGreeting(decodeGreeting(payload));
        else this.#onFrame(this.#peer, payload);
      }
    } catch (error) {
      this.close(asError(error));
    }
    if (this.#closed === null && this.#peer !== null && this.#reader.heldBytes > 0)
      this.#options.onPartialFrame?.(this.#peer);
    if (this.#turnFrames < FRAMES_PER_TURN) return;
    this.#turnFrames = 0;
    this.#socket.pause();
    defer(() => this.#socket.resume());
  }

  #onFrame(peer: NodeId, payload: Buffer): void {
    const confirmation = this.#unconfirmed === null ? 'recorded' : this.#options.confirm(this.#unconfirmed);
    if (confirmation === 'superseded')
      throw new Error(`another incarnation of node "${peer}" has connected in the meantime`);
    if (confirmation === 'recorded') this.#unconfirmed = null;
    if (payload.length > 0) this.#options.onPayload(peer, payload);
  }

  #handOverToClient(first: Buffer, take: NonNullable<ConnectionOptions['onClient']>): void {
    this.#closed = { reason: null };
    this.#socket.removeAllListeners('data'); // the remaining listeners are no-ops once `#closed` is set
    this.#socket.pause().unshift(first);
    take(this, this.#socket);
  }

  #onGreeting(greeting: Greeting): void {
    const { dialled, knownPeers, checksCertificates, hostsOf } = this.#options;
    if (this.#isUnverified)
      throw new Error(
        'the connecting node has not proved its identity, and sent more data before the handshake was complete',
      );
    const hosts = greeting.type === 'hello' ? hostsOf(greeting.from) : [];
    const certificateProblem =
      dialled === null && checksCertificates ? checkCallerCertificate(this.#socket, hosts) : null;
    if (certificateProblem !== null) {
      const { cluster, clusterId } = greeting;
      this.#write({
        type: 'refused',
        cluster,
        clusterId,
        reason: NOT_A_MEMBER_CERTIFICATE,
        verdict: null,
        clientAddress: '',
      });
      return this.#end(new Error(certificateProblem), () => this.#socket.destroySoon());
    }
    const needsProof = dialled === null && !checksCertificates && knownPeers !== null;
    const decision = this.#options.admit({ type: 'handshake', greeting, expected: dialled, needsProof });
    switch (decision.type) {
      case 'accept':
        return this.#accept(decision.hello);
      case 'callBack':
        this.#isUnverified = true;
        return this.#options.onUnverified(decision.hello);
      case 'refuse':
        return this.#refuse(greeting, decision);
    }
  }

  #accept(hello: Hello): void {
    const { from, history, format = FORMAT_UNNAMED } = hello;
    this.#peer = from;
    this.#lastReceivedMs = performance.now();
    this.format = format;
    this.incarnation = currentIncarnation(history);
    this.#unconfirmed = hello;
    if (this.#options.dialled === null) this.#greet(from);
    this.#options.onReady(this, from);
    this.send(PING);
    this.flush();
  }

  /**
   * Ends a failed handshake. Finding that a peer belongs to another cluster can make this node shut down, so that is
   * reported only for connections that this node dialed.
   */
  #refuse(greeting: Greeting, { reason, verdict, ownRefusal, isOutdated }: Rejection): void {
    const { own, dialled, checksCertificates, clientAddress } = this.#options;
    const { node, names } = own;
    const isForeign = isOtherCluster(greeting, names);
    if (ownRefusal !== undefined) this.#options.onRefused(ownRefusal);
    if (dialled === null && verdict !== null) {
      const { cluster, clusterId } = greeting;
      this.#write({ type: 'refused', cluster, clusterId, reason, verdict, clientAddress });
    } else if (dialled === null) {
      const isKnown =
        checksCertificates && greeting.type === 'hello' && this.#options.hostsOf(greeting.from).length > 0;
      const disclosed = isKnown ? { ...names, reason } : redactRefusal(greeting, reason, own);
      this.#write({ type: 'refused', ...disclosed, verdict, clientAddress: '' });
      // The incoming connection names another cluster. Confirm that by dialing the peer's configured address. Only the
      // node whose name sorts last does so, or the two nodes would dial each other forever.
      if (isForeign && greeting.type === 'hello' && node > greeting.from) this.#options.onUnverified(greeting);
    } else if (isForeign) {
      this.#options.onForeign(dialled, greeting);
    }
    this.#end(isOutdated ? new OutdatedPeerError(reason) : new Error(reason), () => this.#socket.destroySoon());
  }

  #greet(to: NodeId): void {
    const { own, knownPeers, echo, unlistedCaller } = this.#options;
    const hello = helloTo(to, own, knownPeers?.lastSeen(to) ?? null);
    this.#write({ ...hello, echo, ...(unlistedCaller !== undefined && { unlistedCaller }) });
  }

  #write(greeting: Greeting): void {
    this.#socket.write(frameOf(encodeGreeting(greeting)));
  }
}

function isLarge(frame: Frame): boolean {
  return frame.length >= LARGE_BYTES_MIN;
}
