/**
 * The messages, log values, timers and outputs of a replica. Messages, values and records are encoded as they are, so
 * their fields and `type` tags cannot be renamed (docs/internals/formats.md).
 */
import type { Address, NodeId } from '../kernel/address.ts';
import type { Ballot } from './ballot.ts';
import type { Slot, Vote } from './log.ts';
import type { Membership, MembershipChange } from './membership/membership.ts';

/** The content of one slot of the replicated log. */
export type Value =
  | { readonly type: 'noop' }
  /** Advances the replicated clock while there are no writes, so that the state machine can do its background work. */
  | { readonly type: 'tick'; readonly timeMs: number }
  /**
   * Commands that the state machine issued itself (`StateMachine.due`), such as lease expiries. They have no client,
   * and are not retried in another slot if this one gets a different value.
   */
  | { readonly type: 'due'; readonly timeMs: number; readonly commands: readonly Uint8Array[] }
  | { readonly type: 'commands'; readonly timeMs: number; readonly commands: readonly Command[] }
  /** A batch of small commands, packed by `batch.ts`. */
  | { readonly type: 'packed'; readonly timeMs: number; readonly bytes: Uint8Array }
  /**
   * Adds, removes or changes the address of a passive learner (see `leader/passive-learners.ts`). It carries only the change,
   * because sending the whole membership to n learners would cost O(n²) bytes.
   */
  | { readonly type: 'listener'; readonly change: MembershipChange }
  | { readonly type: 'membership'; readonly membership: Membership };

/** A client request that goes through the log. */
export type Command = OpenSession | Execute;

/** Opens a client session. The reply repeats the nonce, so that the client can match it to this request. */
export type OpenSession = {
  readonly type: 'open';
  readonly client: Address;
  readonly nonce: string;
  /** Asks for a session id that cannot be guessed without the nonce. */
  readonly isSecret?: boolean;
};

/** A client command. It is executed at most once per session and sequence number, however often it is retried. */
export type Execute = {
  readonly type: 'execute';
  readonly client: Address;
  readonly session: number;
  readonly sequence: number;
  /**
   * The client needs no more replies for sequence numbers up to this one, so the results stored for them can be
   * dropped.
   */
  readonly acknowledged: number;
  /** The caller, as authenticated by the member that received the command. Empty for a trusted caller. */
  readonly principal: string;
  readonly body: Uint8Array;
};

// Pre-vote asks whether an acceptor would promise. It changes no state, so a node that returns from a partition cannot
// depose the leader.
export type PreVote = { readonly type: 'preVote'; readonly ballot: Ballot; readonly chosen: Slot };
export type PreVoteGranted = {
  readonly type: 'preVoteGranted';
  readonly ballot: Ballot;
  /** Size of the first page of votes with which the acceptor would answer a `prepare`, if that is large. @internal */
  readonly pageBytes?: number;
};

// Phase 1 runs once per election and covers every slot from `from` on. Long replies are paged.
export type Prepare = {
  readonly type: 'prepare'; //                                                                                    1a
  readonly ballot: Ballot;
  readonly from: Slot;
  /** Ballot of the leader that transferred leadership to this candidate and gave up its lease, or null. */
  readonly released: Ballot | null;
  /**
   * True if the candidate, once elected, will wait until the leader leases that acceptors report have expired. Older
   * versions do not, so an acceptor ignores their `prepare` while a lease that it granted is running.
   */
  readonly waits?: boolean;
  /** The candidate is fetching a large or a further page of votes, and sends its next message within this time. @internal */
  readonly nextWithinMs?: number;
};
export type Promised = {
  readonly type: 'promised'; //                                                                                   1b
  readonly ballot: Ballot;
  readonly from: Slot;
  readonly votes: readonly Vote[];
  readonly complete: boolean;
  /** Remaining time of the leader leases that the acceptor has granted. Default: 0. */
  readonly leaseLeftMs?: number;
};

// Phase 2 runs once per slot.
export type Accept = {
  readonly type: 'accept'; //                                                                                     2a
  readonly ballot: Ballot;
  readonly slot: Slot;
  readonly value: Value;
  /** High-water mark: every slot up to this one is chosen. */
  readonly chosen: Slot;
  /** Same as `Heartbeat.busyMs`. It is repeated here because a heartbeat may overtake a large proposal. @internal */
  readonly busyMs?: number;
};
export type Accepted = { readonly type: 'accepted'; readonly ballot: Ballot; readonly slot: Slot }; //            2b

/** Reply to a message whose ballot is below the acceptor's promise. */
export type Rejected = { readonly type: 'rejected'; readonly promised: Ballot };

// A heartbeat renews the leader lease and carries the high-water mark.
export type Heartbeat = {
  readonly type: 'heartbeat';
  readonly ballot: Ballot;
  readonly beat: number;
  /** Send time by the leader's clock. The acknowledgement echoes it, and the leader counts its lease from it. */
  readonly sentAtMs: number;
  /** Requested length of the leader lease. Default: `LEASE_MS_MAX`. */
  readonly leaseMs?: number;
  /** True once this leader has waited until the leases of all earlier leaders expired. */
  readonly hasWaited?: boolean;
  /** The leader never relies on a lease, so the acceptor need not grant one. `leaseMs` then only paces timeouts. @internal */
  readonly waivesLease?: boolean;
  /**
   * Whether the leader receives no responses from a quorum. Such a heartbeat must not prevent an election. See
   * `leader/quorum-contact.ts`. @internal
   */
  readonly isCutOff?: boolean;
  /** The transfer or execution of a large proposal may hold up the leader's next message for this long. @internal */
  readonly busyMs?: number;
  readonly chosen: Slot;
  /** No quorum has enough free disk space, so commands that need space must be refused. */
  readonly isFull: boolean;
  /** The leader is idle and proposes that the group becomes quiescent, which stops heartbeats until there is work. */
  readonly rests?: boolean;
};
export type HeartbeatAck = {
  readonly type: 'heartbeatAck';
  readonly ballot: Ballot;
  readonly beat: number;
  readonly sentAtMs: number;
  /** Length of the leader lease that the acceptor granted. Default: `LEASE_MS_MAX`. */
  readonly leaseMs?: number;
  readonly chosen: Slot;
  /** The acceptor is low on disk space. */
  readonly isShort: boolean;
  /** The follower is now quiescent and expects no more heartbeats. */
  readonly rests?: boolean;
};
/**
 * Sent by a replica to itself as a durability barrier. It is delivered only once the write-ahead log durably holds the
 * promise of `ballot` and the record that slot `chosen` is chosen.
 */
export type PromiseKept = { readonly type: 'promiseKept'; readonly ballot: Ballot; readonly chosen: Slot };
/** Leadership transfer: the old leader gives up its lease and asks the receiver to campaign now (Raft's TimeoutNow). */
export type TakeOver = { readonly type: 'takeOver'; readonly released: Ballot };

// Quiescence: see `quiescence/`.
/**
 * Wakes a quiescent (idle) replica. A passive learner also sends it to ask the leader for newly chosen values. Any
 * process on the replica's node may send it.
 */
export type Wake = { readonly type: 'wake' };
/**
 * A quiescent replica sends no heartbeats, so it asks its node's heartbeat process (`Pulse`) to monitor these nodes for
 * it. Replaces the replica's previous subscription.
 */
export type HeartbeatSubscription = Vigil;
/**
 * A node heartbeat subscription. `vigil` is its name on the wire, under which the public type `PulseMessage` lists it.
 */
export type Vigil = {
  readonly type: 'vigil';
  readonly leader?: NodeId;
  readonly followers?: readonly NodeId[];
  /**
   * Followers that were unreachable when the group quiesced, and may be behind. The leader is woken when one of them is
   * back.
   */
  readonly missing?: readonly NodeId[];
};
/**
 * Heartbeat between two nodes' heartbeat processes (`Pulse`). `life` is the sender's incarnation number, and `asks`
 * requests heartbeats in return.
 */
export type Alive = { readonly type: 'alive'; readonly life: number; readonly asks: boolean };
/**
 * From the node's heartbeat process to a quiescent replica: `node` has been silent for an election timeout, or has
 * restarted.
 */
export type Silent = { readonly type: 'silent'; readonly node: NodeId };

/** Commit broadcast: the leader sends newly chosen values to passive learners. See `leader/passive-learners.ts`. */
export type News = Omit<Learn, 'type'> & { readonly type: 'news'; readonly isFull: boolean };

// Catch-up: from the log while it still has the slots, otherwise from a snapshot. See `catch-up/catch-up.ts`.
export type Fetch = {
  readonly type: 'fetch';
  readonly from: Slot;
  /** The sender holds a partial snapshot, and cannot use log entries until it has a complete one. */
  readonly needsSnapshot: boolean;
};
export type Learn = {
  readonly type: 'learn';
  readonly ballot: Ballot;
  readonly from: Slot;
  readonly values: readonly Value[];
  readonly chosen: Slot;
};
/** Offers a snapshot of the state after `slot`. */
export type Snapshot = {
  readonly type: 'snapshot';
  readonly slot: Slot;
  /**
   * Rows have only ever been deleted below this key. From this key on, the receiver needs only the rows after its last
   * one, without comparing keys.
   */
  readonly removedBelow: string;
};
/**
 * Requests the snapshot's rows with `from <= key < to`. `held` lists the keys in that range that the sender already
 * has.
 */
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
  /** Rows that the receiver is missing. */
  readonly entries: readonly Entry[];
  /** Keys that the receiver holds and must delete, because the snapshot does not have them. */
  readonly removed: readonly string[];
  /** Another page follows without a further request. */
  readonly more: boolean;
};
export type Entry = readonly [key: string, value: Uint8Array];

export type Request = {
  readonly type: 'request';
  readonly command: Command;
  /**
   * For a large command, the time left until its client times out. An overloaded leader uses it for load shedding.
   * @internal
   */
  readonly timeoutMs?: number;
};
/**
 * A request from the leader's own node. If it is exempt from flow control, the leader queues it even in an overload;
 * see `flow-control/send-queue.ts`.
 */
export type LocalRequest = Request & { readonly isExempt?: true };
export type Reply = {
  readonly type: 'reply';
  readonly session: number;
  readonly sequence: number;
  readonly reply: unknown;
};
export type Opened = { readonly type: 'opened'; readonly nonce: string; readonly session: number };
export type Refused = {
  readonly type: 'refused';
  /** The refused request: a command's sequence number, the nonce of an `open`, or the id of a read. */
  readonly of: number | string;
  readonly session: number;
  readonly reason: RefusalReason;
  /**
   * True if this transmission of the request will never be executed. If false, it may have been executed or may still
   * be.
   */
  readonly definite: boolean;
};
export type RefusalReason = 'noLeader' | 'overloaded' | 'noSpace' | 'sessionExpired' | 'acknowledged';

export type Read = {
  readonly type: 'read';
  readonly id: number;
  readonly query: unknown;
  readonly consistency: 'linearizable' | 'stale';
};
/** A query that only the leader can answer, such as a lease keep-alive. Followers forward it. */
export type Consult = {
  readonly type: 'consult';
  readonly client: Address;
  readonly id: number;
  readonly question: Uint8Array;
  /** The sender does not trust the leader lease; see `ReadMode`. */
  readonly needsQuorum?: boolean;
  /** The promise of the replica that has forwarded the query, read after the query arrived there. */
  readonly promised?: Ballot;
};
export type ReadReply = {
  readonly type: 'readReply';
  readonly id: number;
  readonly reply: unknown;
  /** Whether the sender accepts batches of leader-only queries. Members up to 0.8 omit and ignore this field. */
  readonly acceptsBatches?: boolean;
};
/** Read index request: a follower asks which slot it must execute before it may answer its pending reads. */
export type ReadIndex = {
  readonly type: 'readIndex';
  readonly id: number;
  /** The sender does not trust the leader lease; see `ReadMode`. */
  readonly needsQuorum?: boolean;
  /** The sender's promise, read after the last of its reads arrived. */
  readonly promised?: Ballot;
};
export type ReadIndexReply = {
  readonly type: 'readIndexReply';
  readonly id: number;
  readonly ballot: Ballot;
  readonly index: Slot;
};

/** Requests a membership change. The reply is `membershipChanged`, with the same `id`. */
export type ChangeMembership = {
  readonly type: 'changeMembership';
  readonly client: Address;
  readonly id: number;
  readonly change: MembershipChange;
};
export type MembershipChanged = {
  readonly type: 'membershipChanged';
  readonly id: number;
  /** Reason why the change was refused, or null if it was made. A reason that contains "ask again" is temporary. */
  readonly refused: string | null;
};

/** Asks the leader to transfer leadership, for example before a shutdown. `heir` names the transferee. */
type Abdicate = { readonly type: 'abdicate'; readonly heir?: NodeId };

/** Asks the replica to flush now, for example before a shutdown, so that the next start has no log to replay. */
export type Settle = { readonly type: 'settle' };

/**
 * Asks the replica to drop its caches and most of its in-memory log. The recorder, which saves process state for replay
 * debugging, uses this to keep its next snapshot small. The replica outputs `trimmed` when it is done.
 */
export type Trim = { readonly type: 'trim' };

/** Asks the replica for one step of `StateMachine.scrub`. */
type Scrub = { readonly type: 'scrub'; readonly revision: number };

/**
 * Asks the replica to drop the slots up to `through` from its log, both in memory and in the write-ahead log. It is ignored
 * unless they are flushed.
 */
type Truncate = { readonly type: 'truncate'; readonly through: Slot };

/** Reports the free disk space of the replica's node. */
export type Room = {
  readonly type: 'room';
  /** Free disk space is low. What remains is reserved for commands that release space, such as compactions. */
  readonly isShort: boolean;
  /** Maximum number of unflushed bytes. A larger flush might not fit on the disk. */
  readonly flushBytesMax: number;
  /** The size of the disk, and how much more data it can take before space is low. Replicas ignore it. */
  readonly disk?: { readonly freeBytes: number; readonly totalBytes: number };
};

/** Another component on the replica's node found this row of the replica's storage damaged. */
export type Damaged = {
  readonly type: 'damaged';
  readonly row: string;
  /** True if the damage only failed a read. Otherwise the replica's state is considered invalid. @internal */
  readonly isRead?: true;
};

/** The connection to a node has closed. This is only a hint: the node may still be running. */
export type Disconnected = { readonly type: 'disconnected'; readonly node: NodeId };

/** The state after slot `chosen` is now durable in the storage. */
export type Flushed = { readonly type: 'flushed'; readonly chosen: Slot };

/** Every message that a replica sends or receives. */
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
  | Scrub
  | Truncate
  | Room
  | Damaged
  | Disconnected
  | Flushed;

export type ReplicaTimer =
  | 'election' // election timeout
  | 'retry' // a candidate resends its pre-votes or prepares
  | 'wait' // the leases of earlier leaders have expired
  | 'heartbeat'
  | 'tell' // announces chosen slots when no proposal follows that would carry them
  | 'execute' // continues a long command, a backlog of slots, or the loading of a snapshot
  | 'propose' // proposes the commands that have arrived, as one batch
  | 'news'
  | 'fetch'
  | 'repair' // requests damaged rows from the peers
  | 'askIndex' // a follower requests a read index, or the leader starts a round of confirmation
  | 'answer' // continues to answer a batch of reads
  | 'flush';

/** Acceptor state that must survive a crash. It is stored in the node's write-ahead log. */
export type ReplicaRecord =
  | { readonly type: 'promised'; readonly ballot: Ballot }
  | {
      readonly type: 'accepted';
      readonly vote: Vote;
      /**
       * Last chosen slot when the vote was cast, or 0 if a crash at that time could have rolled it back (an unflushed
       * snapshot).
       */
      readonly chosen: Slot;
    }
  /** First record after a checkpoint of the write-ahead log. Slots up to `base` are in the storage. */
  | {
      readonly type: 'base';
      readonly ballot: Ballot;
      readonly base: Slot;
      readonly chosen: Slot;
      readonly membership: Membership;
    };

/** Reason why a replica no longer knows a leader. */
export type LeaderLoss =
  | 'silence' // the election timeout passed without a heartbeat
  | 'disconnected' // the connection to the leader closed
  | 'noQuorum' // this replica was the leader, and a quorum stopped responding
  | 'outvoted' // this replica was the leader or a candidate, and saw a higher ballot
  | 'handedOver'
  | 'lagging'; // this replica was the leader or a candidate, and needs a snapshot

/** Events that a replica reports to its host. */
export type ReplicaOutput =
  | { readonly type: 'leading'; readonly ballot: Ballot }
  | { readonly type: 'following'; readonly leader: string }
  | { readonly type: 'leaderless'; readonly why: LeaderLoss; readonly before: string | null }
  /** The replica has started to receive a snapshot, because its peer's log no longer has the slots that it needs. */
  | { readonly type: 'lagging' }
  /** A row of the storage is damaged. The replica rebuilds it, or fetches it from a peer. */
  | { readonly type: 'damaged'; readonly row: string }
  | { readonly type: 'caughtUp' }
  | { readonly type: 'trimmed' }
  | { readonly type: 'members'; readonly membership: Membership };
