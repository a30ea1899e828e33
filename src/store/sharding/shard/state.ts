import { type Ballot, NO_BALLOT } from '../../../replication/ballot.ts';
import type { RestoreProgress } from '../restore/commands.ts';

/**
 * A command as it appears in a group's log, with the leader's stamp: the revision from the sequencer, the leader's
 * ballot, and the outside state that affects execution (auth revision, compaction revision, low disk space). Logging
 * these makes all replicas execute the command alike. For a command batch, the revision is that of its first command.
 */
export type StampedCommand = readonly [
  revision: number,
  ballot: Ballot,
  authRevision: number,
  compacted: number,
  isFull: boolean,
  envelope: Uint8Array,
];

/**
 * A group's replicated state, apart from its keys. The first five fields are copied from the last executed
 * `StampedCommand`.
 */
export interface GroupState {
  revision: number;
  /** Ballot of the leader that assigned a revision to the last executed command. */
  ballot: Ballot;
  authRevision: number;
  /** The store's compaction revision, or -1. The group's own compaction may lag behind it. */
  compacted: number;
  /** Whether the leader was low on disk space when it proposed the last executed command. */
  isFull: boolean;
  /** Expired leases that await revocation by a router, each with the revision of its grant. */
  readonly expired: Map<bigint, number>;
  /** Replicated time of the next check for overdue transactions and revocations, or Infinity. */
  reviewAtMs: number;
  /** Number of revisions whose first write was in this group, so that each revision counts in exactly one group. */
  revisionCount: number;
  /** Progress of a restore. Absent unless a backup was restored into this group. */
  restore?: RestoreProgress;
  /**
   * Revision of the last restore or disaster recovery, which changed keys without events. A watch from an earlier
   * revision fails at once, without the grace period of a compaction.
   */
  historyFloor?: number;
}

export function initialGroupState(): GroupState {
  return {
    revision: 0,
    ballot: NO_BALLOT,
    authRevision: 0,
    compacted: -1,
    isFull: false,
    expired: new Map(),
    reviewAtMs: Number.POSITIVE_INFINITY,
    revisionCount: 0,
  };
}
