import { type Address, nodeOf } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { type Agreement, duplicateLifetimeMs, isTimely, retrySpanMs } from './agreement.ts';
import type { Abandon, CallId, Exterminate, Request, RequestReplyMessage, Result } from './messages.ts';
import { bytesOf, type Entry, ReplyCache } from './reply-cache.ts';

export interface MethodRules {
  /**
   * Whether executing a call twice has the same effect as executing it once. Replies to idempotent calls are not
   * cached: a duplicate is executed again, so the caller may get the later result.
   */
  readonly idempotent: boolean;
  /** Maximum size of a reply. This much of the cache is reserved while a call executes. */
  readonly replyBytesMax: number;
}

export interface ServerOptions {
  /** The node's incarnation number, `Boot.life`. */
  readonly life: number;
  readonly agreement: Agreement;
  readonly methods: Readonly<Record<string, MethodRules>>;
  /** Memory limit for calls in flight and cached replies. Beyond it, new calls are refused as overloaded. */
  readonly cacheBytesMax: number;
}

/** Output that asks the service to execute a call. The service responds with an `Executed` message. */
export type Execute = { readonly type: 'execute'; readonly from: Address } & Pick<
  Request,
  'id' | 'session' | 'acknowledged' | 'method' | 'body' | 'metadata' | 'patienceMs'
>;

/** Output that tells the service that the caller has stopped waiting. The service may abort the execution. */
export type Orphaned = {
  readonly type: 'orphaned';
  readonly id: CallId;
  readonly why: 'abandoned' | 'expired' | 'exterminated';
};

/** Message from the service with the result of an execution. */
export type Executed = { readonly type: 'executed'; readonly id: CallId; readonly result: Result };

/** The events that a server reports to `count`. */
export type Counted = 'executed' | 'answeredAgain' | 'overloaded' | 'stale' | 'orphaned';

export type ServerMessage = RequestReplyMessage | Executed;
export type ServerOutput = Execute | Orphaned;

/** Number of sweeps for expired entries per duplicate lifetime. */
const SWEEPS = 8;

/**
 * The server of the request-reply protocol (Birrell and Nelson, 1984). It executes an at-most-once call at most once,
 * and answers duplicates from its reply cache. For each request:
 *
 * 1. Reply `stale` if it is addressed to another incarnation of this server, or may have been in transit for too long.
 * 2. If the call is in the cache, resend its result, or wait for its execution to finish.
 * 3. Drop the request if the client has acknowledged the call, and refuse it if the cache is full.
 * 4. Otherwise execute the call, cache the result and reply.
 *
 * Within one incarnation, an executed call stays cached or acknowledged until no duplicate can pass step 1. A crash
 * loses the cache, but also starts a new incarnation, so step 1 refuses all duplicates from before the crash.
 */
export class RequestServer extends Process<ServerMessage, 'sweep', unknown, ServerOutput> {
  /** @internal */
  readonly life: number;
  /** Longest time for which a client may retry one call. @internal */
  readonly spanMs: number;
  cache: ReplyCache;
  /** @internal */
  isSweeping = false;
  /** @internal */
  readonly options: ServerOptions;

  constructor(options: ServerOptions) {
    super();
    this.options = options;
    this.life = options.life;
    this.spanMs = retrySpanMs(options.agreement.retry);
    this.cache = new ReplyCache(options.cacheBytesMax, duplicateLifetimeMs(options.agreement));
  }

  override onMessage(from: Address, message: ServerMessage): void {
    switch (message.type) {
      case 'request':
        return this.onRequest(from, message);
      case 'executed':
        if (nodeOf(from) === nodeOf(this.self)) this.onExecuted(message);
        return;
      case 'abandon':
        return this.onAbandon(message);
      case 'exterminate':
        return this.onExterminate(message);
      default:
        return; // other messages are for clients
    }
  }

  private onRequest(from: Address, request: Request): void {
    const { id, method, session, acknowledged, body, metadata, patienceMs } = request;
    if (!this.isForThisLife(request) || !this.isTimely(request)) return this.refuseStale(from, id);
    const { methods } = this.options;
    const rules = Object.hasOwn(methods, method) ? methods[method] : undefined;
    if (rules === undefined) return this.reject(from, id, `the server has no method ${method}`);
    if (request.spanMs > this.spanMs) return this.reject(from, id, LONGER_SPAN);
    this.onExterminate(id); // in case the client's `exterminate` message was lost
    this.cache.acknowledge(id, acknowledged, this.now());
    const known = this.cache.find(id);
    if (known !== undefined) return this.onCopy(from, request, known);
    const isFiltered = request.semantics === 'atMostOnce' && !rules.idempotent;
    if (this.cache.isOver(id, isFiltered)) return;
    if (this.cache.isRefused(id)) return this.overload(from, id, true);
    this.sweepSoon();
    if (!this.cache.begin(from, request, { ...rules, isFiltered }, this.now())) {
      return this.overload(from, id, isFiltered && this.cache.refuse(id, this.now()));
    }
    this.count('executed');
    this.execute({ type: 'execute', id, from, session, acknowledged, method, body, metadata, patienceMs });
  }

  /**
   * Whether the request is addressed to this incarnation. One for an earlier incarnation may have been executed before
   * the crash, so it must be refused.
   */
  protected isForThisLife({ server }: Request): boolean {
    return server === this.life;
  }

  protected isTimely({ stamp }: Request): boolean {
    return stamp !== null && isTimely(stamp, this.now(), this.options.agreement);
  }

  private refuseStale(to: Address, id: CallId): void {
    this.count('stale');
    this.send(to, { type: 'stale', id, server: this.life, stampMs: this.now() });
  }

  private reject(to: Address, id: CallId, message: string): void {
    this.reply(to, id, { type: 'rejected', message }, true);
  }

  private reply(to: Address, id: CallId, result: Result, final: boolean): void {
    this.send(to, { type: 'reply', id, server: this.life, stampMs: this.now(), result, final });
  }

  /**
   * Replies `overloaded`. The reply is final only if the refusal was recorded, because otherwise a duplicate may still
   * be executed.
   */
  private overload(to: Address, id: CallId, final: boolean): void {
    this.count('overloaded');
    this.reply(to, id, { type: 'overloaded', retryAfterMs: Math.ceil(this.cache.lifetimeMs / SWEEPS) }, final);
  }

  /** Handles a duplicate of a cached call: resends the result, or does nothing if the call is still executing. */
  private onCopy(from: Address, { patienceMs }: Request, known: Entry): void {
    known.from = from;
    known.orphanedAtMs = this.now() + patienceMs;
    if (known.result === null) return;
    this.count('answeredAgain');
    this.reply(from, known.id, known.result, known.isFinal);
  }

  /** Passes a call to the service, which responds with an `executed` message. */
  protected execute(call: Execute): void {
    this.output(call);
  }

  protected onExecuted({ id, result: given }: Executed): void {
    const entry = this.cache.find(id);
    if (entry === undefined || entry.result !== null) return;
    const result = withinBytes(given, entry.replyBytesMax);
    this.cache.finish(entry, result);
    this.reply(entry.from, id, result, entry.isFinal);
  }

  private onAbandon({ id }: Abandon): void {
    if (this.cache.find(id)?.result === null) this.orphan(id, 'abandoned');
  }

  /**
   * Handles a client's restart: orphans the executions of its earlier incarnation, and drops that incarnation's late
   * requests from now on.
   */
  private onExterminate({ client, life }: Pick<Exterminate, 'client' | 'life'>): void {
    const known = this.cache.clients.get(client);
    if (known === undefined ? !this.cache.hasRoom(client, 0) : known.life >= life) return;
    for (const { id, result } of known?.calls.values() ?? []) if (result === null) this.orphan(id, 'exterminated');
    this.cache.meet(client, life, this.now());
    this.sweepSoon();
  }

  private orphan(id: CallId, why: Orphaned['why']): void {
    this.count('orphaned');
    this.output({ type: 'orphaned', id, why });
  }

  /** A hook for subclasses to collect metrics. It is not part of the protocol. */
  protected count(_what: Counted): void {}

  private sweepSoon(): void {
    if (this.isSweeping) return;
    this.isSweeping = true;
    this.setTimer('sweep', this.cache.lifetimeMs / SWEEPS);
  }

  override onTimer(_timer: 'sweep'): void {
    this.isSweeping = false;
    const nowMs = this.now();
    for (const entry of this.cache.entries()) {
      if (entry.result !== null || entry.orphanedAtMs > nowMs) continue;
      entry.orphanedAtMs = Number.POSITIVE_INFINITY; // report each orphan only once
      this.orphan(entry.id, 'expired');
    }
    this.cache.expire(nowMs);
    if (!this.cache.isEmpty) this.sweepSoon();
  }
}

const LONGER_SPAN = 'the client retries for longer than the server caches replies: give both the same retry policy';

/** Enforces `replyBytesMax`, so that an oversized result cannot overflow the cache. */
function withinBytes(result: Result, bytesMax: number): Result {
  const bytes = bytesOf(result);
  if (bytes <= bytesMax) return result;
  if ('message' in result) return { ...result, message: result.message.slice(0, bytesMax) };
  return { type: 'failed', message: `the reply has ${bytes} bytes, but the limit is ${bytesMax}`.slice(0, bytesMax) };
}
