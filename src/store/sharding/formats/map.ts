/** The shard map and its parts, as stored and sent since format 6. Formats 7 and 8 add the optional fields. */
import {
  count,
  flag,
  list,
  nullable,
  number,
  oneOf,
  optional,
  readonlyMap,
  record,
  type Schema,
  text,
} from '../../../kernel/data/schema.ts';
import type { Shard } from '../../api/shard.ts';
import type { Merge, Move, Placement, Split, StoreMap } from '../map.ts';
import type { Settings } from '../placement/settings.ts';

export const nodesV6: Schema<readonly string[]> = list(text);

export const shardV6: Schema<Shard> = record<Shard>({
  group: ['group', count],
  epoch: ['epoch', count],
  from: ['from', text],
  to: ['to', text],
  partition: [
    'partition',
    nullable(record<NonNullable<Shard['partition']>>({ index: ['index', count], count: ['count', count] })),
  ],
});

export const splitV6: Schema<Split> = record<Split>({
  kept: ['kept', shardV6],
  heirs: ['heirs', list(shardV6)],
  isCancelable: ['isCancelable', optional(flag)],
});

export const mergeV7: Schema<Merge> = record<Merge>({
  left: ['left', shardV6],
  right: ['right', shardV6],
  merged: ['merged', shardV6],
  isAutomatic: ['isAutomatic', flag],
  isWidened: ['isWidened', optional(flag)],
});

export const moveReasonV6: Schema<Move['why']> = oneOf('heal', 'drain', 'replicas', 'diversity', 'balance', 'operator');

export const moveV6: Schema<Move> = record<Move>({
  from: ['from', nodesV6],
  to: ['to', nodesV6],
  why: ['why', moveReasonV6],
});

const placementV6 = record<Placement>({
  replicas: ['replicas', nodesV6],
  initialVoters: ['founders', nodesV6],
  move: ['move', nullable(moveV6)],
  version: ['version', count],
});

export const settingsV6: Schema<Settings> = record<Settings>({
  partitions: ['partitions', number],
  bounds: ['bounds', list(text)],
  replicas: ['replicas', number],
  coreVoters: ['coreVoters', number],
  splitBytes: ['splitBytes', number],
  splitLoad: ['splitLoad', number],
  deadMs: ['deadMs', number],
  reportMs: ['reportMs', number],
  movesMax: ['movesMax', number],
  mergeAfterMs: ['mergeAfterMs', optional(number)],
});

export const storeMapV6: Schema<StoreMap> = record<StoreMap>({
  version: ['version', count],
  shards: ['shards', list(shardV6)],
  groups: ['groups', readonlyMap(count, placementV6)],
  splits: ['splits', list(splitV6)],
  settings: ['settings', nullable(settingsV6)],
  draining: ['draining', nodesV6],
  merges: ['merges', optional(list(mergeV7))],
  mergeable: ['mergeable', optional(list(text))],
  retiredRevisions: ['retiredRevisions', optional(count)],
  releases: ['releases', optional(list(shardV6))],
  usedGroups: ['usedGroups', optional(count)],
  cooldowns: ['cooldowns', optional(readonlyMap(count, number))],
});
