import { formatBytes } from '../../kernel/size.ts';
import { MAX_KEY } from '../../kernel/storage/storage.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { Shard } from '../../store/api/shard.ts';
import type { Suggestions } from '../../store/health/finding.ts';
import {
  describeBusyShards,
  describeChanges,
  describeContents,
  groupsInOrder,
  LEGEND,
  replicaColumns,
  sumGroupStats,
} from '../../store/server/describe-shards.ts';
import { findFullGroups } from '../../store/sharding/placement/disk-budget.ts';
import type { NodeView, Overview } from '../../store/sharding/placement/messages.ts';
import { DEFAULT_MERGE_AFTER_MS, type Settings } from '../../store/sharding/placement/settings.ts';
import { columns, pluralize } from './columns.ts';

const BAR_LENGTH = 10;

export function describeOverview(overview: Overview, suggest: Suggestions): string {
  const { version, nodes, groups, obstacles, settings } = overview;
  if (version === 0)
    return `the store is not sharded: every member has all keys.\nTo spread keys and load across the members, run: ${suggest.client('shards grow')}\n`;
  const { keys, bytes, load } = sumGroupStats(overview);
  const changes =
    groups.length === 0 ? ['waiting for enough nodes to report before sharding starts'] : describeChanges(overview);
  return [
    `${pluralize(groups.length, 'group')} on ${pluralize(nodes.length, 'node')}: ${pluralize(keys, 'key')}, ${formatBytes(bytes)}, ${load} requests/s\n`,
    `${groupTable(overview)}${LEGEND}\n`,
    nodeTable(overview),
    ...(changes.length === 0 ? ['no splits, merges or moves in progress'] : changes.map(printable)),
    ...describeBusyShards(overview),
    ...obstacles.map((obstacle) => `problem: ${printable(obstacle)}`),
    describeSettings(settings),
  ].join('\n');
}

export function describeSettings({
  partitions,
  replicas,
  coreVoters,
  splitBytes,
  splitLoad,
  deadMs,
  movesMax,
  mergeAfterMs = DEFAULT_MERGE_AFTER_MS,
}: Settings): string {
  const size = splitBytes % 2 ** 20 === 0 ? `${splitBytes / 2 ** 20}MiB` : splitBytes;
  const mergeAfter = mergeAfterMs === 0 ? 'never' : `${mergeAfterMs / 1000}s`;
  const shape =
    partitions > 0
      ? `--partitions ${partitions}`
      : `--split-size ${size} --split-load ${splitLoad} --merge-after ${mergeAfter}`;
  return `settings: ${shape} --replicas ${replicas} --core-voters ${coreVoters} --dead-after ${deadMs / 1000}s --moves ${movesMax}\n`;
}

function groupTable(overview: Overview): string {
  const groups = groupsInOrder(overview);
  const { headers: heads, cellsFor } = replicaColumns(overview);
  const full = new Set(findFullGroups(overview).map(({ group }) => group));
  const sizes = bars(
    groups.map(({ bytes }) => bytes),
    formatBytes,
  );
  const loads = bars(
    groups.map(({ load }) => Math.round(load)),
    (load) => `${load}/s`,
  );
  return columns([
    ['GROUP', 'HOLDS', ...heads, 'KEYS', 'SIZE', 'LOAD'],
    ...groups.map((one, at) => [
      one.group,
      describeContents(one, overview),
      ...cellsFor(one),
      one.keys,
      sizes[at] ?? '',
      loads[at] ?? '',
      one.leader === null ? 'no leader' : full.has(one.group) ? 'no space' : '',
    ]),
  ]);
}

function bars(values: readonly number[], format: (value: number) => string): string[] {
  const most = Math.max(1, ...values);
  const width = Math.max(...values.map((value) => format(value).length));
  return values.map(
    (value) => `${format(value).padStart(width)} ${'▇'.repeat(Math.ceil((BAR_LENGTH * value) / most))}`,
  );
}

function nodeTable({ nodes, groups }: Overview): string {
  const hasDisks = nodes.some(({ disk }) => disk !== undefined);
  const rows = nodes
    .toSorted((a, b) => (a.node < b.node ? -1 : 1))
    .map((view) => {
      const held = groups.filter(({ replicas }) => replicas.includes(view.node));
      const led = held.filter(({ leader }) => leader === view.node);
      const bytes = held.reduce((sum, one) => sum + one.bytes, 0);
      const free = view.disk === undefined ? '?' : formatBytes(view.disk.freeBytes);
      return [
        view.node,
        view.domain,
        view.core,
        held.length,
        led.length,
        formatBytes(bytes),
        ...(hasDisks ? [free] : []),
        stateOf(view),
      ];
    });
  return columns([
    ['NODE', 'DOMAIN', 'CORE', 'REPLICAS', 'LEADS', 'SIZE', ...(hasDisks ? ['FREE'] : []), 'STATE'],
    ...rows,
  ]);
}

function stateOf({ health, isDraining, isClosed, isLowOnSpace }: NodeView): string {
  const closed = isLowOnSpace ? ', low on disk space' : ', accepts no new replicas';
  return `${health}${isDraining ? ', draining' : isClosed && health === 'live' ? closed : ''}`;
}

/** Converts an overview for `--json`. Keys appear as text and as base64, and the end of the last range is null. */
export function overviewToJson(overview: Overview): object {
  const { retiredRevisions: _retired, merges = [], ...rest } = overview;
  const { bounds: _bounds, ...settings } = overview.settings;
  return {
    ...rest,
    settings: { mergeAfterMs: DEFAULT_MERGE_AFTER_MS, ...settings },
    groups: groupsInOrder(overview).map((one) => ({ ...one, shard: one.shard && shardToJson(one.shard) })),
    splits: overview.splits.map(({ kept, heirs }) => ({ kept: shardToJson(kept), heirs: heirs.map(shardToJson) })),
    merges: merges.map(({ left, right, merged, isAutomatic }) => ({
      isAutomatic,
      left: shardToJson(left),
      right: shardToJson(right),
      merged: shardToJson(merged),
    })),
  };
}

export function shardToJson({ from, to, ...rest }: Shard): object {
  const as = (encoding: BufferEncoding, key: string) =>
    key === MAX_KEY ? null : Buffer.from(key, 'latin1').toString(encoding);
  return {
    ...rest,
    from: as('utf8', from),
    fromBase64: as('base64', from),
    to: as('utf8', to),
    toBase64: as('base64', to),
  };
}
