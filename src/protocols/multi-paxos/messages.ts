import type { Address, NodeId } from '../../kernel/index.ts';
import type { Ballot } from './ballot.ts';
import type { Slot, Vote } from './log.ts';
import type { Membership, MembershipChange } from './membership.ts';

/** A slot of the log holds one of these. */
export type Value =
  | { readonly type: 'noop' }
  /** Moves the replicated clock when nobody writes, for work that the state machine has by itself. */
  | { readonly type: 'tick'; readonly timeMs: number }
  /** These commands are the state machine's own: they are of no client, and for this slot only. */
  | { readonly type: 'due'; readonly timeMs: number; readonly commands: readonly Uint8Array[] }
  | { readonly type: 'commands'; readonly timeMs: number; readonly commands: readonly Command[] }
  /** These are many small commands, as `batch.ts` packs them. */
  | { readonly type: 'packed'; readonly timeMs: number; readonly bytes: Uint8Array }
  /** A listener comes, moves or goes. The whole membership, sent to each of many, would cost the square of their number. */
  | { readonly type: 'listener'; readonly change: MembershipChange }
  | { readonly type: 'membership'; readonly membership: Membership };

export type Command = OpenSession | Execute;

/** Begins a client session; the nonce pairs the reply. */
export type OpenSession = {
  readonly type: 'open';
  readonly client: Address;
  readonly nonce: string;
  /** The session gets a number that only those can guess who know the nonce. */
  readonly isSecret?: boolean;
};

/** A command of a session is executed once, however often it is sent. */
export type Execute = {
  readonly type: 'execute';
  readonly client: Address;
  readonly session: number;
  readonly sequence: number;
  /** The client wants no reply again for this sequence number and those below. */
  readonly acknowledged: number;
  /** The door that took the command in has found out who asks; empty until there is authentication. */
  readonly principal: string;
  readonly body: Uint8Array;
};

// Pre-vote: would you promise? It disturbs nobody, so a node that comes back from a partition can ask at will.
export type PreVote = { readonly type: 'preVote'; readonly ballot: Ballot; readonly chosen: Slot };
export type PreVoteGranted = { readonly type: 'preVoteGranted'; readonly ballot: Ballot };

// Phase 1, once per leadership, over every slot from `from` on. Long answers are read in pages.
export type Prepare = {
  readonly type: 'prepare'; //                                                                                    1a
  readonly ballot: Ballot;
  readonly from: Slot;
  /** Its leadership was handed over to this candidate: its lease binds the acceptor no longer. */
  readonly released: Ballot | null;
  /** The candidate waits out the leases that are reported to it. Any other is promised nothing while one runs. */
  readonly waits?: boolean;
};
export type Promised = {
  readonly type: 'promised'; //                                                                                   1b
  readonly ballot: Ballot;
  readonly from: Slot;
  readonly votes: readonly Vote[];
  readonly complete: boolean;
  /** So much is left of the leases that the acceptor has granted; nothing by default. */
  readonly leaseLeftMs?: number;
};

// Phase 2, once per slot.
export type Accept = {
  readonly type: 'accept'; //                                                                                     2a
  readonly ballot: Ballot;
  readonly slot: Slot;
  readonly value: Value;
  /** Every slot up to this high-water mark is chosen. */
  readonly chosen: Slot;
};
export type Accepted = { readonly type: 'accepted'; readonly ballot: Ballot; readonly slot: Slot }; //            2b

/** Answers a message of a stale ballot. */
export type Rejected = { readonly type: 'rejected'; readonly promised: Ballot };

// A heartbeat renews the lease and carries the high-water mark.
export type Heartbeat = {
  readonly type: 'heartbeat';
  readonly ballot: Ballot;
  readonly beat: number;
  /** It is a time of the leader's clock, echoed: the leader counts its lease from then. */
  readonly sentAtMs: number;
  /** The leader asks for a lease of this length; `LEASE_MS_MAX` by default. */
  readonly leaseMs?: number;
  /** The leader has waited out all leases of lower ballots. */
  readonly hasWaited?: boolean;
  readonly chosen: Slot;
  /** No quorum of the members has room on its disk: only what frees some should be asked for. */
  readonly isFull: boolean;
  /** The leader has nothing to do, and proposes that the group rests. */
  readonly rests?: boolean;
};
export type HeartbeatAck = {
  readonly type: 'heartbeatAck';
  readonly ballot: Ballot;
  readonly beat: number;
  readonly sentAtMs: number;
  /** The acceptor has granted a lease of this length; `LEASE_MS_MAX` by default. */
  readonly leaseMs?: number;
  readonly chosen: Slot;
  /** The acceptor's disk has little room left. */
  readonly isShort: boolean;
  /** The follower expects no more heartbeats. */
  readonly rests?: boolean;
};
/** A replica sends itself this behind a promise and the record of `chosen`, so it comes when these are durable. */
export type PromiseKept = { readonly type: 'promiseKept'; readonly ballot: Ballot; readonly chosen: Slot };
/** A leader that goes asks the most advanced voter to take over without waiting for the lease to run out. */
export type TakeOver = { readonly type: 'takeOver'; readonly released: Ballot };

// Resting: see `rest.ts`.
/** The sender wants to hear of a leader. Anybody on a replica's node may send it, too. */
export type Wake = { readonly type: 'wake' };
/** A replica that rests asks its node's pulse to listen for these nodes, in place of those that it named before. */
export type Vigil = {
  readonly type: 'vigil';
  readonly leader?: NodeId;
  readonly followers?: readonly NodeId[];
  /** These followers did not answer, and may lack something. */
  readonly missing?: readonly NodeId[];
};
/** One pulse tells another that its node runs. If it `asks`, it wants to hear the same for a while. */
export type Alive = { readonly type: 'alive'; readonly life: number; readonly asks: boolean };
/** The pulse has not heard this node for an election timeout, or has heard that it started again. */
export type Silent = { readonly type: 'silent'; readonly node: NodeId };

/** The leader of the ballot tells those who only listen what is chosen: see `audience.ts`. */
export type News = Omit<Learn, 'type'> & { readonly type: 'news'; readonly isFull: boolean };

// Catching up: by the log while it is there, by the rows of a snapshot when it is not.
export type Fetch = {
  readonly type: 'fetch';
  readonly from: Slot;
  /** The asker has received a part of a snapshot, so the log is of no use to it before it has a whole one. */
  readonly needsSnapshot: boolean;
};
export type Learn = {
  readonly type: 'learn';
  readonly ballot: Ballot;
  readonly from: Slot;
  readonly values: readonly Value[];
  readonly chosen: Slot;
};
/** A snapshot is there to be fetched. */
export type Snapshot = {
  readonly type: 'snapshot';
  readonly slot: Slot;
  /** It has every row that was ever written from this key on. */
  readonly removedBelow: string;
};
/** Asks for the rows from a key on, up to and without another; the asker has some of them. */
export type FetchRows = {
  readonly type: 'fetchRows';
  readonly slot: Slot;
  readonly from: string;
  readonly to: string;
  readonly held: readonly string[];
};
export type SnapshotRows = {
  readonly type: 'snapshotRows';
  readonly slot: Slot;
  readonly from: string;
  readonly to: string;
  /** The asker lacks these. */
  readonly entries: readonly Entry[];
  /** The asker has these, and they were removed. */
  readonly removed: readonly string[];
  /** The next rows follow without being asked for. */
  readonly more: boolean;
};
export type Entry = readonly [key: string, value: Uint8Array];

export type Request = { readonly type: 'request'; readonly command: Command };
export type Reply = {
  readonly type: 'reply';
  readonly session: number;
  readonly sequence: number;
  readonly reply: unknown;
};
export type Opened = { readonly type: 'opened'; readonly nonce: string; readonly session: number };
export type Refused = {
  readonly type: 'refused';
  /** Is the command's sequence number, the nonce of an open, or the id of a read. */
  readonly of: number | string;
  readonly session: number;
  readonly reason: RefusalReason;
  /** This copy of the request will never be executed. Otherwise it may have been, or may still be. */
  readonly definite: boolean;
};
export type RefusalReason = 'noLeader' | 'overloaded' | 'noSpace' | 'sessionExpired' | 'acknowledged';

export type Read = {
  readonly type: 'read';
  readonly id: number;
  readonly query: unknown;
  readonly consistency: 'linearizable' | 'stale';
};
/** Asks what only the leader knows; whoever does not lead passes it on. */
export type Consult = {
  readonly type: 'consult';
  readonly client: Address;
  readonly id: number;
  readonly question: Uint8Array;
};
export type ReadReply = { readonly type: 'readReply'; readonly id: number; readonly reply: unknown };
/** A follower asks how far it must have executed before it may answer the reads it holds. */
export type ReadIndex = { readonly type: 'readIndex'; readonly id: number };
export type ReadIndexReply = {
  readonly type: 'readIndexReply';
  readonly id: number;
  readonly ballot: Ballot;
  readonly index: Slot;
};

export type ChangeMembership = {
  readonly type: 'changeMembership';
  readonly client: Address;
  readonly id: number;
  readonly change: MembershipChange;
};
export type MembershipChanged = {
  readonly type: 'membershipChanged';
  readonly id: number;
  /** Says why the change was not made; null if it was. */
  readonly refused: string | null;
};

/** The leadership is to be left to another, as before a planned stop; to this voter if one is named. */
export type Abdicate = { readonly type: 'abdicate'; readonly heir?: NodeId };

/** All that is executed is to be in the storage now, as before a planned stop, so that the next start need not execute it again. */
export type Settle = { readonly type: 'settle' };

/**
 * The state of this replica is to be small soon, as before it is written down: what can be read again from the storage, or had from
 * others, goes from memory. An output says when that is so.
 */
export type Trim = { readonly type: 'trim' };

/** So much room is left on the disk of this replica's node. */
export type Room = {
  readonly type: 'room';
  /** Little is left: it is needed for what frees some. */
  readonly isShort: boolean;
  /** More should not wait to be flushed, as it might not fit any more. */
  readonly flushBytesMax: number;
};

/** Somebody on this replica's node has read its storage, and found this row damaged. */
export type Damaged = { readonly type: 'damaged'; readonly row: string };

/** The connection to a node has closed. It is a hint only: the node may be well. */
export type Disconnected = { readonly type: 'disconnected'; readonly node: NodeId };

/** The storage holds everything up to `chosen`, durably. */
export type Flushed = { readonly type: 'flushed'; readonly chosen: Slot };

export type PaxosMessage =
  | PreVote
  | PreVoteGranted
  | Prepare
  | Promised
  | Accept
  | Accepted
  | Rejected
  | Heartbeat
  | HeartbeatAck
  | PromiseKept
  | TakeOver
  | Wake
  | Vigil
  | Alive
  | Silent
  | News
  | Fetch
  | Learn
  | Snapshot
  | FetchRows
  | SnapshotRows
  | Request
  | Reply
  | Opened
  | Refused
  | Read
  | Consult
  | ReadReply
  | ReadIndex
  | ReadIndexReply
  | ChangeMembership
  | MembershipChanged
  | Abdicate
  | Settle
  | Trim
  | Room
  | Damaged
  | Disconnected
  | Flushed;

export type ReplicaTimer =
  | 'election' // no leader was heard from
  | 'retry' // a candidate asks again
  | 'wait' // the leases of earlier leaders are over
  | 'heartbeat'
  | 'tell' // no proposal tells the others what is chosen
  | 'execute' // an entry takes several steps, or what a snapshot brought
  | 'propose' // everything that arrived meanwhile becomes one batch
  | 'news'
  | 'fetch'
  | 'askIndex'
  | 'flush';

/** An acceptor must not forget these, so they are in the node's write-ahead log. */
export type ReplicaRecord =
  | { readonly type: 'promised'; readonly ballot: Ballot }
  | {
      readonly type: 'accepted';
      readonly vote: Vote;
      /** All up to here was known to be chosen when the vote was cast; 0 if that stands on nothing durable. */
      readonly chosen: Slot;
    }
  /** The log starts here after its older part went into the storage. */
  | {
      readonly type: 'base';
      readonly ballot: Ballot;
      readonly base: Slot;
      readonly chosen: Slot;
      readonly membership: Membership;
    };

/** Says why a replica knows of no leader any more. */
export type LeaderLoss =
  | 'silence' // it heard nothing of the leader for the length of an election timeout
  | 'disconnected' // its connection to the leader closed
  | 'noQuorum' // it led, and no quorum answered
  | 'outvoted' // it led or stood, and others have promised a higher ballot
  | 'handedOver'
  | 'lagging'; // it led or stood, and turned out to lack too much

export type ReplicaOutput =
  | { readonly type: 'leading'; readonly ballot: Ballot }
  | { readonly type: 'following'; readonly leader: string }
  | { readonly type: 'leaderless'; readonly why: LeaderLoss; readonly before: string | null }
  /** The replica receives a snapshot, as the log of the others does not reach back to where it is. */
  | { readonly type: 'lagging' }
  /** A row of the storage is not what was written there: the replica receives it from another. */
  | { readonly type: 'damaged'; readonly row: string }
  | { readonly type: 'caughtUp' }
  | { readonly type: 'trimmed' }
  | { readonly type: 'members'; readonly membership: Membership };
