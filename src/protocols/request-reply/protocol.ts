/** The protocol's public names: the namespace `requestReply` of `coterie/protocols`. */
export { type Agreement, DEFAULT_AGREEMENT, patienceMs, type RetryPolicy } from './agreement.ts';
export {
  type Call,
  type CancelCall,
  type ClientMessage,
  type ClientOptions,
  type ClientRecord,
  type ClientTimer,
  type Outcome,
  type Pending,
  RequestClient,
} from './client.ts';
export type {
  Abandon,
  CallId,
  Exterminate,
  Metadata,
  Reply,
  Request,
  RequestReplyMessage,
  Result,
  Semantics,
  Stale,
  Stamp,
} from './messages.ts';
export type { KnownClient } from './reply-cache.ts';
export { type Entry, ReplyCache } from './reply-cache.ts';
export {
  type Counted,
  type Execute,
  type Executed,
  type MethodRules,
  type Orphaned,
  RequestServer,
  type ServerMessage,
  type ServerOptions,
  type ServerOutput,
} from './server.ts';
export {
  atMostOnce,
  type Ledger,
  type LedgerInvariant,
  type Observation,
  requestReplySpec,
  truthfulOutcomes,
} from './spec.ts';
