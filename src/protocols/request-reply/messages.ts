/**
 * Says which call a message is about, in all the world and for all time: no two clients have one name, and a client
 * that starts again under its name does so in a later life.
 */
export interface CallId {
  readonly client: string;
  readonly life: number;
  /** Counts the calls of one life, from 1. */
  readonly sequence: number;
}

/** Says how often a call may be executed, as its caller asked for it. */
export type Semantics =
  /** The call is sent once: it is executed once or not at all, if the network does not duplicate. */
  | 'maybe'
  /** The call is sent until it is answered: it is executed once or many times. */
  | 'atLeastOnce'
  /** The call is sent a number of times, and the server's reply cache filters it: it is executed once or not at all. */
  | 'atMostOnce'
  /** The call is sent until it is answered, and the service filters it in a session that outlives server crashes. */
  | 'exactlyOnce';

/** Tells whether the caller waits for an answer, however long that takes. */
export function isSentUntilAnswered(semantics: Semantics): boolean {
  return semantics === 'atLeastOnce' || semantics === 'exactlyOnce';
}

/** Tells whether only the first copy of a call is executed, and remembered until the caller acknowledges the answer. */
export function isFiltered(semantics: Semantics): boolean {
  return semantics === 'atMostOnce' || semantics === 'exactlyOnce';
}

/** Callers and services tell each other this beside a call's body: who asks, for which trace, and the like. */
export type Metadata = Readonly<Record<string, string>>;

export type Result =
  | { readonly type: 'done'; readonly body: Uint8Array }
  /** The service refused it, and changed nothing. */
  | { readonly type: 'rejected'; readonly message: string }
  /** The service failed at it, and may have done a part. */
  | { readonly type: 'failed'; readonly message: string }
  /** The service could not execute it for now, and has not. */
  | { readonly type: 'unavailable'; readonly message: string }
  /** The server has no room for it, and has not executed it. */
  | { readonly type: 'overloaded'; readonly retryAfterMs: number }
  /** The execution was begun, and nobody knows how far it came. */
  | { readonly type: 'interrupted'; readonly message: string }
  /** The session that would tell whether the call was executed is gone. */
  | { readonly type: 'sessionExpired' };

/** Holds what a server's clock showed when it told a client, and how long the client had known that: see `isTimely`. */
export interface Stamp {
  readonly atMs: number;
  readonly heldMs: number;
}

/** The client sends one copy of a call to the server. */
export type Request = {
  readonly type: 'request';
  readonly id: CallId;
  /** This life of the server may execute it; 0 asks which one that is. */
  readonly server: number;
  readonly semantics: Semantics;
  /** The service filters an exactly-once call in this session, by its sequence number; 0 for none. */
  readonly session: number;
  /** The client wants no answer any more to filtered calls up to this sequence number. */
  readonly acknowledged: number;
  readonly method: string;
  readonly body: Uint8Array;
  readonly metadata: Metadata;
  /** The client goes on waiting for this long. */
  readonly patienceMs: number;
  /** The client may send the last copy of a filtered call this long after the first. */
  readonly spanMs: number;
  /** Is the latest stamp that the client has of that life of the server; null for none. */
  readonly stamp: Stamp | null;
};

export type Reply = {
  readonly type: 'reply';
  readonly id: CallId;
  readonly server: number;
  readonly stampMs: number;
  readonly result: Result;
  /** Every copy of the call gets this answer. Otherwise another copy may have been executed, or may still be. */
  readonly final: boolean;
};

/** The server says that this copy was for another life of it, or too long under way, and is not executed. */
export type Stale = {
  readonly type: 'stale';
  readonly id: CallId;
  readonly server: number;
  readonly stampMs: number;
};

/** The client says that nobody waits for this call any more. */
export type Abandon = { readonly type: 'abandon'; readonly id: CallId };

/** A client that starts says that nobody waits for what its earlier lives asked for. */
export type Exterminate = { readonly type: 'exterminate'; readonly client: string; readonly life: number };

export type RequestReplyMessage = Request | Reply | Stale | Abandon | Exterminate;
