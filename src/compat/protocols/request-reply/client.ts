import type { Address } from '../../../kernel/address.ts';
import { decode } from '../../../kernel/data/decode.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { Process } from '../../../kernel/process.ts';
import { type Agreement, patienceMs, retrySpanMs, spanMs, timeoutOf } from './agreement.ts';
import { KnownServers } from './known-servers.ts';
import {
  type CallId,
  isFiltered,
  isSentUntilAnswered,
  type Metadata,
  OPEN_SESSION,
  type RefusalReason,
  type Refused,
  type Reply,
  type RequestReplyMessage,
  type Result,
  type Semantics,
} from './messages.ts';

/** Input from the application: call a method on the server. */
export type Call = {
  readonly type: 'call';
  /** Id that the caller chooses, 1 or higher. The `Outcome` of the call carries the same id. */
  readonly call: number;
  readonly method: string;
  readonly body: Uint8Array;
  readonly semantics: Semantics;
  readonly metadata: Metadata;
  /** Timeout of the whole call, whatever its `semantics`. If null, only the retry policy limits the call. */
  readonly timeoutMs: number | null;
};

/** Input from the application: cancel a call. No outcome is reported for it. */
export type CancelCall = { readonly type: 'cancelCall'; readonly call: number };

/** Input from the application: close the client and cancel all calls in flight. */
export type CloseClient = { readonly type: 'closeClient' };

/** Result of a call. Every call that is not cancelled gets exactly one outcome. */
export type Outcome =
  | {
      readonly type: 'answered';
      readonly call: number;
      readonly result: Result;
      /**
       * True if the result holds for all transmissions of the request. If false, a duplicate of the request may have
       * been executed, or may still be.
       */
      readonly final: boolean;
    }
  /**
   * The server refused the call. If `final` is true, the call was not executed and never will be. Otherwise the refusal
   * applies to one transmission only, and a duplicate may be executed.
   */
  | {
      readonly type: 'refused';
      readonly call: number;
      /** `noSessions`: the call needs exactly-once semantics, but the server does not support sessions. */
      readonly reason: Exclude<RefusalReason, 'staleServer' | 'late' | 'underWay'> | 'noSessions';
      readonly retryAfterMs: number;
      readonly final: boolean;
    }
  /**
   * The call was not executed and never will be. The request was either never sent, or sent only as a probe for the
   * server's incarnation number, which servers do not execute.
   */
  | {
      readonly type: 'unreachable';
      readonly call: number;
      readonly told: string | null;
      /** True if the server is responding, although not in time for this call. */
      readonly isServerThere: boolean;
    }
  /** The call may have been executed, or may still be. */
  | {
      readonly type: 'unknownOutcome';
      readonly call: number;
      readonly why: 'triesUsed' | 'deadline' | 'serverRestarted' | 'sessionExpired';
      /** Message of the last `unavailable` or `interrupted` reply to this call, or null if there was none. */
      readonly told: string | null;
    };

export type ClientMessage = RequestReplyMessage | Call | CancelCall | CloseClient;

export type ClientTimer =
  | { readonly type: 'retry'; readonly sequence: number }
  | { readonly type: 'deadline'; readonly sequence: number }
  | { readonly type: 'acknowledge' };

/** Log record: the client's incarnation number (`life`), and the name it has used since its first start. */
export type ClientRecord = { readonly type: 'life'; readonly life: number; readonly client: string };

export interface Pending {
  readonly call: Call;
  readonly deadlineMs: number;
  /** Time at which the request was first sent, or null if it has not been sent. */
  firstSentMs: number | null;
  /** Number of times that the request was sent, capped at `retry.tries`. */
  copies: number;
  /** True once the server refused the request for spending too long in transit, and the client resent it at once. */
  wasLate: boolean;
  /** Server to which the request was last sent. */
  to: Address;
  /** Server incarnation that the call is addressed to, or 0 if unknown. */
  life: number;
  /**
   * Number of transmissions that a server could execute, capped at 2. Probes for the server's incarnation number are
   * never executed, so they do not count.
   */
  executable: number;
  /** Session that deduplicates all copies of an exactly-once call, or 0 if not assigned yet. */
  session: number;
  /** Message of the last `unavailable` or `interrupted` reply to this call, or null if there was none. */
  told: string | null;
}

/**
 * A session idle for longer than this is not used for new calls, since the service may be about to expire it. A service
 * must keep sessions well beyond this time. The store's `sessionTtlMs` is twice as long, which a test checks.
 */
export const SESSION_IDLE_MS_MAX = 30_000;

/**
 * For calls that retry indefinitely: number of consecutive retransmissions that may be lost before the server assumes
 * that the caller is gone.
 */
const SILENT_COPIES = 4;

/**
 * The client's internal call that opens a session. Its outcome is not reported. It is sent with the metadata of the
 * call that needs the session, so that the server can authenticate it.
 */
const OPENING: Call = {
  type: 'call',
  call: 0,
  method: OPEN_SESSION,
  body: new Uint8Array(0),
  semantics: 'atLeastOnce',
  metadata: {},
  timeoutMs: null,
};

export interface ClientOptions {
  /**
   * Globally unique client name. Unless `isNameFresh` is set, the client stores the name on disk at its first start.
   * Later starts use the stored name and ignore this option, unless the disk was lost.
   */
  readonly client: string;
  /** Equivalent servers, at least one. The first is preferred. */
  readonly servers: readonly Address[];
  readonly agreement: Agreement;
  /**
   * True if no earlier or later process uses the name in `client`, so the client needs no disk. Otherwise the client
   * logs an incarnation number at each start, and sends nothing until that record is durable.
   */
  readonly isNameFresh: boolean;
  /**
   * Acknowledgements of replies are piggybacked on the next request. If there is none within this time, they are sent
   * in a separate message. Null disables the separate message.
   */
  readonly acknowledgeAfterMs: number | null;
}

/**
 * Client side of request-reply (Birrell and Nelson, 1984), as in version 0.1. It gives each call a unique id,
 * retransmits the request until a reply arrives or the call's semantics forbid another retry, and reports one
 * `Outcome`. Each transmission of a request is called a copy. A copy that does not name the server's incarnation, where
 * one is required, is only a probe and is never executed.
 *
 * At-most-once execution rests on one invariant: apart from probes, all copies of a call carry the same id, are
 * addressed to one incarnation of one server, and are sent within the time that the retry policy allows. A call fails
 * over to another server only if nothing but probes was sent, or if its semantics tolerate execution by several
 * servers.
 */
export class RequestClient extends Process<ClientMessage, ClientTimer, ClientRecord, Outcome> {
  client: string;
  life = 0;
  /** Sequence number of the latest call. */
  sequence = 0;
  servers: KnownServers;
  /** Calls in flight by sequence number, in ascending order. */
  pending: Map<number, Pending> = new Map();
  /** Sequence numbers of the pending calls that are deduplicated, in ascending order. */
  unacknowledged: Set<number> = new Set();
  isAcknowledging = false;
  /** Session for exactly-once calls, or 0 if none is open. */
  session = 0;
  /** Send time of the latest call answered in the session: a lower bound on when the service last saw the session. */
  sessionUsedMs = 0;
  /** Exactly-once calls that wait for a session, by sequence number. */
  waiting: Set<number> = new Set();
  /**
   * Maximum time between the first and last transmission of a request. Computed once from the retry policy, like
   * `patienceMs`, the total timeout of a call.
   */
  readonly spanMs: number;
  readonly patienceMs: number;
  readonly options: ClientOptions;

  constructor(options: ClientOptions) {
    super();
    this.options = options;
    this.client = options.client;
    this.spanMs = spanMs(options.agreement.retry);
    this.patienceMs = patienceMs(options.agreement.retry);
    this.servers = new KnownServers(options.servers);
  }

  override onRecord({ life, client }: ClientRecord): void {
    this.life = life;
    this.client = client;
  }

  override onStart(): void {
    this.life += 1;
    if (this.options.isNameFresh) return;
    this.checkpoint([{ type: 'life', life: this.life, client: this.client }]);
    if (this.life === 1) return;
    for (const { address } of this.servers.all()) {
      this.send(address, { type: 'exterminate', client: this.client, life: this.life });
    }
  }

  override onMessage(from: Address, message: ClientMessage): void {
    switch (message.type) {
      case 'call':
        return this.onCall(message);
      case 'cancelCall':
        return this.onCancel(message);
      case 'closeClient':
        return this.onClose();
      case 'reply':
        if (this.servers.has(from)) this.onReply(from, message);
        return;
      case 'refused':
        if (this.servers.has(from)) this.onRefused(from, message);
        return;
      default:
        return; // the other messages are for servers
    }
  }

  private onCall(call: Call): void {
    this.sequence += 1;
    const deadlineMs = call.timeoutMs === null ? Number.POSITIVE_INFINITY : this.now() + call.timeoutMs;
    this.pending.set(this.sequence, {
      call,
      deadlineMs,
      firstSentMs: null,
      copies: 0,
      wasLate: false,
      to: this.servers.preferred,
      life: 0,
      executable: 0,
      session: 0,
      told: null,
    });
    if (isFiltered(call.semantics)) this.unacknowledged.add(this.sequence);
    if (call.timeoutMs !== null) this.setTimer({ type: 'deadline', sequence: this.sequence }, call.timeoutMs);
    if (call.semantics === 'exactlyOnce' && !this.hasSession()) this.awaitSession(this.sequence);
    else this.sendCopy(this.sequence);
  }

  /**
   * Returns whether a session is open for new calls, after dropping one that has been idle for too long. Calls in
   * flight stay in the session that they were sent in.
   */
  private hasSession(): boolean {
    if (this.now() - this.sessionUsedMs > SESSION_IDLE_MS_MAX) this.session = 0;
    return this.session !== 0;
  }

  private useSession({ call, session, firstSentMs }: Pending): void {
    if (!isOwn(call) && (session === 0 || session !== this.session)) return;
    this.sessionUsedMs = Math.max(this.sessionUsedMs, firstSentMs ?? 0);
  }

  /** Queues a call until a session is open. Opening extra sessions is harmless, since unused ones expire. */
  private awaitSession(sequence: number): void {
    this.waiting.add(sequence);
    if (this.waiting.size === 1) this.openSession();
  }

  /** Opens a session with the metadata of the oldest waiting call. */
  private openSession(): void {
    for (const sequence of this.waiting) {
      const metadata = this.pending.get(sequence)?.call.metadata ?? {};
      return this.onCall({ ...OPENING, metadata });
    }
  }

  private onSession(result: Result, metadata: Metadata): void {
    if (result.type !== 'done') return this.onNoSession(result, metadata);
    this.session = Number(decode(result.body));
    const waiting = [...this.waiting];
    this.waiting.clear();
    for (const sequence of waiting) this.sendCopy(sequence);
  }

  /**
   * Handles a failure to open a session. Fails the waiting calls whose metadata (credentials) was used for the attempt.
   * Calls with other metadata try again to open a session.
   */
  private onNoSession(result: Result, metadata: Metadata): void {
    for (const sequence of this.waiting) {
      if (!equal(this.pending.get(sequence)?.call.metadata, metadata)) continue;
      this.finish(sequence, (call) => ({ type: 'answered', call, result, final: true }));
    }
    this.openSession();
  }

  private sendCopy(sequence: number): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    const { call } = pending;
    const { retry } = this.options.agreement;
    this.aim(pending);
    pending.firstSentMs ??= this.now();
    pending.session = this.sessionFor(pending);
    this.setRetryTimer(sequence, pending);
    pending.copies = Math.min(retry.tries, pending.copies + 1); // calls that retry indefinitely continue at the longest interval
    const server = this.servers.at(pending.to);
    server.silentFromMs ??= this.now();
    server.acknowledged = this.acknowledged();
    this.send(pending.to, {
      type: 'request',
      id: { client: this.client, life: this.life, sequence },
      server: pending.life,
      filtered: call.semantics === 'atMostOnce',
      session: pending.session,
      acknowledged: server.acknowledged,
      method: call.method,
      body: call.body,
      metadata: call.metadata,
      patienceMs: Math.min(this.patienceLeftMs(pending), pending.deadlineMs - this.now()),
      afterCrash: this.options.agreement.afterCrash,
      spanMs: call.semantics === 'atMostOnce' ? this.spanMs : 0,
      stampMs: server.stamp.stampMs,
      sinceStampMs: server.stamp.stampMs === 0 ? 0 : this.now() - server.stamp.receivedMs,
    });
  }

  /**
   * Picks the server for the next transmission. Once a server incarnation may have executed an at-most-once call, the
   * call must never be sent to another server or incarnation.
   */
  private aim(pending: Pending): void {
    if (this.mayMove(pending)) {
      pending.to = this.servers.preferred;
      pending.life = this.servers.lifeOf(pending.to);
    }
    if (!this.isForNoLife(pending)) pending.executable = Math.min(2, pending.executable + 1);
  }

  protected mayMove({ call, executable }: Pending): boolean {
    return isSentUntilAnswered(call.semantics) || executable === 0;
  }

  /**
   * Returns the session to send a call in. A call never changes sessions: deduplication is per session, so a retry in
   * another session would be executed again.
   */
  protected sessionFor({ call, session }: Pending): number {
    return call.semantics === 'exactlyOnce' && session === 0 ? this.session : session;
  }

  private patienceLeftMs({ call, firstSentMs }: Pending): number {
    if (!isSentUntilAnswered(call.semantics)) return this.patienceMs - (this.now() - (firstSentMs ?? this.now()));
    const { retry } = this.options.agreement;
    const { maxMs } = timeoutOf(retry, retry.tries - 1);
    return SILENT_COPIES * this.servers.byAddress.size * maxMs; // the call may try each server in turn
  }

  protected setRetryTimer(sequence: number, { copies }: Pending): void {
    const { retry } = this.options.agreement;
    const { minMs, maxMs } = timeoutOf(retry, Math.min(copies, retry.tries - 1));
    this.setTimer({ type: 'retry', sequence }, minMs, maxMs);
  }

  /** Returns the sequence number up to which all deduplicated calls have finished. */
  protected acknowledged(): number {
    for (const sequence of this.unacknowledged) return sequence - 1;
    return this.sequence;
  }

  private onReply(from: Address, reply: Reply): void {
    const { id, result, final } = reply;
    this.servers.learn(from, reply, this.now());
    if (result.type === 'unavailable') this.servers.avoid(from);
    const pending = this.pendingOf(id);
    if (pending === undefined) return;
    if (isNoAnswer(result) && this.asksAgain(pending, reply)) return this.hold(pending, result.message);
    if (result.type === 'sessionExpired') this.onExpired(id.sequence, pending);
    else {
      this.useSession(pending);
      const isFinal = final && !isOfOneCopy(pending, result);
      this.finish(id.sequence, (call) => ({ type: 'answered', call, result, final: isFinal }));
    }
    if (isOwn(pending.call)) this.onSession(result, pending.call.metadata);
  }

  /** Returns true if the call should stay pending, because a retry may still succeed. */
  private asksAgain(pending: Pending, { result, final }: Reply): boolean {
    if (isSentUntilAnswered(pending.call.semantics)) return true;
    return result.type === 'interrupted' && !final && this.mayRetry(pending);
  }

  /** Returns the pending call with this id, or undefined if it has finished or belongs to an earlier incarnation. */
  private pendingOf({ client, life, sequence }: CallId): Pending | undefined {
    return client === this.client && life === this.life ? this.pending.get(sequence) : undefined;
  }

  private hold(pending: Pending, told: string): void {
    pending.told = told;
    if (!isOwn(pending.call)) return;
    for (const sequence of this.waiting) {
      const waiting = this.pending.get(sequence);
      if (waiting !== undefined) waiting.told = told;
    }
  }

  /** The outcome is unknown: an earlier copy may have been executed, and the session that recorded it has expired. */
  private onExpired(sequence: number, { session, told }: Pending): void {
    if (session === this.session) this.session = 0;
    this.finish(sequence, (call) => ({ type: 'unknownOutcome', call, why: 'sessionExpired', told }));
  }

  private onRefused(from: Address, refusal: Refused): void {
    const { id, server, reason, retryAfterMs, final } = refusal;
    const pending = this.pendingOf(id);
    if (reason === 'staleServer' && pending?.to === from && pending.life === 0) this.servers.forgetLife(from);
    this.servers.learn(from, refusal, this.now());
    if (reason === 'overloaded') this.servers.avoid(from);
    if (pending === undefined || reason === 'underWay') return;
    if (reason === 'staleServer' || reason === 'late') {
      if (from !== pending.to) return; // ignore: the request has since been resent to another server
      return reason === 'late' ? this.onLate(id.sequence, pending) : this.onStale(id.sequence, pending, server);
    }
    if (isSentUntilAnswered(pending.call.semantics) && reason === 'overloaded') return; // the retry timer resends it
    const refused = { type: 'refused', reason, retryAfterMs } as const;
    const isFinal = final && !this.mayHaveGoneElsewhere(pending, reason);
    this.finish(id.sequence, (call) => ({ ...refused, call, final: isFinal }));
    if (isOwn(pending.call))
      this.refuseWaiting({ ...refused, reason: reason === 'noSuchMethod' ? 'noSessions' : reason });
  }

  /** Fails the calls that wait for a session. The refusal is final, since they were never sent. */
  private refuseWaiting(
    refused: Pick<Outcome & { readonly type: 'refused' }, 'type' | 'reason' | 'retryAfterMs'>,
  ): void {
    for (const sequence of this.waiting) this.finish(sequence, (call) => ({ ...refused, call, final: true }));
  }

  /**
   * Returns true if a refusal cannot be treated as final because the request was sent more than once. A duplicate may
   * have reached another server or incarnation that had no reason to refuse it. This does not apply to `overloaded`,
   * where the server's `final` flag already accounts for duplicates.
   */
  private mayHaveGoneElsewhere({ executable }: Pending, reason: RefusalReason): boolean {
    return reason !== 'overloaded' && executable > 1;
  }

  /** Handles a server's report that it has restarted since the incarnation to which the request was addressed. */
  private onStale(sequence: number, pending: Pending, server: number): void {
    if (pending.life >= server) return; // ignore: the request has since been resent to this incarnation
    if (this.mayMove(pending)) this.sendCopy(sequence);
    else this.finish(sequence, (call) => ({ type: 'unknownOutcome', call, why: 'serverRestarted', told: null }));
  }

  /**
   * Handles a request that the server refused because it may have been in transit for too long. After a long idle
   * period this happens to every request: the server timestamp that the client echoes is old, so the allowance for
   * clock drift is large. The refusal carries a fresh timestamp, so the request is resent at once. A second refusal is
   * treated as a lost message and waits for the retry timer.
   */
  private onLate(sequence: number, pending: Pending): void {
    if (pending.wasLate || !(pending.call.semantics === 'maybe' || this.mayRetry(pending))) return;
    pending.wasLate = true;
    this.sendCopy(sequence);
  }

  private onCancel({ call }: CancelCall): void {
    for (const [sequence, pending] of this.pending) {
      if (pending.call.call === call) return this.abandon(sequence, pending);
    }
  }

  private abandon(sequence: number, { call, to }: Pending): void {
    this.finish(sequence, () => null);
    const id = { client: this.client, life: this.life, sequence };
    const executing = isSentUntilAnswered(call.semantics) ? this.servers.addresses() : [to];
    for (const address of executing) this.send(address, { type: 'abandon', id });
  }

  /** Abandons all calls and acknowledges them, so that servers can free their cache entries. */
  private onClose(): void {
    for (const [sequence, pending] of [...this.pending]) this.abandon(sequence, pending);
    this.onAcknowledge();
  }

  private finish(sequence: number, outcome: (call: number) => Outcome | null): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    this.pending.delete(sequence);
    this.unacknowledged.delete(sequence);
    this.waiting.delete(sequence);
    this.cancelTimer({ type: 'retry', sequence });
    if (pending.call.timeoutMs !== null) this.cancelTimer({ type: 'deadline', sequence });
    this.acknowledgeSoon();
    const output = outcome(pending.call.call);
    if (output !== null && !isOwn(pending.call)) this.output(output);
  }

  private acknowledgeSoon(): void {
    const { acknowledgeAfterMs } = this.options;
    if (acknowledgeAfterMs === null || this.isAcknowledging) return;
    this.isAcknowledging = true;
    this.setTimer({ type: 'acknowledge' }, acknowledgeAfterMs);
  }

  override onTimer(timer: ClientTimer): void {
    switch (timer.type) {
      case 'retry':
        return this.onRetry(timer.sequence);
      case 'deadline':
        return this.giveUp(timer.sequence, 'deadline');
      case 'acknowledge':
        return this.onAcknowledge();
      default:
        return timer satisfies never;
    }
  }

  private onRetry(sequence: number): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    this.suspect(pending);
    if (this.mayRetry(pending)) this.sendCopy(sequence);
    else this.giveUp(sequence, 'triesUsed');
  }

  /**
   * Marks the server as possibly down after a request timed out. The first timeout of a request is ignored if a retry
   * follows: the call may just be slow, and the server reports a call as in progress only when the retry arrives. A
   * probe for the server's incarnation is answered at once, so its first timeout does count.
   */
  protected suspect(pending: Pending): void {
    const { to, copies } = pending;
    if (copies === 1 && !this.isForNoLife(pending) && this.mayRetry(pending)) return;
    this.servers.suspect(to, this.now() - timeoutOf(this.options.agreement.retry, copies - 1).minMs);
  }

  /**
   * Returns whether the request may be sent again. An at-most-once call is never resent after the time that the retry
   * policy allows, even if this process was paused and has tries left.
   */
  protected mayRetry({ call, copies, executable, firstSentMs }: Pending): boolean {
    const { retry } = this.options.agreement;
    switch (call.semantics) {
      case 'maybe':
        return executable === 0 && copies < retry.tries; // these copies only probe for the server's incarnation
      case 'atLeastOnce':
        return !isOwn(call) || this.waiting.size > 0;
      case 'exactlyOnce':
        return true;
      case 'atMostOnce':
        return copies < retry.tries && this.now() <= (firstSentMs ?? 0) + retrySpanMs(retry);
      default:
        return call.semantics satisfies never;
    }
  }

  private giveUp(sequence: number, why: 'triesUsed' | 'deadline'): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    const { executable, told } = pending;
    const isServerThere = this.servers.lifeOf(pending.to) > 0;
    this.finish(sequence, (call) =>
      executable > 0 ? { type: 'unknownOutcome', call, why, told } : { type: 'unreachable', call, told, isServerThere },
    );
  }

  private onAcknowledge(): void {
    this.isAcknowledging = false;
    const acknowledged = this.acknowledged();
    for (const server of this.servers.all()) {
      if (server.acknowledged === null || server.acknowledged >= acknowledged) continue;
      server.acknowledged = acknowledged;
      this.send(server.address, { type: 'acknowledge', client: this.client, life: this.life, acknowledged });
    }
  }

  /**
   * Returns true if the request is only a probe for the server's incarnation number. Such a request is addressed to
   * incarnation 0, and the server never executes it.
   */
  private isForNoLife({ life }: Pending): boolean {
    return this.options.agreement.afterCrash === 'incarnations' && life === 0;
  }
}

function isOwn({ call }: Call): boolean {
  return call === OPENING.call;
}

/**
 * Returns true if a `rejected` result does not rule out that an earlier transmission of the request was executed. A
 * server can reject a retry before it looks for the call in the session, for example because the auth token has expired
 * in the meantime.
 */
function isOfOneCopy({ session, executable }: Pending, { type }: Result): boolean {
  return type === 'rejected' && session !== 0 && executable > 1;
}

/** Returns true if the service reports that it has no result yet. */
function isNoAnswer(result: Result): result is Result & { readonly type: 'unavailable' | 'interrupted' } {
  return result.type === 'unavailable' || result.type === 'interrupted';
}
