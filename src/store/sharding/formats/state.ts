/**
 * Format of the storage row in which the core and each shard group save their sharding state (everything but users'
 * keys). Formats 7, 8 and 12 add optional fields.
 */
import {
  bigint,
  type Fields,
  flag,
  list,
  map,
  nullable,
  number,
  oneOf,
  optional,
  record,
  type StateOf,
  text,
  tuple,
  union,
  type ValueOf,
} from '../../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import { ballotV4 } from '../../../replication/schema.ts';
import type { Lock } from '../../api/read-write-set.ts';
import type { CoreMachine } from '../core/machine.ts';
import type { PrepareCommand } from '../messages.ts';
import type { CompactionHolds } from '../shard/compaction-holds.ts';
import type { GroupMachine } from '../shard/machine.ts';
import type { SplitState } from '../split/split-state.ts';
import type { DeduplicationTable } from '../txn/deduplication.ts';
import type { LockRequest, Participant, PreparedAttempt } from '../txn/participant.ts';
import { shardV6, storeMapV6 } from './map.ts';
import { pendingRestoreV7, restoreProgressV7 } from './restore.ts';
import { attemptV6, horizonV12, outcomesV6, PREPARE_FIELDS_V6, spanV6, voteV6 } from './transactions.ts';

/** Key of the row that holds a group's sharding state. All sharding rows have the prefix `g`, which backups omit. */
export const STATE_ROW = 'gparts';

type SavedSplitState = StateOf<SplitState, 'blocksCompaction' | 'wakeAtMs' | 'pausedPurge'>;

const splitStateV6 = record<SavedSplitState>({
  shard: ['shard', shardV6],
  phase: ['phase', oneOf('loading', 'settled', 'held', 'ceded', 'purging')],
  cursor: ['cursor', text],
  purgeAtMs: ['purgeAtMs', number],
  purgeBound: [
    'purgeBound',
    optional(
      record<NonNullable<SplitState['purgeBound']>>({ epoch: ['epoch', number], revision: ['revision', number] }),
    ),
  ],
});

const coreStateV6 = record<CoreMachine['state']>({
  map: ['map', storeMapV6],
  shardedAt: ['grownAt', number],
  revisionLimit: ['limit', number],
  authRevision: ['edition', number],
  compacted: ['compacted', number],
  compactedBy: ['compactedBy', optional(list(text))],
  restore: ['restore', optional(pendingRestoreV7)],
  recovery: ['recovery', optional(number)],
  convertedAtMs: ['convertedAtMs', optional(number)],
});

const groupStateV6 = record<GroupMachine['state']>({
  revision: ['number', number],
  ballot: ['ballot', ballotV4],
  authRevision: ['edition', number],
  compacted: ['compacted', number],
  isFull: ['isFull', flag],
  expired: ['expired', map(bigint, number)],
  reviewAtMs: ['reviewAtMs', number],
  revisionCount: ['revisions', number],
  restore: ['restore', optional(restoreProgressV7)],
  historyFloor: ['historyFloor', optional(number)],
});

const LOCK_REQUEST_FIELDS_V6: Fields<LockRequest> = {
  holder: ['holder', text],
  age: ['age', number],
  locks: ['locks', list(record<Lock>({ span: ['span', spanV6], isExclusive: ['isExclusive', flag] }))],
  sinceMs: ['sinceMs', number],
};

const preparedV6 = record<PreparedAttempt>({
  ...LOCK_REQUEST_FIELDS_V6,
  prepare: ['prepare', union<PrepareCommand>({ prepare: PREPARE_FIELDS_V6 })],
  vote: ['vote', voteV6],
});
const waitingV6 = record<ValueOf<Participant['waiting']>>({ ...LOCK_REQUEST_FIELDS_V6, id: ['id', nullable(text)] });
const committedV6 = record<ValueOf<Participant['committed']>>({
  attempt: ['attempt', attemptV6],
  vote: ['vote', voteV6],
  sinceMs: ['sinceMs', number],
});
const refusedV6 = record<ValueOf<Participant['refused']>>({
  startRevision: ['begun', number],
  sinceMs: ['sinceMs', number],
});

const participantV6 = record<StateOf<Participant, 'lowestPrepared' | 'isIdle' | 'hasVotes' | 'sharedCounts'>>({
  prepared: ['prepared', map(text, preparedV6)],
  lockCounts: ['taken', map(text, number)],
  bytes: ['bytes', number],
  waiting: ['waiting', map(text, waitingV6)],
  committed: ['committed', map(text, committedV6)],
  refused: ['refused', map(text, refusedV6)],
  horizon: ['horizon', number],
});

const clientRecordV6 = record<ValueOf<DeduplicationTable['clients']>>({
  acknowledged: ['acknowledged', number],
  bytes: ['bytes', number],
  outcomes: ['outcomes', outcomesV6],
  usedAtMs: ['usedAtMs', number],
  revision: ['revision', optional(number)],
});
const deduplicationV6 = record<StateOf<DeduplicationTable>>({
  clients: ['accounts', map(text, clientRecordV6)],
  bytes: ['bytes', number],
  horizon: ['horizon', optional(horizonV12)],
});

const activeHoldV6 = record<ValueOf<CompactionHolds['holds']>>({
  name: ['name', text],
  revision: ['revision', number],
  forMs: ['forMs', number],
  untilMs: ['untilMs', number],
});
const compactionHoldsV6 = record<StateOf<CompactionHolds, 'wakeAtMs'>>({
  target: ['due', number],
  holds: ['granted', map(text, activeHoldV6)],
});

const coreRowV6 = tuple(coreStateV6, splitStateV6);
const groupRowV6 = tuple(groupStateV6, splitStateV6, participantV6, deduplicationV6, compactionHoldsV6);

type CoreParts = Pick<CoreMachine, 'state' | 'splitState'>;
type GroupParts = Pick<GroupMachine, 'state' | 'splitState' | 'participant' | 'deduplication' | 'compactionHolds'>;

export function saveCore(storage: Storage, { state, splitState }: CoreParts): void {
  storage.set(STATE_ROW, encodeStored(coreRowV6, [state, splitState]));
}

/** Restores the core's sharding state from `STATE_ROW`. A store that was never sharded does not have that row. */
export function reloadCore(storage: Storage, core: CoreParts): void {
  const row = storage.get(STATE_ROW);
  if (row === undefined) return;
  const [state, splitState] = decodeRow(coreRowV6, STATE_ROW, row);
  core.state = state;
  restoreSplitState(core.splitState, splitState);
}

export function saveGroup(
  storage: Storage,
  { state, splitState, participant, deduplication, compactionHolds }: GroupParts,
): void {
  storage.set(STATE_ROW, encodeStored(groupRowV6, [state, splitState, participant, deduplication, compactionHolds]));
}

/** Restores a group's sharding state from `STATE_ROW`. The row is missing until the group first flushes to disk. */
export function reloadGroup(storage: Storage, group: GroupParts): void {
  const row = storage.get(STATE_ROW);
  if (row === undefined) return;
  // Decode a copy of the row, because the decoded request bodies of prepared transactions keep pointing into its
  // buffer.
  const [state, splitState, participant, deduplication, compactionHolds] = decodeRow(
    groupRowV6,
    STATE_ROW,
    Uint8Array.from(row),
  );
  group.state = state;
  restoreSplitState(group.splitState, splitState);
  group.participant.prepared = participant.prepared;
  group.participant.lockCounts = participant.lockCounts;
  group.participant.rebuildSharedCounts();
  group.participant.bytes = participant.bytes;
  group.participant.waiting = participant.waiting;
  group.participant.committed = participant.committed;
  group.participant.refused = participant.refused;
  group.participant.horizon = participant.horizon;
  group.deduplication.clients = deduplication.clients;
  group.deduplication.bytes = deduplication.bytes;
  if (deduplication.horizon === undefined) delete group.deduplication.horizon;
  else group.deduplication.horizon = deduplication.horizon;
  group.compactionHolds.target = compactionHolds.target;
  group.compactionHolds.holds = compactionHolds.holds;
}

function restoreSplitState(splitState: SplitState, saved: SavedSplitState): void {
  splitState.shard = saved.shard;
  splitState.phase = saved.phase;
  splitState.cursor = saved.cursor;
  splitState.purgeAtMs = saved.purgeAtMs;
  splitState.pausedPurge = null;
  if (saved.purgeBound === undefined) delete splitState.purgeBound;
  else splitState.purgeBound = saved.purgeBound;
}
