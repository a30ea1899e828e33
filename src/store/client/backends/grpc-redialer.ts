/**
 * Finds a healthier gRPC connection to an address whose calls fail or get no response. grpc-js keeps a connection for
 * as long as it is open, and caches a name's addresses for 30 seconds.
 *   1. Check the health of the member on the suspect channel. Usually it is serving, and was only slow.
 *   2. If it is unresponsive, or leaderless while the address may lead to other members, open a second channel.
 *   3. Use the second channel if it is healthier, and the first has not recovered. Otherwise close it, and back off.
 * There is no timer: the affected calls trigger each round.
 */
import { saysNoLeader } from '../../api/calls/status-texts.ts';
import { clusterService, MemberListRequest, type MemberListResponse } from '../../api/cluster_pb.ts';
import { HealthRequest, healthService } from '../../api/health_pb.ts';
import type { Clock } from '../kv/clock.ts';
import { type Call, type ClientState, encodeCall, withoutScheme } from './endpoint.ts';
import type { GrpcChannel } from './grpc-channel.ts';
import { mayLeadToOthers, REDIAL_DELAY_MS_MAX, redialDelayMs } from './redial.ts';

/** Timeout for connecting after the DNS lookup, and separately for a response that the member serves from memory. */
const ANSWER_MS = 2_000;
/**
 * Timeout for rechecking an unresponsive channel. It is short, because a member that only paused responds on both
 * channels at about the same time.
 */
const RECHECK_MS = 500;
/**
 * Minimum interval between redials of an address that refuses connections. grpc-js retries such an address itself, so a
 * second channel only repeats the DNS lookup.
 */
const REFUSED_REDIAL_MS = 15_000;

/**
 * The result of a health check. `unclear` means no verdict, although bytes arrived, such as a proxy's error or other
 * calls' responses.
 */
type Health = 'serving' | 'leaderless' | 'unclear' | 'silent';

type Channel = Pick<
  GrpcChannel,
  'send' | 'resolved' | 'connected' | 'isReady' | 'isBackingOff' | 'receivedBytes' | 'uploadMs'
>;

export interface RedialerHost<C> {
  readonly address: string;
  /** The auth token of the latest call. */
  token(): string;
  openCandidate(): C;
  /**
   * Called once for each candidate channel. `replaces` is the channel to replace, or null if the candidate is no
   * healthier.
   */
  onCandidateChecked(candidate: C, replaces: C | null): void;
}

export class GrpcRedialer<C extends Channel> {
  readonly #host: RedialerHost<C>;
  readonly #client: ClientState;
  readonly #clock: Pick<Clock, 'now' | 'random'>;
  readonly #closed = new AbortController();
  /** Number of redial rounds since the member was last healthy, for the backoff. */
  #attempts = 0;
  /** Earliest time of the next round. Infinite during a round. */
  #nextRoundAtMs = Number.NEGATIVE_INFINITY;
  #dialledAtMs = Number.NEGATIVE_INFINITY;

  constructor(host: RedialerHost<C>, client: ClientState, clock: Pick<Clock, 'now' | 'random'>) {
    this.#host = host;
    this.#client = client;
    this.#clock = clock;
  }

  /** Records the time of a dial. Must be called for each new channel. */
  onDial(): void {
    this.#dialledAtMs = this.#clock.now();
  }

  /** Checks a suspect channel and redials if needed, unless the backoff is still running. */
  async check(suspect: C): Promise<void> {
    const nowMs = this.#clock.now();
    if (nowMs < this.#nextRoundAtMs) return;
    if (nowMs - this.#dialledAtMs < REFUSED_REDIAL_MS && suspect.isBackingOff()) return;
    if (nowMs > this.#nextRoundAtMs + REDIAL_DELAY_MS_MAX) this.#attempts = 0;
    this.#nextRoundAtMs = Number.POSITIVE_INFINITY;
    try {
      await this.#runRound(suspect);
      this.#nextRoundAtMs = this.#clock.now() + redialDelayMs(this.#attempts, this.#clock.random());
    } catch (error) {
      if (!this.#closed.signal.aborted) throw error;
    }
  }

  /**
   * Whether a channel is unresponsive or leaderless in two consecutive checks. It does not redial, because the caller
   * already knows of a healthier connection. Returns false once the redialer is closed.
   */
  async isFailing(channel: C): Promise<boolean> {
    if (!channel.isReady) return true;
    try {
      const health = await this.#healthOf(channel);
      if (health === 'serving' || health === 'unclear') return false;
      return !channel.isReady || (await this.#isStill(channel, health));
    } catch (error) {
      if (!this.#closed.signal.aborted) throw error;
      return false;
    }
  }

  close(): void {
    this.#closed.abort();
    this.#client.leaderlessMembers.delete(this.#host.address);
  }

  async #runRound(suspect: C): Promise<void> {
    const health = await this.#healthOf(suspect);
    if (health !== 'leaderless') this.#client.leaderlessMembers.delete(this.#host.address);
    this.#attempts = health === 'serving' ? 0 : this.#attempts + 1;
    if (health === 'serving' || health === 'unclear') return;
    const list = health === 'leaderless' ? await this.#listMembers(suspect) : null;
    if (list !== null && !this.#mayLeadToOthers(list)) return;
    this.#closed.signal.throwIfAborted();
    const candidate = this.#host.openCandidate();
    const found = await this.#healthOf(candidate);
    const isBetter = health === 'silent' ? found !== 'silent' : found === 'serving';
    const isUsable =
      isBetter && !(await this.#isOtherCluster(candidate, list)) && (await this.#isStill(suspect, health));
    this.#host.onCandidateChecked(candidate, isUsable ? suspect : null);
  }

  async #isStill(channel: C, health: 'silent' | 'leaderless'): Promise<boolean> {
    return (await this.#healthOf(channel, health === 'silent' ? RECHECK_MS : ANSWER_MS)) === health;
  }

  async #healthOf(channel: C, answerMs: number = ANSWER_MS): Promise<Health> {
    await channel.resolved();
    if (!(await channel.connected(answerMs))) return 'silent';
    const { receivedBytes } = channel;
    // etcd reports that it serves even without a leader, unless the call requires one.
    const call = { ...encodeCall(healthService.check, HealthRequest.of()), requiresLeader: true };
    const outcome = await this.#ask(channel, call, answerMs);
    if (outcome.type === 'reply') return outcome.reply.status === 'serving' ? 'serving' : 'leaderless';
    if (outcome.type === 'notExecuted' && saysNoLeader(outcome.why)) return 'leaderless';
    return channel.receivedBytes === receivedBytes ? 'silent' : 'unclear';
  }

  /** Fetches the member list. Returns null if the call fails, as when the member rejects the token. */
  async #listMembers(channel: C): Promise<MemberListResponse | null> {
    const call = { ...encodeCall(clusterService.memberList, MemberListRequest.of()), token: this.#host.token() };
    const outcome = await this.#ask(channel, call);
    return outcome.type === 'reply' ? outcome.reply : null;
  }

  #mayLeadToOthers({ memberId = 0n, members }: MemberListResponse): boolean {
    const { address } = this.#host;
    const reached = new Set(this.#client.leaderlessMembers.set(address, memberId).values());
    const addressOf = (urls: readonly string[]) => urls.map(withoutScheme).find((at) => at === address) ?? '';
    const addresses = new Map(members.map(({ id, clientUrls }) => [id, addressOf(clientUrls)]));
    // An instance that has no cluster yet lists no members.
    return members.length === 0 || mayLeadToOthers(address, memberId, addresses, (id) => reached.has(id));
  }

  async #isOtherCluster(candidate: C, list: MemberListResponse | null): Promise<boolean> {
    if (!list?.clusterId) return false;
    return (await this.#listMembers(candidate))?.clusterId !== list.clusterId;
  }

  #ask<Reply>(channel: C, call: Call<Reply>, answerMs: number = ANSWER_MS) {
    this.#closed.signal.throwIfAborted();
    const waitMs = answerMs + channel.uploadMs;
    return channel.send(call, waitMs, this.#closed.signal, waitMs);
  }
}
