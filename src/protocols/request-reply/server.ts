import { type Address, nodeOf, Process } from '../../kernel/index.ts';
import { type Agreement, duplicateLifetimeMs, isTimely, retrySpanMs } from './agreement.ts';
import type { Abandon, CallId, Exterminate, Request, RequestReplyMessage, Result } from './messages.ts';
import { bytesOf, type Entry, ReplyCache } from './reply-cache.ts';

export interface MethodRules {
  /**
   * To execute it twice is the same as once: then its calls are not remembered, a copy is executed again, and its
   * caller may get the answer that holds now instead of the first one.
   */
  readonly idempotent: boolean;
  /** No reply has more bytes: so much room is kept for one while its call is executed. */
  readonly replyBytesMax: number;
}

export interface ServerOptions {
  /** Says which life of its node this is: `Boot.life`. */
  readonly life: number;
  readonly agreement: Agreement;
  readonly methods: Readonly<Record<string, MethodRules>>;
  /** Calls under way and remembered answers may take this much; beyond it, new calls are refused. */
  readonly cacheBytesMax: number;
}

/** The service is to execute this, and to tell the process with `executed` what came of it. */
export type Execute = { readonly type: 'execute'; readonly from: Address } & Pick<
  Request,
  'id' | 'session' | 'acknowledged' | 'method' | 'body' | 'metadata' | 'patienceMs'
>;

/** Nobody waits for this execution any more. The service may go on, or stop. */
export type Orphaned = {
  readonly type: 'orphaned';
  readonly id: CallId;
  readonly why: 'abandoned' | 'expired' | 'exterminated';
};

/** The service sends this when an execution has ended. */
export type Executed = { readonly type: 'executed'; readonly id: CallId; readonly result: Result };

/** A server tells its `count` of each of these happenings. */
export type Counted = 'executed' | 'answeredAgain' | 'overloaded' | 'stale' | 'orphaned';

export type ServerMessage = RequestReplyMessage | Executed;
export type ServerOutput = Execute | Orphaned;

/** The server looks for what has expired this many times in the lifetime of a duplicate. */
const SWEEPS = 8;

/**
 * Is the serving side of request-reply: it executes a filtered call at most once, and answers every copy of it with the
 * first answer.
 *
 * Safety rests on two facts. Whatever this life of the server has executed is known to the cache, or acknowledged,
 * until no copy of it can arrive. And a copy that an earlier life may have executed is for that life, not for this one.
 */
export class RequestServer extends Process<ServerMessage, 'sweep', unknown, ServerOutput> {
  /** @internal */
  readonly life: number;
  /** No client sends copies of a call for longer. @internal */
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
        return; // for clients
    }
  }

  private onRequest(from: Address, request: Request): void {
    const { id, method, session, acknowledged, body, metadata, patienceMs } = request;
    if (!this.isForThisLife(request) || !this.isTimely(request)) return this.refuseStale(from, id);
    const { methods } = this.options;
    const rules = Object.hasOwn(methods, method) ? methods[method] : undefined;
    if (rules === undefined) return this.reject(from, id, `the server has no method ${method}`);
    if (request.spanMs > this.spanMs) return this.reject(from, id, LONGER_SPAN);
    this.onExterminate(id); // what said so before may have been lost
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
   * A call that was executed before a crash is for an earlier life: this one knows nothing of it, and does not take it.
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

  /** If a copy cannot be remembered as refused, another one may be executed: then the answer is not final. */
  private overload(to: Address, id: CallId, final: boolean): void {
    this.count('overloaded');
    this.reply(to, id, { type: 'overloaded', retryAfterMs: Math.ceil(this.cache.lifetimeMs / SWEEPS) }, final);
  }

  /** Another copy of a call that is known came: its execution answers it, or has. */
  private onCopy(from: Address, { patienceMs }: Request, known: Entry): void {
    known.from = from;
    known.orphanedAtMs = this.now() + patienceMs;
    if (known.result === null) return;
    this.count('answeredAgain');
    this.reply(from, known.id, known.result, known.isFinal);
  }

  /** Has the service execute a call. Its message `executed` tells what came of it. */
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

  /** A client in a new life has forgotten what it asked for before, and no late copy of that is executed. */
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

  /** Lets a subclass keep count, which is no part of the protocol. */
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
      entry.orphanedAtMs = Number.POSITIVE_INFINITY; // told once
      this.orphan(entry.id, 'expired');
    }
    this.cache.expire(nowMs);
    if (!this.cache.isEmpty) this.sweepSoon();
  }
}

const LONGER_SPAN =
  'the client sends copies for longer than the server remembers calls: give both the same retry policy';

/** A service that breaks its own limit must not break the cache's. */
function withinBytes(result: Result, bytesMax: number): Result {
  const bytes = bytesOf(result);
  if (bytes <= bytesMax) return result;
  if ('message' in result) return { ...result, message: result.message.slice(0, bytesMax) };
  return { type: 'failed', message: `the reply has ${bytes} bytes, of at most ${bytesMax}`.slice(0, bytesMax) };
}
