/**
 * Restores a backup into an empty sharded store. Keys keep their revisions, so they are written below revisions that
 * the groups have already executed. That is safe only because nothing reads or writes the groups meanwhile.
 *
 *   1. `beginRestore`: the core marks the store as being restored, stops splits, merges and changes to users, and
 *      moves the revision up.
 *   2. Batch 0 closes each group to clients, provided that the group is empty.
 *   3. Further batches carry rows, and then leases. A row replaces the key's earlier version, so no history is kept.
 *   4. `restoreUsers` installs the users, the last batch reopens each group, and `endRestore` removes the mark.
 *
 * After an interruption the mark stays, and a new run sends all batches again. A group ignores a batch unless it comes
 * after the last one that the group executed, so a delayed duplicate cannot bring back a deleted key.
 */
import { decodeRow } from '../../../kernel/data/stored.ts';
import type { Moment } from '../../../replication/state-machine.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { usersRowV6 } from '../../machine/auth/users.ts';
import { noteOutOfOrderChange } from '../../machine/mvcc/compaction.ts';
import { rowKey, rowPosition } from '../../machine/mvcc/row.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import type { Page } from '../../machine/portable-state.ts';
import type { CoreMachine } from '../core/machine.ts';
import { grantMissingLeases, isReshaping } from '../disaster-recovery/commands.ts';
import type { StoreMap } from '../map.ts';
import type { CommandResult, InheritedState } from '../messages.ts';
import type { GroupMachine } from '../shard/machine.ts';

/** One run of a restore. `revision` is where the restored store starts, and is the same in all runs. */
export interface RestoreRun {
  readonly revision: number;
  /** Number of this run, from 1. A later run supersedes the earlier ones. */
  readonly run: number;
}

/** The core's record of a restore that has not finished. `source` identifies the backup. */
export interface PendingRestore extends RestoreRun {
  readonly source: string;
}

/** The last batch that a group has executed. */
export interface RestoreProgress extends RestoreRun {
  readonly batch: number;
  readonly isLast: boolean;
}

export interface RestoreStart extends PendingRestore {
  /** The boundaries that the restore has created. Unlike an operator's, they may be merged automatically later. */
  readonly bounds: readonly string[];
}

export type CoreRestoreCommand =
  | (RestoreStart & { readonly type: 'beginRestore' })
  | (RestoreRun & { readonly type: 'restoreUsers'; readonly users: Uint8Array })
  | (RestoreRun & { readonly type: 'endRestore' });

export interface RestoreBatch extends RestoreProgress {
  readonly type: 'restoreBatch';
  readonly epoch: number;
  readonly rows: Page;
  readonly leases: InheritedState['leases'];
}

export function executeCoreRestore(core: CoreMachine, command: CoreRestoreCommand): void {
  const { state } = core;
  const { restore } = state;
  const { revision, run } = command;
  if (command.type === 'beginRestore') {
    const { source, bounds } = command;
    const mayBegin =
      restore === undefined
        ? run === 1 && revision > Math.max(state.compacted, state.revisionLimit) && !isReshaping(state.map)
        : restore.source === source && restore.revision === revision && restore.run < run;
    if (!mayBegin) return;
    state.restore = { source, revision, run };
    state.compacted = Math.max(state.compacted, revision);
    // Allow merges only now, because the empty ranges could otherwise have merged again before the restore began.
    state.map = allowMerges(state.map, bounds);
    return;
  }
  if (restore?.revision !== revision || restore.run !== run) return;
  if (command.type === 'endRestore') return void delete state.restore;
  core.auth.replaceUsers(decodeRow(usersRowV6, 'users', Uint8Array.from(command.users)), core.versions.storage);
  state.authRevision += 1;
  core.wakeWatches();
}

function allowMerges(map: StoreMap, bounds: readonly string[]): StoreMap {
  const existing = bounds.filter((bound) => map.shards.some(({ from }) => from === bound));
  if (existing.length === 0) return map;
  return { ...map, version: map.version + 1, mergeable: [...new Set([...(map.mergeable ?? []), ...existing])] };
}

/** Whether a group holds part of a backup, and therefore serves no client. */
export function isRestoring({ state }: Pick<GroupMachine, 'state'>): boolean {
  return state.restore?.isLast === false;
}

/**
 * Returns `waiting` while the group still has deleted keys to discard. Returns `refused` if the group has data, is low
 * on disk space, has another epoch, or has seen a later run.
 */
export function executeRestoreBatch(
  group: GroupMachine,
  command: RestoreBatch,
  number: number,
  { slot }: Moment,
): CommandResult {
  const { state, versions, leases } = group;
  const { revision, run, batch, isLast } = command;
  const refused = { type: 'refused', number, behind: null } as const;
  const done = { type: 'done', number } as const;
  const last = state.restore;
  if (command.epoch !== group.shard.epoch) return refused;
  if (last !== undefined && (last.revision - revision || last.run - run) > 0) return refused;
  if (last?.revision !== revision) {
    if (isLast) return done; // the restore was cancelled before it reached this group
    if (batch > 0) return refused;
    if (group.splitState.phase !== 'settled' || group.participant.prepared.size > 0)
      return { ...refused, type: 'waiting' };
    if (versions.index.size + leases.size > 0) return refused;
    if (versions.rows > 0) return { ...refused, type: 'waiting' };
  } else if (last.run === run && last.batch >= batch) return done;
  if (state.isFull && command.rows.length > 0) return refused;

  for (const [at, row] of command.rows) replaceVersion(versions, at, row);
  if (command.rows.length > 0) noteOutOfOrderChange(versions, slot);
  grantMissingLeases(group, command.leases, number);
  if (isLast) leases.reload(versions.storage); // every lease starts with its full TTL
  state.restore = { revision, run, batch, isLast };
  state.historyFloor = revision;
  return done;
}

function replaceVersion(versions: Versions, at: string, row: Uint8Array): void {
  const kv = KeyValue.decode(row);
  const key = toByteString(kv.key);
  const existing = versions.index.oldest(key);
  // an earlier run has already restored this version or a newer one
  if (existing !== undefined && rowKey(existing.modRevision, existing.sub) >= at) return;
  versions.purgeOldest(key);
  if (kv.version > 0) versions.append(key, kv, rowPosition(at).sub, undefined);
}
