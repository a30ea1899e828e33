import { ANY_DURATION } from '../../../kernel/duration.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { quotedCommand } from '../../../runtimes/host/shell/words.ts';
import { describeKey } from '../../../store/api/calls/describe-key.ts';
import { LEASES } from '../../../store/api/shard.ts';
import { describeChanges } from '../../../store/server/describe-shards.ts';
import { findFullGroups } from '../../../store/sharding/placement/disk-budget.ts';
import type { GroupView, Overview } from '../../../store/sharding/placement/messages.ts';
import { DEFAULT_MERGE_AFTER_MS, DEFAULT_SETTINGS, type Settings } from '../../../store/sharding/placement/settings.ts';
import { type Arguments, wholeNumber } from '../../arguments.ts';
import { type Command, CommandFailure, UsageError } from '../../command.ts';
import { withShards } from '../../flags/shards-access.ts';
import { ENDPOINT_FLAGS, HEX_FLAG, parseBytes } from '../../flags/store-access.ts';
import { printResult } from '../../output/json.ts';
import { describeCopy } from '../../output/shards-progress.ts';
import { describeOverview, describeSettings, overviewToJson } from '../../output/shards-report.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import { parseDuration } from '../../values/duration.ts';
import { discard } from './discard.ts';

const { replicas, splitBytes, splitLoad, deadMs, movesMax } = DEFAULT_SETTINGS;
const ANY = { min: 1, max: Number.MAX_SAFE_INTEGER };

const SETTING_FLAGS = {
  replicas: { value: 'N', help: `Number of replicas per group (initially ${replicas})` },
  'core-voters': {
    value: '3|5',
    help: 'Number of voters in the core group (initially 3, or 5 with five voters or replicas)',
  },
  'split-size': {
    value: 'SIZE',
    help: `Split a range above this size, including history (initially ${splitBytes / 2 ** 20}MiB)`,
  },
  'split-load': { value: 'N', help: `Split a range above this many requests per second (initially ${splitLoad})` },
  'merge-after': {
    value: 'TIME|never',
    help: `Merge adjacent ranges that have been small and idle this long (initially ${DEFAULT_MERGE_AFTER_MS / 1000}s)`,
  },
  'dead-after': {
    value: 'TIME',
    help: `Replace a node's replicas after it has been unreachable this long (initially ${deadMs / 1000}s)`,
  },
  moves: {
    value: 'N',
    help: `Maximum concurrent moves, splits and merges; 0 disables automatic ones (initially ${movesMax})`,
  },
};

const show: Command = {
  name: 'shards',
  summary: 'Show the shard map, replica placement, and splits, merges and moves in progress',
  arguments: [],
  flags: ENDPOINT_FLAGS,
  notes: `
A store has a single replication group until you run 'shards grow'. After that it splits, merges and moves
groups automatically, within the limits set by 'shards set'. Use 'shards split', 'shards merge', 'shards move'
and 'drain' to do so manually, and 'shards cancel' to give up a split or merge. With authentication enabled,
all of these commands require the root role. See docs/operations/sharding.md.

Example:

  $0 shards
`,
  async run(given, terminal) {
    const overview = await withShards(given, terminal, (store) => store.show());
    return printResult(
      given,
      terminal,
      overviewToJson(overview),
      describeOverview(overview, new SuggestedCommands(given)),
    );
  },
};

const grow: Command = {
  name: 'shards grow',
  summary: 'Convert a running store to a sharded store',
  arguments: [],
  flags: {
    at: {
      value: 'KEY,…',
      help: 'Initial split keys (default: chosen from the size of the store)',
      excludes: ['partitions'],
    },
    partitions: { value: 'N', help: 'Use N hash partitions instead of ranges; N cannot be changed later' },
    ...SETTING_FLAGS,
    hex: { ...HEX_FLAG.hex, requires: 'at' },
    ...ENDPOINT_FLAGS,
  },
  notes: `
Clients keep working unchanged, but revisions are no longer consecutive. Ranges never merge automatically
across the keys in --at. To return to an unsharded store, back up and restore. Waits until all keys have
moved. After Ctrl-C, the conversion continues in the background.

Example:

  $0 shards grow --at g,p
`,
  run(given, terminal) {
    const settings = parseShardSettings(given);
    return withShards(given, terminal, async (store) => {
      await store.change({ type: 'grow', settings });
      const overview = await store.waitFor(describeGrowth);
      return printResult(
        given,
        terminal,
        overviewToJson(overview),
        describeOverview(overview, new SuggestedCommands(given)),
      );
    });
  },
};

const set: Command = {
  name: 'shards set',
  summary: 'Change the replication factor and the thresholds for splits, merges and moves',
  arguments: [],
  flags: { ...SETTING_FLAGS, ...ENDPOINT_FLAGS },
  notes: `
Settings that you omit keep their values.

Example:

  $0 shards set --split-size 64MiB --dead-after 5m
`,
  run(given, terminal) {
    const settings = parseShardSettings(given);
    return withShards(given, terminal, async (store) => {
      if ((await store.show()).version === 0)
        throw new CommandFailure(
          "the store is not sharded: to shard it with these settings, pass the same flags to 'coterie shards grow'",
        );
      await store.change({ type: 'grow', settings });
      const overview = await store.show();
      return printResult(given, terminal, overviewToJson(overview), describeSettings(overview.settings));
    });
  },
};

const split: Command = {
  name: 'shards split',
  summary: 'Split a range at KEY',
  arguments: ['KEY'],
  flags: { ...HEX_FLAG, ...ENDPOINT_FLAGS },
  notes: `
KEY need not exist. Waits until a new group serves the range that starts at KEY. Ranges never merge
automatically across KEY, even if a range already started there.

Example:

  $0 shards split orders/
`,
  run(given, terminal) {
    const at = parseSplitKey(given, given.at(0), 'KEY');
    const newGroupIn = ({ groups }: Overview) => groups.find(({ shard }) => shard?.from === at);
    return withShards(given, terminal, async (store) => {
      await store.change({ type: 'split', at });
      const overview = await store.waitFor((now) => {
        if (newGroupIn(now) !== undefined) return null;
        const heirs = now.splits.find(({ kept }) => kept.to === at)?.heirs.map(({ group }) => group);
        if (heirs !== undefined) return describeCopy(now, heirs);
        throw new CommandFailure(`the split at ${describeKey(at)} was canceled by an operator`);
      }, obstaclesToCopying);
      const { group, replicas = [] } = newGroupIn(overview) ?? {};
      return printResult(
        given,
        terminal,
        { group, replicas },
        `group ${group} holds the range from ${describeKey(at)}, on ${printable(replicas.toSorted().join(', '))}\n`,
      );
    });
  },
};

const merge: Command = {
  name: 'shards merge',
  summary: 'Merge the range that starts at KEY with the range before it',
  arguments: ['KEY'],
  flags: { ...HEX_FLAG, ...ENDPOINT_FLAGS },
  notes: `
Copies both ranges to a new group while they keep serving. Waits until the new group serves them and the two
old groups are deleted. After Ctrl-C, the merge continues in the background. A range above --split-size or
--split-load splits again.

Example:

  $0 shards merge orders/
`,
  run(given, terminal) {
    const at = parseSplitKey(given, given.at(0), 'KEY');
    return withShards(given, terminal, async (store) => {
      const before = await store.show();
      requireBoundary(before, at);
      const sources = before.groups.map(({ group }) => group);
      await store.change({ type: 'merge', at });
      // The request may have attached to an automatic merge that was already running, which the store may cancel by
      // itself.
      let isAutomatic = false;
      const overview = await store.waitFor((now) => {
        isAutomatic = now.merges?.findLast(({ right }) => right.from === at)?.isAutomatic ?? isAutomatic;
        return describeMerge(now, at);
      }, obstaclesToCopying);
      const { group, shard, replicas = [] } = findRange(overview, at) ?? {};
      if (shard?.from === at && group !== undefined && sources.includes(group))
        throw new CommandFailure(
          `the merge at ${describeKey(at)} was canceled by an operator${isAutomatic ? ', or by the store because it was blocked' : ''}`,
        );
      return printResult(
        given,
        terminal,
        { group, replicas },
        `group ${group} holds the ranges that met at ${describeKey(at)}, on ${printable(replicas.toSorted().join(', '))}\n`,
      );
    });
  },
};

const cancel: Command = {
  name: 'shards cancel',
  summary: 'Cancel the split or merge in which GROUP takes part',
  arguments: ['GROUP'],
  flags: ENDPOINT_FLAGS,
  notes: `
Possible until the keys have been handed off to the new group, which is deleted. The old groups keep their
ranges, and do not split or merge automatically for ten minutes. 'shards' lists the splits and merges in
progress, and the groups that block them.

Example:

  $0 shards cancel 2
`,
  run(given, terminal) {
    const group = wholeNumber(given.at(0), 'GROUP', ANY);
    return withShards(given, terminal, async (store) => {
      const overview = await store.show();
      const transfer = findTransfer(overview, group);
      if (transfer === undefined) throw new CommandFailure(describeNothingToCancel(overview, group));
      const { type, at, sources } = transfer;
      // Repeat the cancel, because the store may restart a blocked split or merge with a new target group just as the
      // request arrives.
      for (let next: typeof transfer | undefined = transfer; next?.at === at;) {
        await store.change({ type: 'cancel', group: next.target });
        next = findTransfer(await store.show(), sources[0] ?? group);
      }
      const kept =
        sources.length === 1
          ? `group ${sources[0]} keeps its range`
          : `groups ${sources.join(' and ')} keep their ranges`;
      return printResult(
        given,
        terminal,
        { canceled: type, groups: sources },
        `canceled the ${type} at ${describeKey(at)}: ${kept}\n`,
      );
    });
  },
};

const move: Command = {
  name: 'shards move',
  summary: "Move a group's replicas to the given nodes",
  arguments: ['GROUP', 'NODE,…'],
  flags: ENDPOINT_FLAGS,
  notes: `
Waits until the move is complete. Automatic rebalancing may move the replicas again, unless it is disabled
with 'shards set --moves 0'.

Example:

  $0 shards move 2 a,b,d
`,
  run(given, terminal) {
    const group = wholeNumber(given.at(0), 'GROUP', ANY);
    const groupIn = ({ groups }: Overview) => groups.find((one) => one.group === group);
    return withShards(given, terminal, async (store) => {
      const to = given
        .at(1)
        .split(',')
        .map((name) => name.trim())
        .filter((name) => name !== '');
      const before = await store.waitFor(() => null);
      const least = Math.min(before.settings.replicas, groupIn(before)?.replicas.length ?? 0);
      if (to.length < least) {
        throw new CommandFailure(
          `group ${group} needs ${least} replicas, but the list has ${to.length}: list every node that should hold a replica, or first ` +
            `run ${quotedCommand(new SuggestedCommands(given).client(`shards set --replicas ${to.length}`))}`,
        );
      }
      await store.change({ type: 'move', group, to });
      const overview = await store.waitFor((now) => (groupIn(now)?.move ? describeChanges(now).join('; ') : null));
      const { replicas = [] } = groupIn(overview) ?? {};
      return printResult(
        given,
        terminal,
        { group, replicas },
        `group ${group} is on ${printable(replicas.toSorted().join(', '))}\n`,
      );
    });
  },
};

export const shards: readonly Command[] = [show, grow, set, split, merge, cancel, move, discard];

/**
 * Finds the split or merge that involves `group`. After its handoff, a merge's target group may already be part of a
 * later split or merge, which takes precedence.
 */
function findTransfer({ splits, merges = [] }: Overview, group: number) {
  const ofSplits = splits.flatMap(({ kept, heirs: targets }) =>
    targets.map((target) => ({ type: 'split', at: kept.to, sources: [kept.group], target: target.group })),
  );
  const ofMerges = merges.toReversed().map(({ left, right, merged }) => ({
    type: 'merge',
    at: right.from,
    sources: [left.group, right.group],
    target: merged.group,
  }));
  return [...ofSplits, ...ofMerges].find(({ sources, target }) => target === group || sources.includes(group));
}

function describeNothingToCancel({ version, groups }: Overview, group: number): string {
  if (version === 0) return 'the store is not sharded, so there is no split or merge to cancel';
  if (groups.every((one) => one.group !== group))
    return `group ${group} does not exist: run 'coterie shards' to list the groups`;
  if (group === LEASES.group) return `group ${group} holds the leases, and never splits or merges`;
  return `group ${group} is not splitting or merging, so there is nothing to cancel`;
}

/**
 * Returns the splits and merges that wait for a group that is down. If any group is full, returns all placement
 * obstacles instead.
 */
function obstaclesToCopying(overview: Overview): readonly string[] {
  return findFullGroups(overview).length > 0 ? overview.obstacles : (overview.blockedTransfers ?? []);
}

function findRange({ groups }: Overview, key: string): GroupView | undefined {
  return groups.find(({ shard }) => shard?.partition === null && shard.from <= key && key < shard.to);
}

/**
 * Rejects a merge at a key that is not a range boundary. The store would report success, because it cannot distinguish
 * the request from a retry of a finished merge.
 */
function requireBoundary(overview: Overview, at: string): void {
  if (overview.version === 0)
    throw new CommandFailure(
      "the store is not sharded, so it has no ranges to merge: see 'coterie shards grow --help'",
    );
  if (overview.settings.partitions > 0) return; // the store explains why it refuses
  const shard = findRange(overview, at)?.shard;
  if (!shard)
    throw new CommandFailure("the store is still being sharded: wait until 'coterie shards' shows its ranges");
  const isSplittingThere = overview.splits.some(({ kept }) => kept.to === at);
  if (shard.from === at || isSplittingThere || describeMerge(overview, at) !== null) return;
  const bounds = [shard.from, shard.to].filter((bound) => bound !== '' && bound !== MAX_KEY).map(describeKey);
  throw new CommandFailure(
    `no range starts at ${describeKey(at)}: ${bounds.length === 0 ? 'the store has only one range' : `the nearest ${bounds.length === 1 ? 'boundary is' : 'boundaries are'} ${bounds.join(' and ')}`}`,
  );
}

/** Describes the progress of the merge that removes the boundary `at`, or returns null if there is no such merge. */
function describeMerge(overview: Overview, at: string): string | null {
  const merge = overview.merges?.findLast(({ right }) => right.from === at);
  if (merge === undefined) return null;
  const target = overview.groups.find(({ group }) => group === merge.merged.group);
  return merge.isWidened || target?.shard ? 'deleting the old groups' : describeCopy(overview, [merge.merged.group]);
}

/**
 * Describes the progress of `shards grow`, or returns null when it is done. It is not done until every replica group
 * has counted its keys, because the final report would otherwise show an empty store.
 */
function describeGrowth(overview: Overview): string | null {
  const serving = overview.groups.filter(({ shard }) => shard !== null);
  if (serving.length === 0)
    return describeCopy(
      overview,
      overview.groups.map(({ group }) => group),
    );
  return serving.every(({ isFilled }) => isFilled) ? null : 'waiting for the groups to count their keys';
}

function parseShardSettings(given: Arguments): Partial<Settings> {
  const [at, dead] = [given.text('at'), given.text('dead-after')];
  const all = {
    partitions: given.number('partitions', ANY),
    bounds:
      at === undefined
        ? at
        : [...new Set(at.split(',').map((key) => parseSplitKey(given, key, 'each key in --at')))].sort(),
    replicas: given.number('replicas', ANY),
    coreVoters: given.number('core-voters', { min: 3, max: 5 }),
    splitBytes: given.bytes('split-size', { min: 1024 }),
    splitLoad: given.number('split-load', ANY),
    deadMs: dead === undefined ? dead : parseDuration(dead, '--dead-after', ANY_DURATION),
    mergeAfterMs: parseMergeAfter(given.text('merge-after')),
    movesMax: given.number('moves', { ...ANY, min: 0 }),
  };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

function parseMergeAfter(typed: string | undefined): number | undefined {
  if (typed === undefined) return undefined;
  if (Number.parseFloat(typed) === 0 && !/[1-9]/.test(typed))
    throw new UsageError(
      `--merge-after must be above 0 (got '${typed}'): use a short time such as 1s to merge soon, or 'never' to turn automatic merges off`,
    );
  return typed === 'never' ? 0 : parseDuration(typed, '--merge-after', ANY_DURATION);
}

function parseSplitKey(given: Arguments, typed: string, what: string): string {
  const bound = Buffer.from(parseBytes(given, typed, what)).toString('latin1');
  if (bound === '') throw new UsageError(`${what} must not be empty`);
  return bound;
}
