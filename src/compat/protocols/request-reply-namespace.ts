/**
 * The `requestReply` namespace. Its classes run the current protocol, or the 0.1 protocol when given 0.1 options. The
 * two use different messages, so a client and its server need the same kind of options. See
 * docs/reference/deprecated.md.
 */
// biome-ignore-all lint/correctness/noConstructorReturn: the options select the implementation
// biome-ignore-all lint/correctness/noUnreachableSuper: an instance of the old implementation is returned instead

import type { ClientOptions } from '../../protocols/request-reply/client.ts';
import * as current from '../../protocols/request-reply/protocol.ts';
import type { ServerOptions } from '../../protocols/request-reply/server.ts';
import type { LedgerInvariant } from '../../protocols/request-reply/spec.ts';
import { construct, forwardMethods } from './forward-methods.ts';
import * as old from './request-reply/index.ts';

export * from '../../protocols/request-reply/protocol.ts';

/** @deprecated Omit `afterCrash`: servers always use incarnation numbers. */
export type AfterCrash = old.AfterCrash;
/** @deprecated Use `ClientOptions`. */
export type OldClientOptions = old.ClientOptions;
/** @deprecated Use `ServerOptions`. */
export type OldServerOptions = old.ServerOptions;
/**
 * @deprecated Use `Stale` for a request that arrived late or was addressed to another server incarnation, and `Reply`
 *   for all other refusals.
 */
export type Refused = old.Refused;
/** @deprecated Use the `type` of a `Result`. */
export type RefusalReason = old.RefusalReason;
/** @deprecated Use the field `acknowledged` of a `Request`. */
export type Acknowledge = old.Acknowledge;
/** @deprecated Send a `CancelCall` for each call. */
export type CloseClient = old.CloseClient;
/** @deprecated Pass the incarnation number (`life`) to `RequestServer`, which then writes no log records. */
export type ServerRecord = old.ServerRecord;
/** @deprecated The timer of `RequestServer` is `'sweep'`. */
export type ServerTimer = old.ServerTimer;
/** @deprecated Use `Math.ceil(retrySpanMs(retry))`. */
export const spanMs: typeof old.spanMs = old.spanMs;
/** @deprecated `RpcClient` opens and renews sessions. */
export const SESSION_IDLE_MS_MAX: number = old.SESSION_IDLE_MS_MAX;
/** @deprecated Use `sessionService` of `coterie/rpc`. */
export const OPEN_SESSION: typeof old.OPEN_SESSION = old.OPEN_SESSION;
/** @deprecated No longer needed: `RpcClient.open` and `RpcServer.open` validate their `Agreement` (timing settings). */
export const objectionToAgreement: typeof old.objectionToAgreement = old.objectionToAgreement;
/** @deprecated Update a call's entry in the `Ledger` directly: `{ ...ledger, [name]: observation }`. */
export const observe: typeof old.observe = old.observe;

/** Timing bounds that client and server must share, so the server knows when a duplicate can no longer arrive. */
export interface Agreement extends current.Agreement {
  /** @deprecated Omit it: servers always use incarnation numbers. */
  readonly afterCrash?: AfterCrash;
}

export const DEFAULT_AGREEMENT: Agreement = { ...current.DEFAULT_AGREEMENT, afterCrash: 'incarnations' };

/** Returns true if the request's time in transit is provably within the agreed bound. */
export function isTimely(
  stamp: current.Stamp | Parameters<typeof old.isTimely>[0],
  nowMs: number,
  agreement: Agreement,
): boolean {
  const given = 'stampMs' in stamp ? { atMs: stamp.stampMs, heldMs: stamp.sinceStampMs } : stamp;
  return current.isTimely(given, nowMs, agreement);
}

/** Invariant: when the client reports that a call was executed, or that it was not, the report is correct. */
export const truthfulOutcomes: LedgerInvariant = (ledger) => {
  // Only the 0.1 client reports a call as `refused`, so those calls are checked separately.
  const refused = Object.entries(ledger as old.Ledger).filter(([, { outcome }]) => outcome?.type === 'refused');
  return current.truthfulOutcomes(ledger) ?? old.truthfulOutcomes(Object.fromEntries(refused));
};

export const requestReplySpec: Readonly<Record<string, LedgerInvariant>> = {
  ...current.requestReplySpec,
  truthfulOutcomes,
};

/** Client side of the request-reply protocol. */
export class RequestClient extends current.RequestClient {
  constructor(options: ClientOptions);
  /** @deprecated Use `ClientOptions`, which has the fields `server` and `life` (the incarnation number). */
  constructor(options: OldClientOptions);
  constructor(options: ClientOptions | old.ClientOptions) {
    if ('servers' in options) return construct(old.RequestClient, [options], new.target);
    super(options);
  }
}
forwardMethods(RequestClient, old.RequestClient, ({ options }) => 'servers' in options);

/** Server side of the request-reply protocol. */
export class RequestServer extends current.RequestServer {
  constructor(options: ServerOptions);
  /**
   * @deprecated Use `ServerOptions`: add `life` (the incarnation number), and omit `filter`, `executingMax`,
   *   `executingBytesMax` and `tellsUnderWay`.
   */
  constructor(options: OldServerOptions);
  constructor(options: ServerOptions | old.ServerOptions) {
    if (!('life' in options)) return construct(old.RequestServer, [options], new.target);
    super(options);
  }
}
forwardMethods(RequestServer, old.RequestServer, ({ options }) => !('life' in options));

/** @deprecated Pass `bytesMax` and `lifetimeMs` as two arguments. */
export type OldCacheOptions = ConstructorParameters<typeof old.ReplyCache>[0];

/** Caches replies so that a duplicate request is not executed again. */
export class ReplyCache extends current.ReplyCache {
  constructor(bytesMax: number, lifetimeMs: number);
  /** @deprecated Pass `bytesMax` and `lifetimeMs` as two arguments. */
  constructor(options: OldCacheOptions);
  constructor(...given: [number, number] | [OldCacheOptions]) {
    if (given.length === 1) return construct(old.ReplyCache, given, new.target);
    super(...given);
  }
}
forwardMethods(ReplyCache, old.ReplyCache, (cache) => Object.hasOwn(cache, 'refusalBytesMax'));
