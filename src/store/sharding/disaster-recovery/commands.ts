/** The replicated commands of disaster recovery. `store/admin/recovery/recover.ts` describes the procedure. */

import type { NodeId } from '../../../kernel/address.ts';
import { equal } from '../../../kernel/data/equal.ts';
import type { GroupId, Shard } from '../../api/shard.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { type CorruptAlarm, type ReplicaId, withoutAlarmsOf } from '../core/corrupt-alarms.ts';
import type { CoreMachine } from '../core/machine.ts';
import { applyMapChange } from '../core/map-changes.ts';
import { CORE, type Move, type StoreMap } from '../map.ts';
import type { InheritedState } from '../messages.ts';
import { ANY_SHARD, addLeaseReferences } from '../shard/lease-references.ts';
import type { GroupMachine } from '../shard/machine.ts';

/** Takes the lost nodes out of the shard map, and starts a move for each group in `moves`. */
export interface PlaceSurvivors {
  readonly type: 'placeSurvivors';
  readonly revision: number;
  /** The map's new version. It is above every version that a survivor has seen, even if the core's map is stale. */
  readonly version: number;
  readonly survivors: readonly NodeId[];
  readonly moves: ReadonlyMap<GroupId, Omit<Move, 'why'>>;
}

/** `revision` is the revision to which the store jumps, and identifies one run of the recovery. */
export type CoreRecoveryCommand =
  | {
      readonly type: 'beginRecovery';
      readonly revision: number;
      /** The new groups of the splits and merges whose cancellation the core has lost. Since format 8. */
      readonly canceled?: readonly GroupId[];
      /**
       * The quarantines that the survivors know of, which remain in force. If absent, all quarantines are lifted. Since
       * format 9.
       */
      readonly quarantines?: readonly CorruptAlarm[];
    }
  /** Ends the quarantine of replicas that are the last of their group. Since format 9. */
  | { readonly type: 'liftQuarantines'; readonly revision: number; readonly replicas: readonly ReplicaId[] }
  | { readonly type: 'endRecovery'; readonly revision: number }
  | PlaceSurvivors;

export type GroupRecoveryCommand =
  /** The first command of a group that continues from one replica. */
  | { readonly type: 'recovered' }
  /** Gives a group the shard that the map assigns to it, if the group or the core has lost a split or a merge. */
  | { readonly type: 'resetShard'; readonly from: Shard; readonly to: Shard }
  | { readonly type: 'adoptLeases'; readonly leases: InheritedState['leases'] };

/** Whether a split or a merge is in progress. */
export function isReshaping({ splits, merges = [] }: StoreMap): boolean {
  return splits.length + merges.length > 0;
}

/** Returns the shards between which each split and merge copies keys, with the epochs that the sources had before. */
export function transfersOf({ splits, merges = [] }: StoreMap): { sources: Shard[]; targets: readonly Shard[] }[] {
  return [
    ...splits.map(({ kept, heirs }) => ({ sources: [{ ...kept, epoch: kept.epoch - 1 }], targets: heirs })),
    ...merges.map(({ left, right, merged }) => ({ sources: [left, right], targets: [merged] })),
  ];
}

/** Returns the commands that move a store without shards to `revision`, and compact its history. */
export function jumpCommands(revision: number, quarantines: readonly CorruptAlarm[] = []): CoreRecoveryCommand[] {
  return [
    { type: 'beginRecovery', revision, quarantines },
    { type: 'endRecovery', revision },
  ];
}

export function executeCoreRecovery(core: CoreMachine, command: CoreRecoveryCommand): void {
  const { state } = core;
  const { revision } = command;
  if (command.type === 'beginRecovery') {
    // Without a shard map, `state` is not persisted. Such a store only needs the revision jump, so it records no
    // recovery.
    if (revision <= Math.max(state.compacted, core.versions.revision)) return;
    if (state.map.version > 0) state.recovery = revision;
    for (const group of command.canceled ?? [])
      state.map = applyMapChange(state.map, { type: 'cancelTransfer', group });
    const { quarantines } = command;
    // The plan may have missed an alarm that the core has only just executed.
    const known = core.corruptAlarms.filter(({ isQuarantined, group }) => isQuarantined && group !== CORE);
    core.setCorruptAlarms(quarantines === undefined ? [] : [...withoutAlarmsOf(known, quarantines), ...quarantines]);
    state.compacted = revision; // the sequencer continues above the compaction revision
    if (core.isSharded) return;
    // The core has not handed off its keys yet, so it still assigns the revisions of its own writes.
    core.revisionBeforeJump = core.versions.revision;
    core.setRevision(revision);
    core.beginCompaction(revision);
    return;
  }
  if (state.recovery !== revision) return;
  if (command.type === 'liftQuarantines') core.setCorruptAlarms(withoutAlarmsOf(core.corruptAlarms, command.replicas));
  else if (command.type !== 'placeSurvivors') delete state.recovery;
  else if (command.version > state.map.version) state.map = placeSurvivors(state.map, command);
}

/**
 * Removes the lost nodes from the map and starts the moves. No survivor loses a replica here: as in any move, that
 * happens only once the new membership is durable.
 */
function placeSurvivors(map: StoreMap, { version, survivors, moves }: PlaceSurvivors): StoreMap {
  const isSurvivor = (node: NodeId): boolean => survivors.includes(node);
  const groups = new Map(map.groups);
  for (const [group, { from, to }] of moves) {
    const before = groups.get(group);
    if (before === undefined) continue;
    const replicas = [...new Set([...before.replicas, ...to])].filter(isSurvivor);
    groups.set(group, { ...before, replicas, move: { from, to, why: 'heal' }, version });
  }
  return { ...map, version, groups, draining: map.draining.filter(isSurvivor) };
}

export function executeGroupRecovery(group: GroupMachine, command: GroupRecoveryCommand, revision: number): void {
  const { state, participant, splitState } = group;
  switch (command.type) {
    case 'recovered':
      // The group may have lost a refusal that another participant has acted on, so it refuses every earlier attempt.
      participant.horizon = Math.max(participant.horizon, revision);
      state.historyFloor = revision;
      return;
    case 'resetShard':
      if (!equal(splitState.shard, command.from)) return;
      splitState.shard = command.to;
      splitState.phase = 'purging';
      splitState.cursor = ROWS;
      state.historyFloor = state.compacted;
      return;
    case 'adoptLeases':
      return grantMissingLeases(group, command.leases, revision);
    default:
      return command satisfies never;
  }
}

/** Grants the leases that do not exist, and records for all of them that their keys may be in any shard. */
export function grantMissingLeases(
  { leases, versions }: GroupMachine,
  granted: InheritedState['leases'],
  revision: number,
): void {
  for (const [lease, ttlSeconds] of granted) {
    if (!leases.has(lease)) leases.grant(lease, ttlSeconds, revision, versions.storage);
    addLeaseReferences(versions.storage, lease, [ANY_SHARD]);
  }
}
