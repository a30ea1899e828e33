import { type Address, address } from '../../../kernel/address.ts';
import { exponentialBackoff } from '../../../kernel/backoff.ts';
import {
  type Echo,
  type FromQueue,
  type ToClient,
  type ToMember,
  type ToSession,
  VIEW_INTERVAL_MS,
  type View,
} from '../../api/calls/native-messages.ts';
import type { RandomSource } from '../../api/calls/pending-calls.ts';
import type { StoreErrorCode } from '../../api/command_pb.ts';
import { REQUEST_BYTES_DEFAULT } from '../../api/request-size.ts';
import type { Clock } from '../kv/clock.ts';
import { RefusedError } from '../kv/errors.ts';
import { inBackground } from '../kv/traces.ts';
import type { Login } from './login.ts';
import { MemberChoice } from './member-choice.ts';
import { checkClusterRelease } from './outdated-cluster.ts';
import { mayLeadToOthers, redialDelayMs, withJitter } from './redial.ts';
import type { RemoteBackend } from './remote.ts';

const REDIAL_MS_MIN = 25;
const REDIAL_MS_MAX = 1_000;
/**
 * Maximum reconnect backoff for a server that does not speak the native protocol, such as etcd. It is long because such
 * a server is unlikely to change, and may log every attempt.
 */
const REDIAL_OTHER_MS = 60_000;
/**
 * A connection is closed after this many liveness checks without a received byte. Counting checks instead of elapsed
 * time avoids blaming the member when this process was paused.
 */
const MISSED_CHECKS_MAX = 3;
/** Messages to a member are dropped while this many bytes are unsent. The session client retries them. */
const BACKLOG_BYTES_MAX = 32 * 1024 * 1024;
/** In a sharded store, the maximum number of discovered members to connect to. Any member can route to all shards. */
const DISCOVERED_MAX = 7;

/** What the native client needs from its machine. `connect()` supplies sockets, and `simulate()` a simulated network. */
export interface NativeTransport extends RandomSource {
  /** Starts connecting. Returns null if `at` is not a valid address. */
  dial(at: string, listener: ChannelListener): NativeChannel | null;
  /**
   * Like `Clock.after`, but for liveness checks and reconnects. These timers recur forever, so they must not count as
   * pending work that a caller is waiting for.
   */
  afterInBackground(ms: number, call: () => void): () => void;
}

/** A connection that delivers messages in order until it closes. */
export interface NativeChannel {
  /** Bytes that are queued but not sent yet. */
  readonly backlogBytes: number;
  /** Bytes received so far. Absent if messages arrive whole. */
  readonly receivedBytes?: number;
  /** Resolves when the DNS lookup has finished. Absent if there is no name to look up. */
  readonly resolved?: Promise<unknown>;
  send(message: ToMember): void;
  /** Sends the queued messages now, if the channel holds them until the end of the tick. */
  flush?(): void;
  /** Sends a keep-alive. */
  ping(): void;
  /** Disconnects, and calls `onClosed` before it returns. Does nothing if already closed. */
  close(reason: null): void;
}

export interface ChannelListener {
  onMessages(messages: readonly ToClient[]): void;
  onTlsFailure(why: string | null): void;
  /** Called once. `isOtherProtocol` is true if the server does not speak the native protocol. */
  onClosed(isOtherProtocol: boolean): void;
}

interface Link {
  readonly at: string;
  channel: NativeChannel | null;
  /** The member at this address, or null until it has sent its view on the current connection. */
  member: Address | null;
  /** The member's limit on the size of a request. */
  requestBytesMax: number;
  /** Whether a member of this cluster has responded at this address. */
  isVerified: boolean;
  /**
   * State of the connection. `refused` means that its login failed. Such a link reconnects only on demand instead of on
   * a timer, because each attempt makes the server compute an expensive password hash.
   */
  state: 'dialled' | 'loggingIn' | 'admitted' | 'refused';
  /** The auth token that this link logged in with. */
  token: string;
  failures: number;
  tlsFailure: string | null;
  missedChecks: number;
  /** The channel's `receivedBytes` at the last liveness check or message. */
  receivedBytes: number;
  /** Cancels the next liveness check or redial. */
  cancelTimer: () => void;
  /** Whether the last view on the current connection named no leader. */
  isLeaderless: boolean;
  /**
   * Why the connected member is too old for this client, or null if it is supported. An outdated member gets no
   * requests.
   */
  outdated: string | null;
  /** Whether a connection that was in service has failed since the last message. */
  isLost: boolean;
  /**
   * The redial for a member with a leader. Null unless this link's member is leaderless and its address may lead to
   * other members.
   */
  search: LeaderSearch | null;
}

/** Redials a link's address in search of a member that has a leader. The link stays in use meanwhile. */
interface LeaderSearch {
  /** The latest connection attempt. It carries no requests, and replaces the link once its member reports a leader. */
  standby: Link | null;
  cancelTimer: () => void;
}

export interface LinksOptions {
  readonly addresses: readonly string[];
  /** Whether to also connect to the addresses that members advertise. */
  readonly discover: boolean;
  /** Limit of the reconnect backoff. Default: one second. */
  readonly redialMsMax?: number;
  readonly transport: NativeTransport;
}

export interface LinksListener {
  onMessage(from: Address, message: ToSession | FromQueue): void;
  /**
   * Called when the reachable members or the choice among them change, or when the client learns whether they speak
   * the native protocol or only gRPC.
   */
  onChange(): void;
  /** Called when the member at this address stops responding although its connection is open. */
  onSilent(at: string): void;
  /** Called when the connection to the member at this address has failed. */
  onLost(at: string): void;
  /** Called when any connection has closed, for whatever reason. */
  onClosed(channel: NativeChannel): void;
  /** Called when a new connection to this address replaces a failed or leaderless one. */
  onReconnected(at: string): void;
  /** Called when a member at one of the user-supplied addresses reports a different cluster id than before. */
  onReplaced(): void;
  /** Called when a member rejects the login and no other member is reachable. */
  onRefused(code: StoreErrorCode): void;
  /** Called with each heartbeat of a member that is too old, while `isOutdated` is true. */
  onOutdated(): void;
}

/**
 * Maintains native-protocol connections to a cluster: to the given addresses, and to the members discovered through
 * them.
 */
export class Links {
  /**
   * The protocol to use with this cluster. It becomes `grpc` if the user-supplied addresses are unreachable or do not
   * speak the native protocol, and `native` as soon as one of them responds in the native protocol.
   */
  protocol: 'unknown' | 'native' | 'grpc' = 'unknown';
  /**
   * Counts changes of login: it is incremented whenever a connection logs in, or is closed in order to log in again.
   * `renew` uses it to see whether that has happened since a request was sent.
   */
  renewals = 0;
  /** The lowest request size limit among the connected members. Keeps its last value while no member is connected. */
  requestBytesMax: number = REQUEST_BYTES_DEFAULT;
  /** The quota of the member that has connected last, if it has one. */
  quotaBytes: number | undefined = undefined;
  readonly choice: MemberChoice;
  readonly #given: readonly string[];
  readonly #discovers: boolean;
  readonly #redialMsMax: number;
  readonly #transport: NativeTransport;
  readonly #clock: Clock;
  readonly #login: Login | null;
  readonly #listener: LinksListener;
  /** Links by address, with the given addresses first. */
  readonly #links = new Map<string, Link>();
  #reachable = new Map<Address, Link>();
  #clusterId = 0n;

  constructor(
    { addresses, discover, redialMsMax = REDIAL_MS_MAX, transport }: LinksOptions,
    { clock, login }: Pick<RemoteBackend, 'clock' | 'login'>,
    listener: LinksListener,
  ) {
    this.#given = addresses;
    this.#discovers = discover;
    this.#redialMsMax = redialMsMax;
    this.#transport = transport;
    this.#clock = clock;
    this.choice = new MemberChoice(clock, {
      sendEcho: (to, sentAtMs) => this.send(to, ['echo', sentAtMs]),
      isConnecting: () => this.isConnecting,
      onChange: () => listener.onChange(),
    });
    this.#login = login;
    this.#listener = listener;
  }

  /** The connected members, starting with the one for stale reads. */
  get reachable(): Address[] {
    return this.choice.members;
  }

  /** The client address of the member that serves stale reads. */
  get staleReadAddress(): string | undefined {
    const [member] = this.reachable;
    return member === undefined ? undefined : this.#reachable.get(member)?.at;
  }

  /** The user-supplied addresses, plus each discovered address at which a member of the same cluster has responded. */
  get addresses(): string[] {
    return [...this.#links.values()]
      .filter(({ at, isVerified }) => isVerified || this.#given.includes(at))
      .map(({ at }) => at);
  }

  /** Whether the first dial of any address is still waiting for the member's first message. */
  get isConnecting(): boolean {
    return this.#links.values().some(isFirstAttempt);
  }

  /**
   * Whether the only members that respond belong to a working cluster that is too old for this client. An old member
   * without a leader does not count, because it may be the only one that an upgrade has left behind. The first member
   * to respond does not decide alone, because a joining member reports the past formats of its cluster.
   */
  get isOutdated(): boolean {
    if (this.#reachable.size > 0 || this.isConnecting) return false;
    return this.#links.values().some(({ outdated, isLeaderless }) => outdated !== null && !isLeaderless);
  }

  outdatedAt(at: string): string | null {
    return this.#links.get(at)?.outdated ?? null;
  }

  tlsFailureAt(at: string): string | null {
    return this.#links.get(at)?.tlsFailure ?? null;
  }

  isLeaderlessAt(at: string): boolean {
    return this.#links.get(at)?.isLeaderless ?? false;
  }

  open(): void {
    if (this.#links.size === 0) for (const at of this.#given) this.#add(at);
    if (this.#reachable.size === 0) this.#dialRefused();
  }

  /**
   * After a request was rejected with `code`, logs in again if a new token could help. Returns true if the request
   * should be retried.
   * @param renewals  the value of `this.renewals` when the request was sent, so that many requests rejected together
   *   cause one login
   */
  renew(code: StoreErrorCode, renewals: number): boolean {
    if (renewals !== this.renewals) return this.#login?.invalidate('', code) ?? false;
    const stale = [...this.#reachable.values()].filter(({ token }) => this.#login?.invalidate(token, code));
    if (stale.length > 0) this.renewals += 1;
    for (const link of stale) closeToLogIn(link);
    return stale.length > 0;
  }

  /** Returns whether a request is so large that the member might close the connection instead of refusing it. */
  isTooLargeFor(to: Address, bytes: number): boolean {
    return bytes > REQUEST_BYTES_DEFAULT && bytes > (this.#reachable.get(to)?.requestBytesMax ?? bytes);
  }

  send(to: Address, message: ToMember): void {
    const channel = this.#reachable.get(to)?.channel;
    if (channel && channel.backlogBytes < BACKLOG_BYTES_MAX) channel.send(message);
  }

  /**
   * Returns the current connection to a member, or null. Use it for messages that must not be dropped under
   * backpressure, and must not be sent on a later connection.
   */
  channelTo(member: Address): NativeChannel | null {
    return this.#reachable.get(member)?.channel ?? null;
  }

  flush(): void {
    for (const { channel } of this.#reachable.values()) channel?.flush?.();
  }

  close(): void {
    for (const link of this.#links.values()) this.#remove(link);
  }

  #add(at: string): void {
    if (this.#links.has(at)) return;
    const link = createLink(at);
    this.#links.set(at, link);
    inBackground(() => this.#dial(link));
  }

  #remove(link: Link): void {
    this.#links.delete(link.at);
    link.cancelTimer();
    link.channel?.close(null);
  }

  /**
   * Whether this is the current link for its address. False for a standby, and for a link that was removed or replaced.
   */
  #isInUse(link: Link): boolean {
    return this.#links.get(link.at) === link;
  }

  #dialRefused(): void {
    for (const link of this.#links.values()) if (link.state === 'refused') this.#dial(link);
  }

  #dial(link: Link): void {
    link.state = 'dialled';
    link.channel = this.#transport.dial(link.at, {
      onMessages: (messages) => this.#onMessages(link, messages),
      onTlsFailure: (why) => (link.tlsFailure = why),
      onClosed: (isOtherProtocol) => this.#onClosed(link, isOtherProtocol),
    });
    const { channel } = link;
    if (channel === null) return; // the member has not advertised its client address yet
    markAlive(link);
    // Start the liveness checks after the DNS lookup: a lookup cannot be cancelled, and would be just as slow for the
    // next dial.
    if (channel.resolved === undefined) this.#checkLiveness(link);
    else void channel.resolved.then(() => link.channel === channel && this.#checkLiveness(link));
  }

  #checkLiveness(link: Link): void {
    // Any received bytes count as alive, because on a slow link one large reply can take longer than all the checks.
    if ((link.channel?.receivedBytes ?? 0) > link.receivedBytes) markAlive(link);
    if (link.missedChecks >= MISSED_CHECKS_MAX) {
      if (link.member !== null) this.#listener.onSilent(link.at);
      return link.channel?.close(null);
    }
    link.missedChecks += 1;
    if (link.member !== null) link.channel?.ping();
    link.cancelTimer = this.#transport.afterInBackground(VIEW_INTERVAL_MS, () => this.#checkLiveness(link));
  }

  #onMessages(link: Link, messages: readonly ToClient[]): void {
    markAlive(link);
    // Report the reconnect before logging in, because the login needs a working gRPC channel.
    if (link.isLost) this.#listener.onReconnected(link.at);
    link.isLost = false;
    for (const message of messages) {
      if (link.state === 'dialled' && (message[0] === 'who' || this.#login !== null)) void this.#logIn(link);
      if (message[0] === 'verdict') this.#onLoginResult(link, message[1]);
      if (message[0] === 'verdict' || message[0] === 'who' || link.state === 'loggingIn') continue;
      if (message[0] === 'view') this.#onView(link, message[1]);
      if (link.member !== null) this.#deliver(link.member, message);
    }
  }

  #deliver(from: Address, message: ToSession | FromQueue | Echo): void {
    if (message[0] === 'echo') return this.choice.onEcho(from, message[1], message[2]);
    if (message[0] === 'view') this.choice.onView(from, message[1]);
    this.#listener.onMessage(from, message);
  }

  async #logIn(link: Link): Promise<void> {
    const { channel } = link;
    link.state = 'loggingIn';
    try {
      link.token = (await this.#login?.token()) ?? '';
      if (link.channel === channel) channel?.send(['logIn', link.token]);
    } catch (error) {
      if (error instanceof RefusedError && link.channel === channel) this.#onLoginResult(link, error.code);
      else channel?.close(null);
    }
  }

  #onLoginResult(link: Link, refusal: StoreErrorCode | null): void {
    this.protocol = 'native';
    if (refusal === null) {
      link.state = 'admitted';
      this.renewals += 1;
      return this.#dialRefused();
    }
    if (!this.#login?.invalidate(link.token, refusal)) link.state = 'refused';
    closeToLogIn(link);
    if (link.state === 'refused' && this.#reachable.size === 0) this.#listener.onRefused(refusal);
  }

  #onView(link: Link, view: View): void {
    link.isLeaderless = view.leader === null;
    const wasOutdated = link.outdated !== null;
    link.outdated = checkClusterRelease(view);
    if (!this.#isInUse(link) && !this.#promote(link, view)) return;
    if (link.outdated !== null) return this.#onOutdated(wasOutdated);
    if (view.clusterId === this.#clusterId || this.#adopt(link, view.clusterId)) this.#onViewOfCluster(link, view);
    const isReached = (name: string): boolean => this.#reachable.has(address(name));
    if (!link.isLeaderless || !mayLeadToOthers(link.at, view.name, view.members, isReached)) endSearch(link);
    else if (link.search === null) this.#startSearch(link);
  }

  /**
   * Handles a member that is too old. Its link stays open, because a later view shows when the cluster has been
   * upgraded.
   */
  #onOutdated(isRepeated: boolean): void {
    if (!isRepeated) {
      this.protocol = 'native'; // gRPC would reach the same member
      this.#changed();
    }
    if (this.isOutdated) this.#listener.onOutdated();
  }

  #onViewOfCluster(link: Link, view: View): void {
    if (link.member === null || !link.isVerified) {
      const { requestBytesMax = REQUEST_BYTES_DEFAULT } = view;
      Object.assign(link, { member: address(view.name), requestBytesMax, isVerified: true, failures: 0 });
      this.protocol = 'native';
      this.quotaBytes = view.quotaBytes;
      this.#changed();
    }
    if (!this.#discovers) return;
    const members = view.isGrown
      ? new Map(this.choice.shuffled(view.members, ([name]) => name).slice(0, DISCOVERED_MAX))
      : view.members;
    for (const [name, at] of members) if (!this.#reachable.has(address(name))) this.#add(at);
    if (view.leader === null) return; // a member without a leader may have an outdated member list
    const wanted = [...this.#given, ...members.values()];
    for (const other of this.#links.values())
      if (other.member === null && !wanted.includes(other.at)) this.#remove(other);
  }

  #startSearch(link: Link): void {
    const search: LeaderSearch = { standby: null, cancelTimer: () => {} };
    const schedule = (attempts: number): void => {
      const delayMs = redialDelayMs(attempts, this.#clock.random());
      search.cancelTimer = this.#transport.afterInBackground(delayMs, () => {
        schedule(attempts + 1);
        if (search.standby?.channel && !search.standby.isLeaderless) return; // it is still connecting
        search.standby?.channel?.close(null);
        search.standby = createLink(link.at);
        this.#dial(search.standby);
      });
    };
    link.search = search;
    schedule(0);
  }

  /** Replaces a link with its standby, if that has reached another member of this cluster, with a leader. */
  #promote(standby: Link, { leader, name, clusterId }: View): boolean {
    const link = this.#links.get(standby.at);
    if (leader === null || link?.search?.standby !== standby) return false;
    // Discard a standby that reached the same member or another cluster. If the link's own member has a leader again,
    // its next view ends the search.
    if (link.member === address(name) || (this.#clusterId !== 0n && clusterId !== this.#clusterId)) {
      standby.channel?.close(null);
      return false;
    }
    link.search.standby = null;
    standby.isVerified = link.isVerified;
    this.#links.set(standby.at, standby);
    link.channel?.close(null);
    this.#changed();
    this.#listener.onReconnected(standby.at);
    return true;
  }

  /**
   * Handles the cluster id that a member reports. A new id is accepted only from a user-supplied address, because a
   * discovered address such as `127.0.0.1` may lead to an unrelated cluster from this machine. Returns false if the
   * member's report must be ignored.
   */
  #adopt(link: Link, clusterId: bigint): boolean {
    link.isVerified = false;
    const isReplaced = this.#clusterId !== 0n;
    if (!this.#given.includes(link.at) || (isReplaced && (clusterId === 0n || this.#reachable.size > 0))) return false;
    this.#clusterId = clusterId;
    if (isReplaced) this.#listener.onReplaced();
    return true;
  }

  #onClosed(link: Link, isOther: boolean): void {
    link.cancelTimer();
    endSearch(link);
    if (link.member !== null && this.#isInUse(link)) {
      link.isLost = true;
      this.#listener.onLost(link.at);
    }
    const { channel } = link;
    Object.assign(link, { channel: null, member: null, isLeaderless: false, outdated: null });
    if (channel !== null) this.#listener.onClosed(channel);
    link.failures += 1;
    if (!this.#isInUse(link)) return;
    if (link.state === 'refused') return this.#changed();
    const haveAllFailed = [...this.#links.values()].every(({ failures }) => failures > 0);
    if (this.protocol === 'unknown' ? isOther || haveAllFailed : isOther && haveAllFailed) this.protocol = 'grpc';
    const waitMs = exponentialBackoff(REDIAL_MS_MIN, link.failures, isOther ? REDIAL_OTHER_MS : this.#redialMsMax);
    link.cancelTimer = this.#transport.afterInBackground(withJitter(waitMs, this.#clock.random()), () =>
      this.#dial(link),
    );
    this.#changed();
  }

  #changed(): void {
    this.#reachable = new Map();
    for (const link of this.#links.values()) {
      if (link.member !== null && !this.#reachable.has(link.member)) this.#reachable.set(link.member, link);
    }
    if (this.#reachable.size > 0)
      this.requestBytesMax = Math.min(...this.#reachable.values().map((link) => link.requestBytesMax));
    this.choice.setMembers(
      Array.from(this.#reachable, ([member, { at }]) => ({ member, isGiven: this.#given.includes(at) })),
    );
    this.#listener.onChange();
  }
}

function createLink(at: string): Link {
  return {
    at,
    state: 'dialled',
    token: '',
    channel: null,
    member: null,
    requestBytesMax: REQUEST_BYTES_DEFAULT,
    isVerified: false,
    failures: 0,
    tlsFailure: null,
    missedChecks: 0,
    receivedBytes: 0,
    cancelTimer: () => {},
    isLeaderless: false,
    outdated: null,
    isLost: false,
    search: null,
  };
}

/** Closes a connection without reporting it as lost, or the next one as a reconnect. */
function closeToLogIn(link: Link): void {
  link.member = null;
  link.channel?.close(null);
}

function endSearch(link: Link): void {
  const { search } = link;
  link.search = null;
  search?.cancelTimer();
  search?.standby?.channel?.close(null);
}

function markAlive(link: Link): void {
  link.missedChecks = 0;
  link.receivedBytes = link.channel?.receivedBytes ?? 0;
}

function isFirstAttempt({ channel, member, outdated, failures }: Link): boolean {
  return channel !== null && member === null && outdated === null && failures === 0;
}
