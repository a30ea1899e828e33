import { decode } from '../kernel/data/decode.ts';
import { encode } from '../kernel/data/encode.ts';
import { isError } from '../kernel/realms.ts';
import type { OutgoingCall, ServiceDefinition } from './call.ts';
import type { CallError } from './errors.ts';
import { CancelledError, ReceivedRejection, RejectedError, SessionLostError, UnreachableError } from './errors.ts';

/** Name of the method that opens a session. */
export const OPEN_SESSION = 'openSession';

/**
 * Creates the method that opens sessions. A service needs it to support exactly-once calls, which its handlers
 * deduplicate by session.
 */
export function sessionService(open: () => Promise<number>): ServiceDefinition {
  // Opening a session counts as idempotent: a duplicate request only opens a second session, which expires unused.
  const rules = { idempotent: true, replyBytesMax: 1_024 };
  return { [OPEN_SESSION]: { rules, execute: async () => encode(await open()) } };
}

/** The `openSession` method of a server that does not support sessions. It rejects every request to open one. */
export const NO_SESSIONS: ServiceDefinition = sessionService(async () => {
  throw new RejectedError('this server has no sessions, which exactlyOnce calls need: use the semantics atMostOnce');
});

/**
 * A client replaces a session that has been idle for this long, so a service must keep idle sessions for longer. The
 * store keeps them twice as long.
 */
export const SESSION_IDLE_MS_MAX = 30_000;

type Send = (call: OutgoingCall, session: number) => Promise<Uint8Array>;

/** The client's side of a session, in which a service deduplicates the client's exactly-once calls. */
export class ClientSession {
  #session = 0;
  /** Send time of the latest call that got a reply in this session. */
  #usedMs = 0;
  readonly #send: Send;

  constructor(send: Send) {
    this.#send = send;
  }

  /**
   * Sends a call in the current session, opening a session first if there is none. Concurrent calls each open their
   * own, so that each uses its own auth token and timeout. The client keeps the last one, and the others expire.
   */
  async call(call: OutgoingCall): Promise<Uint8Array> {
    const beganMs = performance.now();
    if (beganMs - this.#usedMs > SESSION_IDLE_MS_MAX) this.#session = 0;
    const session = this.#session === 0 ? await this.#open(call) : this.#session;
    const sentMs = performance.now();
    const { timeoutMs = Number.POSITIVE_INFINITY } = call.options;
    const options = { ...call.options, timeoutMs: timeoutMs - (sentMs - beganMs) };
    try {
      const reply = await this.#send({ ...call, options }, session);
      if (session === this.#session) this.#usedMs = Math.max(this.#usedMs, sentMs);
      return reply;
    } catch (error) {
      const isLost = isError(error) && error.cause instanceof SessionLostError;
      if (isLost && session === this.#session) this.#session = 0;
      throw error;
    }
  }

  async #open({ method, options }: OutgoingCall): Promise<number> {
    const opening = {
      method: OPEN_SESSION,
      body: new Uint8Array(0),
      options: { ...options, semantics: 'atLeastOnce' },
    };
    try {
      this.#session = Number(decode(await this.#send(opening as OutgoingCall, 0)));
      this.#usedMs = performance.now();
      return this.#session;
    } catch (cause) {
      const { message: whole, why: reason = whole, cause: last } = cause as Error & Partial<CallError>;
      const why = typeof last === 'string' ? last : reason;
      const message = `${method} was not executed: ${why}`;
      if (cause instanceof RejectedError) throw new ReceivedRejection(message, { cause });
      if (cause instanceof CancelledError) throw new CancelledError(message, false, { cause: options.signal?.reason });
      throw new UnreachableError(message, false, { cause });
    }
  }
}
