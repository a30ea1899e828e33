/**
 * Divides a replica's state into pages, and hashes one page in short steps.
 *
 * A hash covers only what clients can observe. Replicas of different releases may differ in how far they have removed
 * compacted history or keys that have moved to another shard, so those rows are left out.
 *
 * Invariant: as a replica executes its log, the hash of a given page never returns to an earlier value. Revisions only
 * increase, and a page of leases leaves out those that are granted later.
 */
import { crc32 } from 'node:zlib';
import { equal } from '../../../kernel/data/equal.ts';
import { hash } from '../../../kernel/data/hash.ts';
import { ObservedStorage } from '../../../kernel/storage/observed-storage.ts';
import { afterPrefix, MAX_KEY, type View } from '../../../kernel/storage/storage.ts';
import { GrantedLease } from '../../api/lease_pb.ts';
import { owns, type Shard } from '../../api/shard.ts';
import { justAfter } from '../../api/span.ts';
import { LEASE_PREFIX } from '../../machine/lease/leases.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import type { Version } from '../../machine/mvcc/index-nodes.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import { CoreMachine } from '../../sharding/core/machine.ts';
import type { CoreReplica } from '../../sharding/core/replica.ts';
import type { GroupReplica } from '../../sharding/shard/replica.ts';
import { decodeRowKey } from '../../sharding/split/rows.ts';

export type StoreReplica = CoreReplica | GroupReplica;

/** The parts of a replica's state, in the order in which they are compared. */
export const SECTIONS = ['keys', 'history', 'leases', 'settings', 'revisions'] as const;
export type Section = (typeof SECTIONS)[number];

export interface Page {
  readonly section: Section;
  /** Bounds of the page: `from <= key < to`. They are users' keys in the section `keys`, and storage keys otherwise. */
  readonly from: string;
  readonly to: string;
  /** The revision at which keys are read and history ends. For leases, the latest grant that is included. */
  readonly through: number;
  readonly shard: Shard;
}

export interface PageHash {
  readonly hash: number;
  /** The key at which hashing ended. It is below `Page.to` only if the limit of steps was reached. */
  readonly end: string;
}

/** The result of a step: the running hash, and the key at which the next step starts. */
type Step = readonly [hash: number, next: string];

export const ROWS_PER_STEP = 256;
const BYTES_PER_STEP = 512 * 1024;
/** Visiting an index leaf without visible keys counts as reading this many rows. */
const LEAF_ROWS = 4;

/** Returns the rest of a section from the key `from` on, as of the replica's current position in its log. */
export function pageAt(replica: StoreReplica, section: Section, from: string, to: string = MAX_KEY): Page {
  const { machine, learner } = replica;
  const { shard } = machine.splitState;
  const isCore = machine instanceof CoreMachine;
  const revision = isCore ? machine.versions.revision : machine.watermark;
  const within = (first: string, end: string, through: number): Page => ({
    section,
    from: from > first ? from : first,
    to: to < end ? to : end,
    through,
    shard,
  });
  switch (section) {
    case 'keys':
      // A shard may have compacted past an in-doubt transaction, and so past its watermark.
      return within(shard.from, shard.to, isCore ? revision : Math.max(revision, machine.compaction.revision));
    case 'history':
      return within(rowKey(machine.compaction.revision + 1, 0), rowKey(revision + 1, 0), revision);
    case 'leases':
      return within(LEASE_PREFIX, afterPrefix(LEASE_PREFIX), isCore ? learner.lastStartedSlot : machine.state.revision);
    case 'settings':
    case 'revisions':
      return within('', MAX_KEY, 0);
    default:
      return section satisfies never;
  }
}

/**
 * Hashes a page, and yields between steps. Returns null if the replica cannot read the page any more, because of a
 * compaction, a split or a snapshot.
 * @param stepsMax  ends the page early
 * @param isStepOver  ends a step early, after at least one row. The hash does not depend on where steps end.
 * @throws DamagedRowError
 */
export function* hashPage(
  replica: StoreReplica,
  page: Page,
  stepsMax: number = Number.POSITIVE_INFINITY,
  isStepOver: () => boolean = () => false,
): Generator<void, PageHash | null> {
  let [sum, next]: Step = [0, page.from];
  for (let steps = 0; next < page.to && steps < stepsMax; steps += 1) {
    if (steps > 0) yield;
    if (!isReadable(replica, page)) return null;
    [sum, next] = hashStep(replica, page, [sum, next], isStepOver);
  }
  return { hash: sum, end: next };
}

function isReadable({ catchUp, machine }: StoreReplica, { section, from, through, shard }: Page): boolean {
  if (catchUp.receiving !== null) return false;
  if (section !== 'keys' && section !== 'history') return true;
  if (!equal(machine.splitState.shard, shard)) return false;
  const compacted = machine.compaction.revision;
  return section === 'keys' ? compacted <= through : rowKey(compacted + 1, 0) <= from;
}

function hashStep({ machine }: StoreReplica, page: Page, [sum, from]: Step, isOver: () => boolean): Step {
  const store = machine instanceof CoreMachine ? machine : machine.store;
  switch (page.section) {
    case 'keys':
      return hashKeys(store, page, [sum, from], isOver);
    case 'history':
      return hashRows(store, page, [sum, from], isOver, (row) => owns(page.shard, decodeRowKey(row)));
    case 'leases':
      return hashRows(store, page, [sum, from], isOver, (row) => GrantedLease.decode(row).grantedAt <= page.through);
    case 'settings': {
      const { map } = machine instanceof CoreMachine ? machine.state : { map: null };
      return [hash([store.auth.state, machine.splitState.shard, map?.version, map?.shards]).low, page.to];
    }
    case 'revisions': {
      const { state } = machine;
      const revision = 'revision' in state ? state.revision : state.shardedAt || store.versions.revision;
      const compacted = 'revision' in state || state.shardedAt > 0 ? state.compacted : store.compaction.revision;
      return [hash([revision, compacted]).low, page.to];
    }
    default:
      return page.section satisfies never;
  }
}

/** Reads through the key index, as clients do, so a wrong index changes the hash too. */
function hashKeys(
  { versions }: StoreMachine<unknown>,
  { to, through, shard }: Page,
  [before, from]: Step,
  isOver: () => boolean,
): Step {
  let [sum, next] = [before, from];
  for (let rows = 0, bytes = 0; next < to && rows < ROWS_PER_STEP; rows += LEAF_ROWS) {
    const found: Version[] = [];
    const rest = versions.index.findSome({ single: false, from: next, to }, through, false, found);
    for (const { key, modRevision, sub, createRevision, version, lease } of found) {
      if (!owns(shard, key)) continue;
      const row = rowsOf(versions).get(rowKey(modRevision, sub));
      sum = crc32(row ?? 'missing', crc32(`${key} ${createRevision} ${version} ${lease}`, sum));
      bytes += row?.length ?? 0;
      if (bytes >= BYTES_PER_STEP || isOver()) return [sum, justAfter(key)];
    }
    rows += found.length;
    next = rest?.from ?? to;
    if (isOver()) break;
  }
  return [sum, next];
}

/** Returns the storage without the flight recorder, which would otherwise copy the whole store into its recording. */
function rowsOf({ storage }: Versions): View {
  return storage instanceof ObservedStorage ? storage.unobserved : storage;
}

function hashRows(
  { versions }: StoreMachine<unknown>,
  { to }: Page,
  [before, from]: Step,
  isOver: () => boolean,
  isIncluded: (row: Uint8Array) => boolean,
): Step {
  let [sum, rows, bytes] = [before, 0, 0];
  for (const [key, row] of rowsOf(versions).entries(from, to)) {
    if (isIncluded(row)) sum = crc32(row, crc32(key, sum));
    rows += 1;
    bytes += row.length;
    if (rows === ROWS_PER_STEP || bytes >= BYTES_PER_STEP || isOver()) return [sum, justAfter(key)];
  }
  return [sum, to];
}
