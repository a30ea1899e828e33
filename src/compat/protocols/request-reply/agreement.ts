import { type RetryPolicy, retrySpanMs } from '../../../protocols/request-reply/agreement.ts';

export { patienceMs, type RetryPolicy, retrySpanMs, timeoutOf } from '../../../protocols/request-reply/agreement.ts';

/** How a server avoids re-executing calls that it may have executed before a crash. */
export type AfterCrash =
  /** No protection: a call may be executed again after a crash. Exists only as a baseline for the other strategies. */
  | 'nothing'
  /** The reply cache is durable, with one log record before each execution and one after. */
  | 'persisted'
  /** After a restart, the server ignores requests until no duplicate of an old one can arrive. */
  | 'silence'
  /** The server rejects requests that are not addressed to its current incarnation. */
  | 'incarnations';

/** Settings that client and server must share, so the server knows when a duplicate can no longer arrive. */
export interface Agreement {
  readonly retry: RetryPolicy;
  /**
   * Maximum time from sending a datagram until the server handles it. Slower datagrams, including duplicates made by
   * the network, must be dropped. If `afterCrash` is `incarnations`, the server detects and refuses them (`isTimely`).
   * The other `afterCrash` strategies assume that the network never delivers them.
   */
  readonly propagationMsMax: number;
  /** Maximum clock drift, as a fraction of real time. */
  readonly driftMax: number;
  readonly afterCrash: AfterCrash;
}

/**
 * Returns the maximum time between the first and last transmission of a request, in whole milliseconds. Clients send
 * this value to servers.
 */
export function spanMs(retry: RetryPolicy): number {
  return Math.ceil(retrySpanMs(retry));
}

/**
 * Upper bound, by the server's clock, on the time between the arrival of a request and that of its last duplicate. The
 * reply cache must keep a call for this long, and a server that restarts with an empty cache must ignore requests for
 * this long.
 *
 * The bound adds the time for which the client retransmits and the maximum propagation delay. It allows for a client
 * clock that runs slow and a server clock that runs fast.
 */
export function duplicateLifetimeMs({ retry, propagationMsMax, driftMax }: Agreement): number {
  return (retrySpanMs(retry) / (1 - driftMax) + propagationMsMax) * (1 + driftMax);
}

/**
 * Returns true if a datagram's time in transit is provably within the agreed bound, using the fail-aware datagrams of
 * the timed asynchronous model (Cristian and Fetzer, 1999). The client echoes a server timestamp and reports how long
 * it held it. The remaining elapsed time is the round trip, which bounds the one-way delay. No clocks are compared, so
 * network delay cannot make a late datagram look timely.
 */
export function isTimely(
  { stampMs, sinceStampMs }: { readonly stampMs: number; readonly sinceStampMs: number },
  nowMs: number,
  { propagationMsMax, driftMax }: Agreement,
): boolean {
  const underWayMs = nowMs - stampMs - (sinceStampMs * (1 - driftMax)) / (1 + driftMax);
  return underWayMs <= propagationMsMax * (1 - driftMax);
}
