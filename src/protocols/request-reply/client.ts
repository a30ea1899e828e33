import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { type Agreement, patienceMs, retrySpanMs, timeoutOf } from './agreement.ts';
import {
  type CallId,
  isFiltered,
  isSentUntilAnswered,
  type Metadata,
  type Reply,
  type RequestReplyMessage,
  type Result,
  type Semantics,
  type Stale,
  type Stamp,
} from './messages.ts';

/** Input that asks the client to make a call. */
export type Call = {
  readonly type: 'call';
  /** A number chosen by the caller, and repeated in the call's `Outcome`. */
  readonly call: number;
  readonly method: string;
  readonly body: Uint8Array;
  readonly semantics: Semantics;
  /** The session in which the service deduplicates the call, or 0 for none. */
  readonly session: number;
  readonly metadata: Metadata;
  /** Timeout for the call, or null to be limited only by the retry policy of its semantics. */
  readonly timeoutMs: number | null;
};

/** Input that cancels a call. A cancelled call produces no `Outcome`. */
export type CancelCall = { readonly type: 'cancelCall'; readonly call: number };

/** The result of a call. Every call that is not cancelled has exactly one. */
export type Outcome =
  | {
      readonly type: 'answered';
      readonly call: number;
      readonly result: Result;
      /** True if every copy got this result. Otherwise another copy may have been executed, or may still be. */
      readonly final: boolean;
    }
  /** The call was not executed and never will be, because the client never sent an executable copy. */
  | { readonly type: 'unreachable'; readonly call: number }
  /** The call may have been executed, or may still be. `told` is the service's last error message, if any. */
  | {
      readonly type: 'unknownOutcome';
      readonly call: number;
      readonly why: 'triesUsed' | 'deadline' | 'serverRestarted';
      readonly told: string | null;
    };

export type ClientMessage = RequestReplyMessage | Call | CancelCall;

export type ClientTimer = { readonly type: 'retry' | 'deadline'; readonly sequence: number };

/** The persistent record of the client's name, which it keeps across restarts. */
export type ClientRecord = { readonly client: string };

export interface ClientOptions {
  /** A globally unique name. After a restart, the name in the client's record takes precedence. */
  readonly client: string;
  /** The node's incarnation number, `Boot.life`. */
  readonly life: number;
  readonly server: Address;
  readonly agreement: Agreement;
}

/** A call that has no outcome yet. */
export interface Pending {
  readonly call: Call;
  readonly firstSentMs: number;
  readonly deadlineMs: number;
  /** Number of copies sent so far, capped at `retry.tries`. */
  copies: number;
  /** The server incarnation that the latest copy was addressed to. */
  life: number;
  /** Number of copies that named an incarnation and so may have been executed: 0, 1, or 2 for several. */
  executable: number;
  /** The message of the service's latest retryable error, or null. */
  told: string | null;
}

/** The server's latest known incarnation and timestamp, and when the client received them. */
interface KnownServer {
  readonly life: number;
  readonly stampMs: number;
  readonly heardMs: number;
  /**
   * True if the server has not been heard from recently. It may have restarted, so new calls first ask for its
   * incarnation.
   */
  readonly isSilent: boolean;
}

/**
 * Maximum age of a server timestamp. With an older one, the allowance for clock drift could make a timely request look
 * late.
 */
const STAMP_AGE_MS_MAX = 60_000;
/**
 * For calls that retry forever, the server assumes that the client is gone after this many retry intervals without a
 * copy.
 */
const SILENT_COPIES = 4;

/**
 * The client of the request-reply protocol ("Implementing Remote Procedure Calls", Birrell and Nelson, 1984).
 *
 * 1. Give the call a unique id. If the server's incarnation is unknown, send a copy that only asks for it.
 * 2. Send the request, and retry with exponential backoff until a reply arrives or the semantics allow no more copies.
 * 3. Report one outcome, and acknowledge the call in later requests.
 *
 * At-most-once holds because all executable copies have the same id, name the same server incarnation, and are sent
 * within the retry span, for which the server caches the result. If the server restarts during such a call, the outcome
 * is unknown.
 */
export class RequestClient extends Process<ClientMessage, ClientTimer, ClientRecord, Outcome> {
  /** @internal */
  client: string;
  /** @internal */
  readonly life: number;
  /** @internal */
  sequence = 0;
  /** @internal */
  server: KnownServer = { life: 0, stampMs: 0, heardMs: 0, isSilent: true };
  /** @internal */
  pending: Map<number, Pending> = new Map();
  /** `spanMs` and `patienceMs` are derived from the agreement, and cached because every call needs them. @internal */
  readonly spanMs: number;
  /** @internal */
  readonly patienceMs: number;
  /** @internal */
  readonly options: ClientOptions;

  constructor(options: ClientOptions) {
    super();
    this.options = options;
    this.client = options.client;
    this.life = options.life;
    this.spanMs = retrySpanMs(options.agreement.retry);
    this.patienceMs = patienceMs(options.agreement.retry);
  }

  override onRecord({ client }: ClientRecord): void {
    this.client = client;
  }

  override onStart(): void {
    const { client, life } = this;
    this.checkpoint([{ client }]);
    if (life > 1) this.send(this.options.server, { type: 'exterminate', client, life });
  }

  override onMessage(from: Address, message: ClientMessage): void {
    switch (message.type) {
      case 'call':
        return this.onCall(message);
      case 'cancelCall':
        return this.onCancel(message);
      case 'reply':
        if (from === this.options.server) this.onReply(message);
        return;
      case 'stale':
        if (from === this.options.server) this.onStale(message);
        return;
      default:
        return; // other messages are for servers
    }
  }

  private onCall(call: Call): void {
    this.sequence += 1;
    const { sequence } = this;
    const { timeoutMs } = call;
    const deadlineMs = timeoutMs === null ? Number.POSITIVE_INFINITY : this.now() + timeoutMs;
    const pending = { call, firstSentMs: this.now(), deadlineMs, copies: 0, life: 0, executable: 0, told: null };
    this.pending.set(sequence, pending);
    if (timeoutMs !== null) this.setTimer({ type: 'deadline', sequence }, timeoutMs);
    this.sendCopy(sequence, pending);
  }

  private sendCopy(sequence: number, pending: Pending): void {
    const { call, copies } = pending;
    const { retry } = this.options.agreement;
    if (this.mayChangeLife(pending)) pending.life = this.knownLife();
    if (pending.life > 0) pending.executable = Math.min(2, pending.executable + 1);
    pending.copies = Math.min(retry.tries, copies + 1);
    const { minMs, maxMs } = timeoutOf(retry, Math.min(copies, retry.tries - 1));
    this.setTimer({ type: 'retry', sequence }, minMs, maxMs);
    this.send(this.options.server, {
      type: 'request',
      id: { client: this.client, life: this.life, sequence },
      server: pending.life,
      semantics: call.semantics,
      session: call.session,
      acknowledged: this.acknowledged(),
      method: call.method,
      body: call.body,
      metadata: call.metadata,
      patienceMs: this.patienceLeftMs(pending),
      spanMs: this.spanMs,
      stamp: this.stampFor(pending.life),
    });
  }

  /**
   * Whether the next copy may go to a different server incarnation: only if no copy can have been executed yet, or if
   * the semantics tolerate duplicates at the server.
   */
  protected mayChangeLife({ call, executable }: Pending): boolean {
    return executable === 0 || isSentUntilAnswered(call.semantics);
  }

  /** Returns the server incarnation to address, or 0 to ask for it without executing the call. */
  private knownLife(): number {
    this.markSilentAfter(STAMP_AGE_MS_MAX);
    return this.server.isSilent ? 0 : this.server.life;
  }

  private markSilentAfter(silentMs: number): void {
    if (this.now() - this.server.heardMs > silentMs) this.server = { ...this.server, isSilent: true };
  }

  private stampFor(life: number): Stamp | null {
    const { stampMs, heardMs } = this.server;
    return life > 0 && life === this.server.life ? { atMs: stampMs, heldMs: this.now() - heardMs } : null;
  }

  /** Returns the highest sequence number up to which all deduplicated calls have finished. */
  protected acknowledged(): number {
    for (const [sequence, { call }] of this.pending) if (isFiltered(call.semantics)) return sequence - 1;
    return this.sequence;
  }

  private patienceLeftMs({ call, firstSentMs, deadlineMs }: Pending): number {
    const { retry } = this.options.agreement;
    const semanticsMs = isSentUntilAnswered(call.semantics)
      ? SILENT_COPIES * timeoutOf(retry, retry.tries - 1).maxMs
      : firstSentMs + this.patienceMs - this.now();
    return Math.ceil(Math.max(0, Math.min(semanticsMs, deadlineMs - this.now())));
  }

  private onReply(reply: Reply): void {
    this.learn(reply);
    const { id, result } = reply;
    const pending = this.findPending(id);
    if (pending === undefined) return;
    const { call, executable } = pending;
    if (isRetryable(result) && isSentUntilAnswered(call.semantics)) {
      pending.told = 'message' in result ? result.message : null;
      return; // the retry timer resends the call
    }
    // Unless the reply cache deduplicated the call, another copy may have been executed by an earlier incarnation, or
    // before an auth token expired.
    const final = reply.final && (call.semantics === 'atMostOnce' || executable === 1);
    this.finish(id.sequence, { type: 'answered', call: call.call, result, final });
  }

  private onStale(stale: Stale): void {
    this.learn(stale);
    const { id, server } = stale;
    const pending = this.findPending(id);
    if (pending === undefined || pending.life >= server) return; // the retry timer resends the call, or already has
    if (this.mayChangeLife(pending)) this.sendCopy(id.sequence, pending);
    else this.giveUp(id.sequence, 'serverRestarted');
  }

  private learn({ server: life, stampMs }: Reply | Stale): void {
    const known = this.server;
    // After a silence, accept even a lower incarnation: the server may have lost its disk and started counting again.
    const isNewer = known.isSilent || life > known.life || (life === known.life && stampMs >= known.stampMs);
    if (isNewer) this.server = { life, stampMs, heardMs: this.now(), isSilent: false };
  }

  /** Returns the pending call with this id, or undefined if it has finished or belongs to an earlier incarnation. */
  private findPending({ client, life, sequence }: CallId): Pending | undefined {
    return client === this.client && life === this.life ? this.pending.get(sequence) : undefined;
  }

  private onCancel({ call }: CancelCall): void {
    for (const [sequence, pending] of this.pending) {
      if (pending.call.call !== call) continue;
      this.finish(sequence, null);
      this.send(this.options.server, { type: 'abandon', id: { client: this.client, life: this.life, sequence } });
      return;
    }
  }

  private finish(sequence: number, outcome: Outcome | null): void {
    const hasDeadline = this.pending.get(sequence)?.call.timeoutMs !== null;
    this.pending.delete(sequence);
    this.cancelTimer({ type: 'retry', sequence });
    if (hasDeadline) this.cancelTimer({ type: 'deadline', sequence });
    if (outcome !== null) this.output(outcome);
  }

  override onTimer({ type, sequence }: ClientTimer): void {
    if (type === 'retry') this.onRetry(sequence);
    else this.giveUp(sequence, 'deadline');
  }

  private onRetry(sequence: number): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    this.markSilentAfter(timeoutOf(this.options.agreement.retry, pending.copies - 1).minMs);
    if (this.mayRetry(pending)) this.sendCopy(sequence, pending);
    else this.giveUp(sequence, 'triesUsed');
  }

  protected mayRetry({ call, copies, executable, firstSentMs }: Pending): boolean {
    const { retry } = this.options.agreement;
    switch (call.semantics) {
      case 'maybe':
        return executable === 0 && copies < retry.tries; // so far, the copies only asked for the server's incarnation
      case 'atLeastOnce':
      case 'exactlyOnce':
        return true;
      case 'atMostOnce':
        // Check the time too: after a process pause, a retry could arrive when the server has forgotten the call.
        return copies < retry.tries && this.now() <= firstSentMs + this.spanMs;
      default:
        return call.semantics satisfies never;
    }
  }

  private giveUp(sequence: number, why: (Outcome & { type: 'unknownOutcome' })['why']): void {
    const pending = this.pending.get(sequence);
    if (pending === undefined) return;
    const { call, executable, told } = pending;
    if (executable === 0) this.finish(sequence, { type: 'unreachable', call: call.call });
    else this.finish(sequence, { type: 'unknownOutcome', call: call.call, why, told });
  }
}

/** Whether a retry may get a definite result. */
function isRetryable({ type }: Result): boolean {
  return type === 'unavailable' || type === 'interrupted' || type === 'overloaded';
}
