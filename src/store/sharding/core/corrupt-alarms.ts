/** The CORRUPT alarms of all groups, which the core replicates. `server/consistency/check.ts` raises them. */

import type { NodeId } from '../../../kernel/address.ts';
import { count, flag, list, record, type Schema, text, type Variants } from '../../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import { isMember, type Membership } from '../../../replication/membership/membership.ts';
import type { GroupId } from '../../api/shard.ts';
import { CORE } from '../map.ts';

export interface ReplicaId {
  readonly group: GroupId;
  readonly node: NodeId;
}

export const replicaIdV9: Schema<ReplicaId> = record<ReplicaId>({ group: ['group', count], node: ['node', text] });

/** A replica whose data differs from that of another replica of its group. */
export interface CorruptAlarm extends ReplicaId {
  /**
   * Id of the cluster that raised the alarm. A cluster created from this data by force-new-cluster ignores the alarm.
   */
  readonly cluster: string;
  /** Whether a majority disagrees with the replica, which must then stop; see `quarantine.ts`. */
  readonly isQuarantined: boolean;
}

export type CorruptAlarmCommand =
  /** `majority` lists the replicas that agree with each other and outvote `suspects`. It is empty if none do. */
  | {
      readonly type: 'raiseCorrupt';
      readonly cluster: string;
      readonly group: GroupId;
      readonly suspects: readonly NodeId[];
      readonly majority: readonly NodeId[];
    }
  /** Clears a node's alarms, except those of quarantined replicas. */
  | { readonly type: 'disarmCorrupt'; readonly node: NodeId };

export const CORRUPT_ALARM_COMMANDS_V8: Variants<CorruptAlarmCommand> = {
  raiseCorrupt: {
    cluster: ['cluster', text],
    group: ['group', count],
    suspects: ['suspects', list(text)],
    majority: ['majority', list(text)],
  },
  disarmCorrupt: { node: ['node', text] },
};

/** Key of the alarms' row. It is outside the prefixes that backups copy. */
const ALARMS_ROW = 'corrupt';
export const alarmsRowV8: Schema<readonly CorruptAlarm[]> = list(
  record<CorruptAlarm>({
    cluster: ['cluster', text],
    node: ['node', text],
    group: ['group', count],
    isQuarantined: ['isQuarantined', flag],
  }),
);

export function loadCorruptAlarms(storage: Storage): readonly CorruptAlarm[] {
  const row = storage.get(ALARMS_ROW);
  return row === undefined ? [] : decodeRow(alarmsRowV8, ALARMS_ROW, row);
}

/** Saves the alarms. Without any, it deletes the row, so that the stored state matches that of every release. */
export function saveCorruptAlarms(storage: Storage, alarms: readonly CorruptAlarm[]): void {
  if (alarms.length === 0) storage.delete(ALARMS_ROW);
  else storage.set(ALARMS_ROW, encodeStored(alarmsRowV8, alarms));
}

/** Returns the alarms after a command. */
export function applyCorruptAlarmCommand(
  alarms: readonly CorruptAlarm[],
  command: CorruptAlarmCommand,
): readonly CorruptAlarm[] {
  if (command.type === 'disarmCorrupt')
    return alarms.filter((alarm) => alarm.isQuarantined || alarm.node !== command.node);
  const { cluster, group, suspects, majority } = command;
  const current = alarms.filter((alarm) => alarm.cluster === cluster);
  const isStopped = (node: NodeId): boolean => isQuarantined(quarantinedGroups(current, cluster, node), group);
  // Two leaders may reach different verdicts at once. The second must not quarantine the replicas that the first found
  // healthy.
  const isOutvoted = majority.length > 0 && !majority.some(isStopped);
  const decided = isOutvoted ? [...suspects, ...majority] : suspects;
  return [
    ...current.filter((alarm) => alarm.isQuarantined || alarm.group !== group || !decided.includes(alarm.node)),
    ...suspects.filter((node) => !isStopped(node)).map((node) => ({ cluster, node, group, isQuarantined: isOutvoted })),
  ];
}

export function withoutAlarmsOf(alarms: readonly CorruptAlarm[], replicas: readonly ReplicaId[]): CorruptAlarm[] {
  return alarms.filter((alarm) => !replicas.some(({ group, node }) => group === alarm.group && node === alarm.node));
}

const NO_GROUPS: readonly GroupId[] = [];

/**
 * Returns the groups whose replica on `node` is quarantined. Must be cheap, because it runs after every step of the
 * core.
 */
export function quarantinedGroups(alarms: readonly CorruptAlarm[], cluster: string, node: NodeId): readonly GroupId[] {
  if (alarms.length === 0) return NO_GROUPS;
  const own = alarms.filter((alarm) => alarm.isQuarantined && alarm.cluster === cluster && alarm.node === node);
  return own.map(({ group }) => group);
}

/**
 * Returns whether a group's replica is quarantined. A quarantined core replica stops all replicas on its node, because
 * they get their shard map, users and revisions through it.
 */
export function isQuarantined(quarantined: readonly GroupId[], group: GroupId): boolean {
  return quarantined.includes(group) || quarantined.includes(CORE);
}

/** Returns the alarms of this cluster's current members. Removing a member clears its alarms. */
export function activeCorruptAlarms(alarms: readonly CorruptAlarm[], membership: Membership): CorruptAlarm[] {
  return alarms.filter(({ cluster, node }) => cluster === membership.cluster && isMember(membership, node));
}
