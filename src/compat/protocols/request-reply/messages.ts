import type { CallId, Metadata } from '../../../protocols/request-reply/messages.ts';
import type { AfterCrash } from './agreement.ts';

export {
  type CallId,
  isFiltered,
  isSentUntilAnswered,
  type Metadata,
  type Semantics,
} from '../../../protocols/request-reply/messages.ts';

/** Method that opens a session. Its reply is the session id as decimal text. */
export const OPEN_SESSION = 'openSession';

/** Result of a call, as reported by the service. */
export type Result =
  | { readonly type: 'done'; readonly body: Uint8Array }
  /** The service rejected the call and changed nothing. */
  | { readonly type: 'rejected'; readonly message: string }
  /** The service failed, possibly after executing part of the call. */
  | { readonly type: 'failed'; readonly message: string }
  /** The service is temporarily unavailable and did not execute the call. */
  | { readonly type: 'unavailable'; readonly message: string }
  /** Execution started but its result is unknown, for example because the server crashed. */
  | { readonly type: 'interrupted'; readonly message: string }
  /** The session has expired, so the service cannot determine whether it executed the call. */
  | { readonly type: 'sessionExpired' };

/** Reason why a server did not execute one transmission of a request, and never will. */
export type RefusalReason =
  /** The reply cache is full, or too many calls are executing. */
  | 'overloaded'
  /** The request was addressed to an earlier incarnation of the server. */
  | 'staleServer'
  /** The request is a duplicate of a call that is still executing. One reply will follow for both. */
  | 'underWay'
  /** This transmission may have been in transit for longer than `propagationMsMax`. A retransmission may succeed. */
  | 'late'
  /** The client uses a different `afterCrash` rule, so at-most-once execution cannot be guaranteed. */
  | 'otherRule'
  /** The client may retransmit a request for longer than the server caches replies. */
  | 'longerSpan'
  | 'noSuchMethod';

/** Client to server: one transmission of a call. */
export type Request = {
  readonly type: 'request';
  readonly id: CallId;
  /** Server incarnation that the request is addressed to, or 0 if the client does not know it. */
  readonly server: number;
  /** True if the server must deduplicate the call (at-most-once). */
  readonly filtered: boolean;
  /** Session in which the service deduplicates the call by sequence number, or 0 for none. */
  readonly session: number;
  /** All calls up to this sequence number have finished, so their cached replies can be dropped. */
  readonly acknowledged: number;
  readonly method: string;
  readonly body: Uint8Array;
  readonly metadata: Metadata;
  /** Remaining timeout of the call when this message was sent. */
  readonly patienceMs: number;
  /** The client's strategy for avoiding re-execution after a server crash. It must match the server's. */
  readonly afterCrash: AfterCrash;
  /**
   * Maximum time between the first and last transmission of this request, or 0 if the server does not deduplicate the
   * call.
   */
  readonly spanMs: number;
  /** Timestamp echoed from this server incarnation, or 0 for none. */
  readonly stampMs: number;
  /** Time from receiving `stampMs` to sending this request, by the client's clock. */
  readonly sinceStampMs: number;
};

/** Server to client: the result of a call. */
export type Reply = {
  readonly type: 'reply';
  readonly id: CallId;
  readonly server: number;
  readonly result: Result;
  /** True if the result holds for all transmissions of the request. If false, a duplicate may still be executed. */
  readonly final: boolean;
  /** Server time at sending, or 0 for none. See `isTimely`. */
  readonly stampMs: number;
};

/** Server to client: the request was not executed. */
export type Refused = {
  readonly type: 'refused';
  readonly id: CallId;
  readonly server: number;
  readonly reason: RefusalReason;
  /** True if the refusal holds for all transmissions of the request. If false, a duplicate may still be executed. */
  readonly final: boolean;
  /** Time until the server expects to have capacity again. */
  readonly retryAfterMs: number;
  readonly stampMs: number;
};

/**
 * Client to server: acknowledges replies, so that the server can drop them from its cache. Sent only when no request
 * follows soon enough to piggyback the acknowledgement.
 */
export type Acknowledge = {
  readonly type: 'acknowledge';
  readonly client: string;
  readonly life: number;
  readonly acknowledged: number;
};

/** Client to server: the caller has cancelled this call. */
export type Abandon = { readonly type: 'abandon'; readonly id: CallId };

/**
 * Client to server, after the client restarts: nobody waits for the calls of its earlier incarnations, so the server
 * may stop them.
 */
export type Exterminate = { readonly type: 'exterminate'; readonly client: string; readonly life: number };

/** All messages that are sent over the network. */
export type RequestReplyMessage = Request | Reply | Refused | Acknowledge | Abandon | Exterminate;
