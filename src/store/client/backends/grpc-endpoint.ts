import { once } from 'node:events';
import { isIP, type Socket } from 'node:net';
import type { ChannelCredentials, Client, experimental } from '@grpc/grpc-js';
import { VERSION } from '../../../kernel/version.ts';
import { type Endpoint as HostPort, parseEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { Credentials } from '../../../runtimes/host/tls/credentials.ts';
import { dial, onTlsFailure } from '../../../runtimes/host/tls/tls.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import type { Method } from '../../api/codec.ts';
import { Empty } from '../../api/header_pb.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import { type WatchCreate, type WatchResponse, watchService } from '../../api/watch_pb.ts';
import { localClock } from '../kv/clock.ts';
import { inBackground } from '../kv/traces.ts';
import { isResendable, isServiceError } from './call-failure.ts';
import type { Call, CallOutcome, ClientState, Endpoint, OnWatchOpen } from './endpoint.ts';
import { GrpcChannel } from './grpc-channel.ts';
import { grpc, LOOKUP_OPTION, type Lookup, loadGrpc, SCHEME } from './grpc-library.ts';
import { GrpcRedialer } from './grpc-redialer.ts';
import { describeProxyFailure, type HttpProxy, openTunnel, proxyFor } from './proxy.ts';
import { PING_INTERVAL_MS } from './silence-detector.ts';
import { pacedStreamEnds } from './stream-ends.ts';

/** Size of a TLS alert record. A TLS server sends no more than this to a client that connects without TLS. */
const ALERT_BYTES = 7;
/** HTTP/2's default window of 64 KiB would take 16 round trips for a value of 1 MB. */
const WINDOW_BYTES = 2 * 1024 * 1024;
/**
 * grpc-js's keepalive timeout. It matters only for a connection that a newer one has replaced, but that still has
 * calls.
 */
const PING_TIMEOUT_MS = 120_000;
/**
 * Maximum number of watches on a channel that accepts new calls, because a call that finds all HTTP/2 streams in use
 * would wait forever. A member allows 10,000 streams on a connection. Without the native protocol, a proxy may be in
 * between, and HTTP/2 lets it allow as few as 100 (RFC 9113, 6.5.2). nginx allows 128.
 */
const WATCHES_PER_CHANNEL = { native: 1_000, other: 100 };
/**
 * Maximum number of times that a `Resendable` call is resent. In a burst, several connections in a row can refuse it.
 */
const RESENDS_MAX = 8;
const LOCAL_PREFIX = 'unix:';
const MAY_WANT_TLS = 'the server closed the connection immediately: if it uses TLS, set the ca option';
const PROXY_UNREACHABLE = 'cannot be reached';

export interface GrpcEndpointOptions {
  /** Called with each new connection to a Unix socket. Required if the address is such a socket. */
  readonly onLocalSocket?: (socket: Socket) => void;
  /**
   * The client's shared connection state. Without it, the endpoint has one channel at a time, and never redials for a
   * healthier one.
   */
  readonly client?: ClientState;
}

/**
 * The gRPC channels to one address: usually one, which connects on first use, and is replaced when its connection is lost.
 *
 * A channel that is replaced is retired: it takes no new call, and closes after its last one. Closing it at once would
 * leave the outcome of its writes unknown.
 */
export class GrpcEndpoint implements Endpoint {
  readonly address: string;
  tlsFailure: string | null = null;
  readonly #credentials: Credentials | null;
  readonly #target: HostPort;
  readonly #onLocalSocket: ((socket: Socket) => void) | undefined;
  readonly #proxy: HttpProxy | null;
  /**
   * The HTTP proxy problem to report if the current connection attempt fails. It is updated as the attempt progresses,
   * and starts as "cannot be reached" because grpc-js does not tell us when the TCP connection to the proxy fails.
   */
  #proxyProblem: string = PROXY_UNREACHABLE;
  readonly #client: ClientState | undefined;
  readonly #redialer: GrpcRedialer<GrpcChannel> | undefined;
  readonly #streamInterceptor = pacedStreamEnds();
  /** The channels for new calls. The first that is below its watch limit is used. Empty before the first use. */
  #channels: GrpcChannel[] = [];
  /** The retired channels that still have open calls. */
  readonly #retired = new Set<GrpcChannel>();
  /** The channel that the redialer is trying out. */
  #candidate: GrpcChannel | null = null;
  /** The auth token of the latest call. */
  #token = '';
  /** The last result of `connected`. */
  #isConnected = false;
  #isClosed = false;

  /** @param address  `host:port`, or `unix:` and the path of a local socket */
  constructor(address: string, credentials: Credentials | null, { onLocalSocket, client }: GrpcEndpointOptions = {}) {
    this.#onLocalSocket = onLocalSocket;
    this.#credentials = credentials;
    this.address = address;
    const target = onLocalSocket === undefined ? parseEndpoint(address) : null;
    this.#target = target ?? { host: address, port: 0 };
    this.#proxy = target && proxyFor(target);
    this.#client = client;
    const host = {
      address,
      token: () => this.#token,
      openCandidate: () => this.#openCandidate(),
      onCandidateChecked: this.#onCandidateChecked.bind(this),
    };
    this.#redialer = client && new GrpcRedialer(host, client, localClock);
  }

  get proxyFailure(): string | null {
    if (this.#proxy === null || this.#channels.length === 0 || this.#isConnected) return null;
    if (this.tlsFailure !== null) return `through the proxy ${this.#proxy.description}`;
    return describeProxyFailure(this.#proxy, this.#target, this.#proxyProblem);
  }

  /** The channel for the next call, or undefined if it has yet to be created. */
  get #usable(): GrpcChannel | undefined {
    const watchesMax = this.#watchesPerChannel;
    return this.#channels.find(({ watches }) => this.#isClosed || watches < watchesMax);
  }

  get #watchesPerChannel(): number {
    return WATCHES_PER_CHANNEL[this.#client?.native === null ? 'other' : 'native'];
  }

  get #channel(): GrpcChannel {
    const usable = this.#usable;
    if (usable !== undefined) return usable;
    const channel = this.#createChannel();
    this.#channels.push(channel);
    return channel;
  }

  retire(): void {
    for (const channel of this.#channels) this.#retire(channel);
  }

  reconnect(): void {
    this.retire();
    for (const channel of this.#retired) void inBackground(() => this.#moveCallsIfFailing(channel));
  }

  /** Moves a channel's calls only if the channel is failing, because a moved watch may find its revision compacted. */
  async #moveCallsIfFailing(channel: GrpcChannel): Promise<void> {
    if (await this.#redialer?.isFailing(channel)) channel.moveCalls();
  }

  findLeader(): void {
    const channel = this.#usable;
    if (channel !== undefined) this.#check(channel);
  }

  /**
   * Checks a suspect channel, unless the native connection to this address is leaderless: that connection then redials,
   * and calls `reconnect` if it succeeds.
   */
  #onSuspect(channel: GrpcChannel): void {
    if (!this.#client?.native?.isLeaderlessAt(this.address)) this.#check(channel);
  }

  #check(channel: GrpcChannel): void {
    if (this.#isInUse(channel)) void inBackground(() => this.#redialer?.check(channel));
  }

  #isInUse(channel: GrpcChannel): boolean {
    return !this.#isClosed && this.#channels.includes(channel);
  }

  #openCandidate(): GrpcChannel {
    this.#candidate = this.#createChannel();
    return this.#candidate;
  }

  #onCandidateChecked(candidate: GrpcChannel, replaces: GrpcChannel | null): void {
    this.#candidate = null;
    if (replaces === null || !this.#isInUse(replaces)) return candidate.destroy();
    this.#channels.unshift(candidate);
    this.#retire(replaces);
    replaces.moveCalls();
  }

  #retire(channel: GrpcChannel): void {
    if (!this.#isInUse(channel)) return;
    this.#channels = this.#channels.filter((other) => other !== channel);
    this.#retired.add(channel);
    this.#closeIfDrained(channel);
  }

  #closeIfDrained(channel: GrpcChannel): void {
    if (channel.isIdle && this.#retired.delete(channel)) channel.destroy();
  }

  /**
   * Retires idle spare channels, but only once the first channel is at most half full, so that short-lived watches do
   * not cause a dial each.
   */
  #onCallEnded(channel: GrpcChannel): void {
    this.#closeIfDrained(channel);
    const [first] = this.#channels;
    if (first === undefined || first.watches > this.#watchesPerChannel / 2) return;
    for (const spare of this.#channels) if (spare !== first && spare.isIdle) this.#retire(spare);
  }

  #createChannel(): GrpcChannel {
    this.#redialer?.onDial();
    return new GrpcChannel({
      streamInterceptor: this.#streamInterceptor,
      createClient: (channel) => this.#createClient(channel),
      onSuspect: (channel) => this.#onSuspect(channel),
      // Retire the channel. After a lost connection, grpc-js would dial its cached address, which another cluster may
      // have taken. When a connection's 2^30 stream ids run out, grpc-js keeps it and fails every further call. The
      // channel's watches are not moved, because a resumed watch may find its revision compacted.
      onUnusable: (channel) => this.#retire(channel),
      onCallEnded: (channel) => this.#onCallEnded(channel),
    });
  }

  #createClient(channel: GrpcChannel): Client {
    const address = this.#proxy?.address ?? this.address;
    const lookUp = this.#lookupOf(address, channel);
    return new grpc.Client(lookUp === null ? address : `${SCHEME}:${address}`, this.#channelCredentials(channel), {
      [LOOKUP_OPTION]: lookUp,
      // Disable grpc-js's HTTP proxy support in favour of our own. grpc-js would send loopback connections through the
      // proxy too, and would not say why a proxy failed.
      'grpc.enable_http_proxy': 0,
      'grpc.default_authority': this.#onLocalSocket === undefined ? this.address : 'localhost',
      // Under `coterie etcd`, the user agent decides the format of a snapshot, and the size in a status.
      'grpc.primary_user_agent': `coterie/${VERSION}`,
      // This also turns off the transparent retries, which would send a write again after REFUSED_STREAM.
      'grpc.enable_retries': 0,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.min_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 1_000,
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
      'grpc-node.flow_control_window': WINDOW_BYTES,
      // Without keepalive pings, a watch could not tell an idle member from a dead machine. `SilenceDetector` times them.
      // Node sends no ping after a GOAWAY, and grpc-js then drops the connection. So a write that is still open on a
      // draining connection when a ping is due ends as `unknownOutcome`. No option of grpc-js prevents that.
      'grpc.keepalive_time_ms': PING_INTERVAL_MS,
      'grpc.keepalive_timeout_ms': PING_TIMEOUT_MS,
      // By default, grpc-js shares one connection (subchannel) between channels to the same address. They would then
      // also share its failures and reconnect backoff.
      'grpc.use_local_subchannel_pool': 1,
    });
  }

  /**
   * Returns the DNS lookup for an address, or null if grpc-js must resolve it, as for a member's URL without a port.
   */
  #lookupOf(address: string, channel: GrpcChannel): Lookup | null {
    if (this.#onLocalSocket !== undefined) return async () => [{ path: address.slice(LOCAL_PREFIX.length) }];
    const target = parseEndpoint(address);
    if (target === null) return null;
    if (isIP(target.host) !== 0) return async () => [target];
    return async () => (await channel.lookUp(target.host)).map((found) => ({ ...target, host: found.address }));
  }

  /**
   * Replaces grpc-js's TLS with our own handshake, which picks up renewed certificate files and reports why it failed.
   */
  #channelCredentials(channel: GrpcChannel): ChannelCredentials {
    const credentials = grpc.credentials.createInsecure();
    const connector = credentials._createSecureConnector({ path: this.address }, {});
    credentials._createSecureConnector = () => ({
      ...connector,
      connect: (socket) => this.#handshake(socket, channel),
    });
    return credentials;
  }

  async #handshake(socket: Socket, channel: GrpcChannel): Promise<experimental.SecureConnectResult> {
    const report = (tlsFailure: string | null): void => {
      if (!channel.isClosed) this.tlsFailure = tlsFailure;
    };
    report(null);
    this.#onLocalSocket?.(socket);
    if (this.#proxy !== null) await this.#tunnel(socket, this.#proxy);
    if (this.#credentials === null) {
      const proxyBytes = socket.bytesRead - socket.readableLength;
      socket.once('close', () => report(socket.bytesRead - proxyBytes <= ALERT_BYTES ? MAY_WANT_TLS : null));
      channel.onConnected(socket);
      return { socket, secure: false };
    }
    const secured = dial(this.#target, this.#credentials, { socket, ALPNProtocols: ['h2'] }).unref();
    onTlsFailure(secured, report);
    await Promise.race([once(secured, 'secureConnect'), once(secured, 'close')]);
    channel.onConnected(secured);
    return { socket: secured, secure: true };
  }

  async #tunnel(socket: Socket, proxy: HttpProxy): Promise<void> {
    if (this.#proxyProblem === PROXY_UNREACHABLE) this.#proxyProblem = 'does not answer';
    await openTunnel(socket.unref(), proxy, this.#target).catch((error: Error) => {
      this.#proxyProblem = error.message;
      throw error;
    });
    this.#proxyProblem = 'opened a tunnel in which no store answers';
  }

  isBackingOff(): boolean {
    return this.#usable?.isBackingOff() ?? false;
  }

  isConnecting(): boolean {
    return this.#usable?.isConnecting ?? false;
  }

  async backedOff(waitMs: number): Promise<void> {
    await this.#usable?.backedOff(waitMs);
  }

  async connected(waitMs: number): Promise<boolean> {
    if (grpc === undefined) await loadGrpc();
    const deadlineMs = localClock.now() + waitMs;
    while (!this.#isClosed) {
      const channel = this.#channel;
      const isConnected = await channel.connected(Math.max(0, deadlineMs - localClock.now()));
      if (channel !== this.#usable) continue;
      this.#isConnected = isConnected;
      if (isConnected) this.#proxyProblem = PROXY_UNREACHABLE;
      else this.#onSuspect(channel);
      return isConnected;
    }
    return false;
  }

  async send<Reply>(
    call: Call<Reply>,
    waitMs: number,
    signal: AbortSignal | undefined,
    busyWaitMs: number = waitMs,
  ): Promise<CallOutcome<Reply>> {
    const startMs = localClock.now();
    const leftOf = (totalMs: number): number => Math.max(1, Math.ceil(startMs + totalMs - localClock.now()));
    this.#token = call.token ?? this.#token;
    for (let resends = 0; ; resends += 1) {
      // Connect first, because a call that times out in grpc-js's queue would have an unknown outcome.
      const isConnected = this.#usable?.isReady || (await untilAborted(this.connected(leftOf(waitMs)), signal));
      signal?.throwIfAborted();
      if (!isConnected || this.#isClosed) return { type: 'notExecuted', why: 'cannot connect' };
      const outcome = await this.#channel.send(call, leftOf(waitMs), signal, leftOf(busyWaitMs));
      if (outcome.type !== 'resendable') return outcome;
      if (resends === RESENDS_MAX) return { type: 'notExecuted', why: outcome.why };
    }
  }

  watch(request: WatchCreate, signal: AbortSignal, token: string, onOpen?: OnWatchOpen): AsyncGenerator<WatchResponse> {
    return this.#stream(watchService.watch, request, signal, token, (send) =>
      onOpen?.(() => send({ type: 'progress' })),
    );
  }

  async *snapshot(signal: AbortSignal, token: string): AsyncGenerator<Uint8Array> {
    for await (const { blob } of this.#stream(maintenanceService.snapshot, Empty.of(), signal, token)) yield blob;
  }

  async *#stream<Q, S>(
    method: Method<Q, S>,
    request: Q,
    signal: AbortSignal,
    token: string,
    onOpen?: (send: (request: Q) => void) => void,
  ): AsyncGenerator<S> {
    this.#token = token;
    for (let resends = 0; ; resends += 1) {
      signal.throwIfAborted();
      if (this.#isClosed) throw new Error('the connection was closed');
      let hasBegun = false;
      try {
        for await (const message of this.#channel.stream(method, request, signal, token, onOpen)) {
          hasBegun = true;
          yield message;
        }
        return;
      } catch (error) {
        if (hasBegun || resends === RESENDS_MAX || !isServiceError(error) || !isResendable(error, true)) throw error;
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#redialer?.close();
    this.#candidate?.destroy();
    for (const channel of [...this.#channels, ...this.#retired]) channel.close();
  }
}
