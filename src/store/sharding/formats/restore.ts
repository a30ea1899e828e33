/** The commands and stored fields of restores and disaster recovery, as of format 7. */
import {
  bigint,
  bytes,
  count,
  type Fields,
  flag,
  list,
  optional,
  readonlyMap,
  record,
  type Schema,
  text,
  tuple,
  type Variants,
} from '../../../kernel/data/schema.ts';
import { alarmsRowV8, replicaIdV9 } from '../core/corrupt-alarms.ts';
import type { CoreRecoveryCommand, GroupRecoveryCommand } from '../disaster-recovery/commands.ts';
import type { Move } from '../map.ts';
import type {
  CoreRestoreCommand,
  PendingRestore,
  RestoreBatch,
  RestoreProgress,
  RestoreRun,
  RestoreStart,
} from '../restore/commands.ts';
import { nodesV6, shardV6 } from './map.ts';

const REVISION = { revision: ['revision', count] } as const;
export const RUN_FIELDS_V7: Fields<RestoreRun> = { ...REVISION, run: ['run', count] };
const PENDING_FIELDS_V7: Fields<PendingRestore> = { ...RUN_FIELDS_V7, source: ['source', text] };
export const START_FIELDS_V7: Fields<RestoreStart> = { ...PENDING_FIELDS_V7, bounds: ['bounds', list(text)] };
const PROGRESS_FIELDS_V7: Fields<RestoreProgress> = {
  ...RUN_FIELDS_V7,
  batch: ['batch', count],
  isLast: ['isLast', flag],
};

export const pendingRestoreV7: Schema<PendingRestore> = record<PendingRestore>(PENDING_FIELDS_V7);
export const restoreProgressV7: Schema<RestoreProgress> = record<RestoreProgress>(PROGRESS_FIELDS_V7);

const leasesV7 = list(tuple(bigint, count));

export const CORE_RECOVERY_COMMANDS_V7: Variants<CoreRecoveryCommand> = {
  beginRecovery: {
    ...REVISION,
    canceled: ['canceled', optional(list(count))],
    quarantines: ['quarantines', optional(alarmsRowV8)],
  },
  liftQuarantines: { ...REVISION, replicas: ['replicas', list(replicaIdV9)] },
  endRecovery: REVISION,
  placeSurvivors: {
    ...REVISION,
    version: ['version', count],
    survivors: ['survivors', nodesV6],
    moves: ['moves', readonlyMap(count, record<Omit<Move, 'why'>>({ from: ['from', nodesV6], to: ['to', nodesV6] }))],
  },
};

export const GROUP_RECOVERY_COMMANDS_V7: Variants<GroupRecoveryCommand> = {
  recovered: {},
  resetShard: { from: ['from', shardV6], to: ['to', shardV6] },
  adoptLeases: { leases: ['leases', leasesV7] },
};

export const CORE_RESTORE_COMMANDS_V7: Variants<CoreRestoreCommand> = {
  beginRestore: START_FIELDS_V7,
  restoreUsers: { ...RUN_FIELDS_V7, users: ['users', bytes] },
  endRestore: RUN_FIELDS_V7,
};

export const GROUP_RESTORE_COMMANDS_V7: Variants<RestoreBatch> = {
  restoreBatch: {
    ...PROGRESS_FIELDS_V7,
    epoch: ['epoch', count],
    rows: ['rows', list(tuple(text, bytes))],
    leases: ['leases', leasesV7],
  },
};
