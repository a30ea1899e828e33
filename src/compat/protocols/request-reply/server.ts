import { type Address, nodeOf } from '../../../kernel/address.ts';
import { Process } from '../../../kernel/process.ts';
import { type Agreement, duplicateLifetimeMs, isTimely, spanMs } from './agreement.ts';
import type {
  Abandon,
  Acknowledge,
  CallId,
  Exterminate,
  Metadata,
  RefusalReason,
  Refused,
  Reply,
  Request,
  RequestReplyMessage,
  Result,
} from './messages.ts';
import { type Answer, type Entry, type Remembered, ReplyCache } from './reply-cache.ts';
import { RunningClock } from './running-clock.ts';

/** Properties of a method that affect deduplication. */
export interface MethodRules {
  /**
   * True if executing a call twice has the same effect as once. Its replies are then not cached: a duplicate is
   * executed again, and the caller may get the later result.
   */
  readonly idempotent: boolean;
  /** Maximum reply size. This much cache space is reserved while a call executes. */
  readonly replyBytesMax: number;
}

export interface ServerOptions {
  readonly agreement: Agreement;
  readonly methods: Readonly<Record<string, MethodRules>>;
  /** Enables deduplication of requests. Turn it off only to demonstrate what happens without it. */
  readonly filter: boolean;
  readonly cacheBytesMax: number;
  /** Maximum number of concurrently executing calls. Further calls are refused. */
  readonly executingMax: number;
  /** Maximum total size of the bodies and metadata of executing calls. Further calls are refused. Default: no limit. */
  readonly executingBytesMax?: number;
  /**
   * Whether a duplicate of an executing call gets an `underWay` response, which shows a client with several servers
   * that this one is alive. Default: true.
   */
  readonly tellsUnderWay?: boolean;
}

/** Output to the service: execute this call, and report the result with an `executed` message. */
export type Execute = {
  readonly type: 'execute';
  readonly ticket: number;
  readonly id: CallId;
  readonly from: Address;
  /** Session in which the service deduplicates the call, using `id.sequence` and `acknowledged`, or 0 for none. */
  readonly session: number;
  readonly acknowledged: number;
  readonly method: string;
  readonly body: Uint8Array;
  readonly metadata: Metadata;
  /** The caller's remaining timeout, or `Infinity`. */
  readonly patienceMs: number;
};

/** Output to the service: no caller waits for this execution any more. The service may stop it. */
export type Orphaned = {
  readonly type: 'orphaned';
  readonly ticket: number;
  readonly why: 'abandoned' | 'expired' | 'exterminated';
};

/**
 * Input from the service: the result of an execution. For a call in a session, the result also holds for all duplicates
 * of the request. The exception is `unavailable`, after which a retry may still be executed.
 */
export type Executed = { readonly type: 'executed'; readonly ticket: number; readonly result: Result };

/** Events that a server counts for its statistics. */
export type Counted = 'executed' | 'answeredAgain' | 'orphaned' | RefusalReason;

export type ServerMessage = RequestReplyMessage | Executed;
export type ServerTimer = 'beat';
export type ServerOutput = Execute | Orphaned;

export type ServerRecord = { readonly type: 'life'; readonly life: number } | Remembered;

interface Execution {
  readonly id: CallId;
  from: Address;
  readonly filtered: boolean;
  readonly isInSession: boolean;
  readonly replyBytesMax: number;
  /** Size of the request's body and metadata. */
  readonly bytes: number;
  /** Time at which the caller stops waiting, by the server's `RunningClock`, which excludes process pauses. */
  orphanedAtMs: number;
}

/** Additional budget for cached refusals, as a fraction of `cacheBytesMax`. */
const REFUSAL_SHARE = 1 / 8;
/** Number of times that the cleanup timer fires per `duplicateLifetimeMs`, the time for which replies are cached. */
const BEATS = 8;
const RECORDS_MIN = 1_000;
const OVERLOADED_RETRY_MS = 10;
/** `ONE_COPY` refuses only this transmission of a request. `EVERY_COPY` also refuses all of its duplicates. */
const ONE_COPY = { final: false, retryAfterMs: 0 } as const;
const EVERY_COPY = { final: true, retryAfterMs: 0 } as const;

/**
 * Server side of request-reply, as in version 0.1. It executes a deduplicated call at most once, and answers duplicates
 * with the first reply for as long as they can arrive.
 *
 * Safety rests on one invariant. As long as a duplicate of an executed call can arrive, the server can recognize it in
 * one of three ways: the call is in the reply cache, its sequence number is at most the one that its client has
 * acknowledged, or it belongs to an earlier incarnation of the client or the server.
 */
export class RequestServer extends Process<ServerMessage, ServerTimer, ServerRecord, ServerOutput> {
  life = 0;
  cache: ReplyCache;
  /** Executing calls by `ticket`, an id that is unique among them. */
  executing: Map<number, Execution> = new Map();
  /** Total size of the bodies and metadata of executing calls. */
  executingBytes = 0;
  /** Execution ids by call, so that a call never executes twice concurrently. */
  tickets: Map<string, number> = new Map();
  lastTicket = 0;
  /**
   * After a restart, requests are ignored until this time (by `clock`), so that duplicates from before the crash die
   * out. 0 if the server does not need to wait.
   */
  quietUntilMs = 0;
  records = 0;
  isBeating = false;
  clock: RunningClock;
  readonly lifetimeMs: number;
  /** Maximum time for which a client may keep retransmitting a request. */
  readonly spanMs: number;
  readonly options: ServerOptions;

  constructor(options: ServerOptions) {
    super();
    this.options = options;
    this.lifetimeMs = duplicateLifetimeMs(options.agreement);
    this.spanMs = spanMs(options.agreement.retry);
    const { cacheBytesMax: bytesMax } = options;
    const refusalBytesMax = bytesMax * REFUSAL_SHARE;
    this.cache = new ReplyCache({ bytesMax, refusalBytesMax, lifetimeMs: this.entryLifetimeMs() });
    this.clock = new RunningClock((2 * this.lifetimeMs) / BEATS);
  }

  protected entryLifetimeMs(): number {
    return this.lifetimeMs;
  }

  /** Reads the running clock, which stops while the process is paused. */
  private runningMs(): number {
    return this.clock.read(this.now());
  }

  override onRecord(record: ServerRecord): void {
    this.records += 1;
    switch (record.type) {
      case 'life':
        this.life = record.life;
        return;
      case 'client':
      case 'call':
        return this.cache.restore(record);
      default:
        return record satisfies never;
    }
  }

  override onStart(): void {
    this.life += 1;
    this.checkpointAll();
    this.runningMs();
    this.quietUntilMs = this.life === 1 ? 0 : this.quietMs();
    if (this.quietUntilMs > 0 || !this.cache.isEmpty) this.beat();
  }

  /** Returns how long to ignore requests after a restart. */
  protected quietMs(): number {
    return this.options.agreement.afterCrash === 'silence' ? this.lifetimeMs : 0;
  }

  override onMessage(from: Address, message: ServerMessage): void {
    switch (message.type) {
      case 'request':
        return this.onRequest(from, message);
      case 'acknowledge':
        return this.onAcknowledge(message);
      case 'abandon':
        return this.onAbandon(message);
      case 'exterminate':
        return this.onExterminate(message);
      case 'executed':
        // `early` sends the reply before its log record is durable. That is safe because the record that execution
        // started is already durable: if a crash loses the reply's record, duplicates get `interrupted` instead of
        // being executed again.
        if (nodeOf(from) === nodeOf(this.self)) this.finish(message.ticket, message.result, { early: true });
        return;
      default:
        return; // the other messages are for clients
    }
  }

  private onRequest(from: Address, request: Request): void {
    const nowMs = this.runningMs();
    this.cache.expire(nowMs);
    if (this.isQuiet(nowMs)) return;
    const objection = this.objectionTo(request);
    if (objection !== null) return this.refuse(from, request.id, objection, EVERY_COPY);
    if (!this.isForThisLife(request)) return this.refuse(from, request.id, 'staleServer', ONE_COPY);
    if (!this.isInTime(request)) return this.refuse(from, request.id, 'late', ONE_COPY);
    const rules = Object.hasOwn(this.options.methods, request.method)
      ? this.options.methods[request.method]
      : undefined;
    if (rules === undefined) return this.refuse(from, request.id, 'noSuchMethod', EVERY_COPY);
    if (this.isNewLife(request.id)) this.onExterminate({ type: 'exterminate', ...request.id });
    this.cache.acknowledge(request.id, request.acknowledged, nowMs);
    if (this.cache.isOfEarlierLife(request.id)) return;
    if (this.joins(from, request, nowMs)) return this.tellUnderWay(from, request.id);
    if (request.filtered && !rules.idempotent && this.options.filter) this.onFiltered(from, request, rules, nowMs);
    else if (this.canExecute(request)) this.begin(from, request, rules, false);
    else this.refuse(from, request.id, 'overloaded', { ...ONE_COPY, retryAfterMs: OVERLOADED_RETRY_MS });
  }

  private tellUnderWay(from: Address, id: CallId): void {
    if (this.options.tellsUnderWay !== false) this.refuse(from, id, 'underWay', ONE_COPY);
  }

  /** Returns the refusal reason if the client's settings are incompatible with the server's, or null. */
  protected objectionTo(request: Request): 'otherRule' | 'longerSpan' | null {
    if (request.afterCrash !== this.options.agreement.afterCrash) return 'otherRule';
    return request.spanMs > this.spanMs ? 'longerSpan' : null;
  }

  private canExecute(request: Request): boolean {
    const { executingMax, executingBytesMax = Number.POSITIVE_INFINITY } = this.options;
    return this.executing.size < executingMax && this.executingBytes + bytesOf(request) <= executingBytesMax;
  }

  /**
   * Returns true if a request shows that its client has restarted. The client also announces a restart with an
   * `exterminate` message, but that may be lost.
   */
  private isNewLife({ client, life }: CallId): boolean {
    return life > 1 && life > (this.cache.clients.get(client)?.life ?? 0);
  }

  /** The bound is inclusive: the last duplicate of an old call may arrive exactly at `quietUntilMs`. */
  private isQuiet(nowMs: number): boolean {
    return this.quietUntilMs > 0 && nowMs <= this.quietUntilMs;
  }

  protected isForThisLife({ server }: Request): boolean {
    return this.options.agreement.afterCrash !== 'incarnations' || server === this.life;
  }

  /**
   * Returns whether the request's time in transit is within the agreed bound. The check uses the server timestamp that
   * the request echoes, which every request addressed to this incarnation has.
   */
  protected isInTime(request: Request): boolean {
    const { agreement } = this.options;
    return agreement.afterCrash !== 'incarnations' || isTimely(request, this.now(), agreement);
  }

  /**
   * Returns whether the request duplicates a call that is still executing. If so, redirects the reply to the
   * duplicate's sender, and extends the time after which the caller is presumed gone.
   */
  protected joins(from: Address, { id, patienceMs }: Request, nowMs: number): boolean {
    const execution = this.executing.get(this.tickets.get(callKey(id)) ?? 0);
    if (execution === undefined) return false;
    execution.from = from;
    execution.orphanedAtMs = nowMs + patienceMs;
    return true;
  }

  private onFiltered(from: Address, request: Request, rules: MethodRules, nowMs: number): void {
    const { id } = request;
    const found = this.cache.find(id);
    if (found.type === 'over') return;
    if (found.type === 'known') return this.answer(from, found.entry, nowMs);
    const { replyBytesMax } = rules;
    if (this.canExecute(request) && this.cache.hasRoom(id, replyBytesMax)) {
      this.cache.add(id, { from, answer: null, acknowledged: request.acknowledged, replyBytesMax, nowMs });
      this.remember({ type: 'call', id, from, answer: null });
      this.begin(from, request, rules, true);
    } else this.overload(from, request, rules, nowMs);
  }

  /** Resends the cached response. */
  private answer(from: Address, { id, answer, expiresAtMs }: Entry, nowMs: number): void {
    if (answer === null) return;
    if (answer.type === 'reply') {
      this.count('answeredAgain');
      this.reply(from, id, { result: answer.result, final: true }, { early: false });
    } else this.refuse(from, id, answer.reason, { ...EVERY_COPY, retryAfterMs: Math.max(0, expiresAtMs - nowMs) });
  }

  /**
   * Refuses a call as `overloaded` and caches the refusal. Otherwise a delayed duplicate could be executed after the
   * caller was told that the call did not run and has issued it again. If the cache has no space even for the refusal,
   * the refusal is sent as not final.
   */
  protected overload(from: Address, request: Request, { replyBytesMax }: MethodRules, nowMs: number): void {
    const { id, acknowledged } = request;
    const roomMs = Math.max(OVERLOADED_RETRY_MS, this.cache.roomAtMs(id, replyBytesMax) - nowMs);
    if (!this.cache.hasRoomForRefusal(id)) {
      return this.refuse(from, id, 'overloaded', { ...ONE_COPY, retryAfterMs: roomMs });
    }
    const answer: Answer = { type: 'refused', reason: 'overloaded' };
    this.cache.add(id, { from, answer, acknowledged, replyBytesMax: 0, nowMs });
    this.remember({ type: 'call', id, from, answer });
    this.refuse(from, id, 'overloaded', { ...EVERY_COPY, retryAfterMs: roomMs });
    this.beat();
  }

  private begin(from: Address, request: Request, { replyBytesMax }: MethodRules, filtered: boolean): void {
    const { id, session, acknowledged, method, body, metadata, patienceMs } = request;
    this.count('executed');
    this.lastTicket = this.executing.size === 0 ? 1 : this.lastTicket + 1;
    const ticket = this.lastTicket;
    const orphanedAtMs = this.clock.ms + patienceMs;
    const limits = { replyBytesMax, bytes: bytesOf(request), orphanedAtMs };
    this.executing.set(ticket, { id, from, filtered, isInSession: session !== 0, ...limits });
    this.executingBytes += limits.bytes;
    this.tickets.set(callKey(id), ticket);
    this.beat();
    const call = { ticket, id, from, session, acknowledged, method, body, metadata, patienceMs };
    const result = this.execute({ type: 'execute', ...call });
    if (result !== null) this.finish(ticket, result, { early: false });
  }

  /** Returns the call's result, or null if the service will report it later in an `executed` message. */
  protected execute(execute: Execute): Result | null {
    this.output(execute);
    return null;
  }

  private finish(ticket: number, given: Result, departure: { readonly early: boolean }): void {
    const execution = this.executing.get(ticket);
    if (execution === undefined) return;
    const { id, from, filtered, replyBytesMax } = execution;
    this.executing.delete(ticket);
    this.executingBytes -= execution.bytes;
    this.tickets.delete(callKey(id));
    const result = withinBytes(given, replyBytesMax);
    if (filtered) {
      this.cache.finish(id, result);
      this.remember({ type: 'call', id, from, answer: { type: 'reply', result } });
    }
    this.reply(from, id, { result, final: this.isFinal(execution, result) }, departure);
  }

  /**
   * Returns whether the result also holds for all duplicates of the request. It does if the reply cache deduplicates
   * the call, or if a session does and the result is not `unavailable`.
   */
  protected isFinal({ filtered, isInSession }: Execution, result: Result): boolean {
    return filtered || (isInSession && result.type !== 'unavailable');
  }

  private reply(
    to: Address,
    id: CallId,
    told: Pick<Reply, 'result' | 'final'>,
    departure: { readonly early: boolean },
  ): void {
    this.send(to, { type: 'reply', id, server: this.life, ...told, stampMs: this.stampMs() }, departure);
  }

  private refuse(to: Address, id: CallId, reason: RefusalReason, told: Pick<Refused, 'final' | 'retryAfterMs'>): void {
    this.count(reason);
    this.send(to, { type: 'refused', id, server: this.life, reason, ...told, stampMs: this.stampMs() });
  }

  /** Returns the timestamp for the client to echo, or 0 unless `afterCrash` is `incarnations`, which alone uses it. */
  private stampMs(): number {
    return this.options.agreement.afterCrash === 'incarnations' ? this.now() : 0;
  }

  private onAcknowledge({ client, life, acknowledged }: Acknowledge): void {
    this.cache.acknowledge({ client, life }, acknowledged, this.runningMs());
  }

  private onAbandon({ id }: Abandon): void {
    const ticket = this.tickets.get(callKey(id));
    if (ticket !== undefined) this.orphan(ticket, 'abandoned');
  }

  /**
   * Handles a client restart: tells the service that nobody waits for the calls of the client's earlier incarnations.
   */
  private onExterminate({ client, life }: Exterminate): void {
    this.cache.acknowledgeLife({ client, life }, this.runningMs());
    this.beat();
    for (const [ticket, { id }] of this.executing) {
      if (id.client === client && id.life < life) this.orphan(ticket, 'exterminated');
    }
  }

  private orphan(ticket: number, why: Orphaned['why']): void {
    this.count('orphaned');
    this.output({ type: 'orphaned', ticket, why });
  }

  /** Hook for statistics. Not part of the protocol. */
  protected count(_what: Counted): void {}

  private beat(): void {
    if (this.isBeating) return;
    this.isBeating = true;
    this.setTimer('beat', this.lifetimeMs / BEATS);
  }

  override onTimer(_timer: ServerTimer): void {
    this.isBeating = false;
    const nowMs = this.runningMs();
    this.cache.expire(nowMs);
    this.cache.expireClients(nowMs);
    for (const [ticket, execution] of this.executing) {
      if (execution.orphanedAtMs > nowMs) continue;
      execution.orphanedAtMs = Number.POSITIVE_INFINITY; // report it only once
      this.orphan(ticket, 'expired');
    }
    if (this.records > RECORDS_MIN + 2 * this.cache.entries.size) this.checkpointAll();
    if (this.isQuiet(nowMs) || !this.cache.isEmpty || this.executing.size > 0) this.beat();
  }

  protected remember(record: ServerRecord): void {
    if (this.options.agreement.afterCrash !== 'persisted') return;
    this.records += 1;
    this.persist(record);
  }

  private checkpointAll(): void {
    const records: ServerRecord[] = [{ type: 'life', life: this.life }];
    if (this.options.agreement.afterCrash === 'persisted') records.push(...this.cache.remembered());
    this.records = records.length;
    this.checkpoint(records);
  }
}

function bytesOf({ body, metadata }: Request): number {
  let bytes = body.length;
  for (const [name, value] of Object.entries(metadata)) bytes += name.length + value.length;
  return bytes;
}

function callKey({ client, life, sequence }: CallId): string {
  return `${client}\n${life}\n${sequence}`;
}

/** Enforces `replyBytesMax`, so that an oversized result cannot exceed the cache's budget. */
function withinBytes(result: Result, bytesMax: number): Result {
  switch (result.type) {
    case 'done': {
      const { length } = result.body;
      if (length <= bytesMax) return result;
      return { type: 'failed', message: `the reply has ${length} bytes, of at most ${bytesMax}`.slice(0, bytesMax) };
    }
    case 'rejected':
    case 'failed':
    case 'unavailable':
    case 'interrupted':
      return { ...result, message: result.message.slice(0, bytesMax) };
    case 'sessionExpired':
      return result;
    default:
      return result satisfies never;
  }
}
