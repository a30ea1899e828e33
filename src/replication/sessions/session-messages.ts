/** What a `SessionClient` receives from its caller and its runtime, and what it outputs. */
import type { Address } from '../../kernel/address.ts';
import type { FlowControl } from '../flow-control/send-queue.ts';
import type { PaxosMessage, Refused } from '../messages.ts';

/** Asks a `SessionClient` to execute a command within `timeoutMs`. */
export type Call = {
  readonly type: 'call';
  readonly id: number;
  /** The authenticated caller. Default: empty, which means a trusted caller. */
  readonly principal?: string;
  readonly body: Uint8Array;
  readonly timeoutMs: number;
};
/** Asks a `SessionClient` for a read. A stale read is served by any replica from its local state. */
export type Query = {
  readonly type: 'query';
  readonly id: number;
  readonly query: unknown;
  readonly consistency: 'linearizable' | 'stale';
  readonly timeoutMs: number;
};
/** Asks a `SessionClient` for the answer to a leader-only query. See `StateMachine.consult`. */
export type Question = {
  readonly type: 'question';
  readonly id: number;
  readonly question: Uint8Array;
  readonly timeoutMs: number;
};
/** A request from the store itself, with the caller's flow-control attributes for the send queue. */
export type StoreCall = (Call | Query | Question) & FlowControl;
/** Stops retrying a request, and outputs nothing for it. A command may still be executed. */
export type Cancel = { readonly type: 'cancel'; readonly id: number };
/** Fails the requests in flight now, as if they had timed out. */
type GiveUp = {
  readonly type: 'giveUp';
  /** Only requests whose deadline is within this time fail. Default: all requests fail. @internal */
  readonly dueWithinMs?: number;
};
/** Restarts the timeouts of the requests in flight that are exempt from flow control. */
type RestartTimeouts = { readonly type: 'restartTimeouts' };

/**
 * A refusal by a healthy replica, because something that this request needs, such as a shard, is unavailable. If the
 * refusal is not definite, a reply may still follow.
 */
export type Blocked = Omit<Refused, 'type' | 'reason'> & { readonly type: 'blocked' };

/** Lists the replicas to which the client is connected. Stale reads go to the first one. */
export type Reachable = { readonly type: 'reachable'; readonly replicas: readonly Address[] };
/** A replica's report of the current leader and its ballot round. */
export type LeaderFound = { readonly type: 'leaderFound'; readonly leader: Address; readonly round: number };

/** Why a request was not executed: there is no leader, the leader's queue is full, or no quorum has disk space. */
export type Unavailability = 'noLeader' | 'overloaded' | 'noSpace';

/** The result of a request. Each request that is not cancelled gets exactly one. */
export type CallOutcome =
  | { readonly type: 'answered'; readonly id: number; readonly reply: unknown }
  /** The request was definitely not executed, so it is safe to retry. */
  | { readonly type: 'unavailable'; readonly id: number; readonly reason: Unavailability }
  /** The command was sent but not answered. It may have been executed, or may still be. */
  | { readonly type: 'unknownOutcome'; readonly id: number };

export type SessionClientMessage =
  PaxosMessage | Call | Query | Question | Cancel | GiveUp | RestartTimeouts | Blocked | Reachable | LeaderFound;
