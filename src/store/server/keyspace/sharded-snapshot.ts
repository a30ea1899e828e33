/**
 * Takes a consistent snapshot of a sharded store, in the format of a single group: users, live keys and leases.
 * A backup leaves out the history, and is marked so. A snapshot for etcd includes it.
 *
 *   1. Place a compaction hold on every group, so that the history stays readable.
 *   2. Read all leases. Leases have no history, so the lease group chooses the snapshot's revision.
 *   3. Read each shard at that revision, page by page, and renew the hold along the way.
 *
 * If the reader stalls or crashes, the hold expires and compaction resumes.
 */

import { toByteString } from '../../api/byte-string.ts';
import { ShardUnavailableError, ShardUnknownOutcomeError, UnavailableError } from '../../api/calls/errors.ts';
import { CompactionProgress } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { LEASES, type Shard } from '../../api/shard.ts';
import { noHistoryMark } from '../../backup/file/no-history-mark.ts';
import type { PinnedState } from '../../backup/file/pinned-state.ts';
import { DEADLINES_USED_ROW } from '../../machine/lease/deadlines.ts';
import { leaseRow } from '../../machine/lease/leases.ts';
import { COMPACTION } from '../../machine/mvcc/compaction.ts';
import { ROWS, rowKey } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';
import type { QueryReplies, SequencerReply } from '../../sharding/messages.ts';
import type { BackupCursor, BackupPage } from '../../sharding/router/backup.ts';
import type { Environment } from '../environment.ts';
import type { JobRunner } from './keyspace.ts';
import { mergeRows, type RunPage } from './merge-rows.ts';

/** Long enough for a job to outlast a split. The router gives up earlier if a group is down. */
const JOB_OPTIONS = { timeoutMs: 30_000 };
const HOLD_TTL_MS = 90_000;
const HOLD_RENEWAL_MS = HOLD_TTL_MS / 3;

interface GroupHolds {
  readonly shards: readonly Shard[];
  readonly renewIfDue: () => Promise<void>;
  readonly release: () => void;
  readonly releaseAndThrow: (error: unknown) => never;
}

/**
 * Places a compaction hold on every group. Any revision that is fetched afterwards stays readable.
 * @param at  `compacted` also keeps the history, back to any compaction revision that is fetched afterwards
 */
export async function holdGroups(
  jobs: JobRunner,
  environment: Environment,
  at: 'position' | 'compacted' = 'position',
): Promise<GroupHolds> {
  const revision = Math.max(0, (await fetchPosition(jobs))[at]);
  const hold = { name: environment.randomBytes(16).toString('hex'), revision };
  const holdFor = (forMs: number): Promise<Shard[]> =>
    jobs.runJob<Shard[]>({ type: 'reprieve', reprieve: { ...hold, forMs } }, JOB_OPTIONS).catch((error) => {
      // Report an unknown outcome as unavailable: the caller does not care whether a group has placed the hold.
      throw error instanceof ShardUnknownOutcomeError ? new ShardUnavailableError(error.blocker) : error;
    });
  const release = () => void holdFor(0).catch(() => {}); // if releasing fails, the compaction hold expires by itself
  const releaseAndThrow = (error: unknown): never => {
    release();
    throw error;
  };
  let renewedAtMs = environment.realNow();
  const shards = await holdFor(HOLD_TTL_MS).catch(releaseAndThrow);
  const renewIfDue = async (): Promise<void> => {
    if (environment.realNow() - renewedAtMs < HOLD_RENEWAL_MS) return;
    renewedAtMs = environment.realNow();
    await holdFor(HOLD_TTL_MS);
  };
  return { shards, renewIfDue, release, releaseAndThrow };
}

/** @param fromCore  the core's part of the snapshot, whose pages hold the users and roles */
export async function snapshotGroups(
  jobs: JobRunner,
  environment: Environment,
  { pages: corePages, ...fromCore }: Pick<PinnedState, 'timeMs' | 'retention'> & { readonly pages: readonly Page[] },
): Promise<PinnedState> {
  const { shards, renewIfDue, release, releaseAndThrow } = await holdGroups(jobs, environment, 'compacted');
  // Fetch the revisions again: a group may have compacted past the hold's revision before the hold reached it.
  const { position, compacted } = await fetchPosition(jobs).catch(releaseAndThrow);
  const leases = await readLeases(jobs, position).catch(releaseAndThrow);
  const { revision } = leases;
  const cursorsAt = (part: Omit<BackupCursor, 'type' | 'shard'>): BackupCursor[] =>
    shards.map((shard) => ({ type: 'unsaved', shard, ...part }));
  const read = async (cursor: BackupCursor): Promise<RunPage<BackupCursor>> => {
    await renewIfDue();
    return readPage(jobs, cursor);
  };
  async function* liveRows(): AsyncGenerator<Page> {
    yield [noHistoryMark(revision)];
    const cursors = cursorsAt({ revision, from: ROWS });
    for (let cursor = cursors.shift(); cursor !== undefined; cursor = cursors.shift()) {
      const { rows, rest } = await read(cursor);
      cursors.unshift(...rest);
      yield rows;
    }
  }
  // Groups delete compacted history at their own pace. Read only the rows that survive the compaction, so that every
  // pass yields the same rows.
  async function* allRows(): AsyncGenerator<Page> {
    const historyFrom = Math.max(0, compacted);
    const from = rowKey(historyFrom, 0);
    if (compacted > 0) {
      yield [[COMPACTION, CompactionProgress.encodePart({ revision: compacted })]];
      for await (const page of mergeRows(cursorsAt({ revision: compacted, from: ROWS }), read))
        yield page.filter(([key]) => key < from);
    }
    yield* mergeRows(cursorsAt({ revision, from, historyFrom }), read);
  }
  async function* pages(rows: AsyncIterable<Page>): AsyncGenerator<Page> {
    // Drop the "deadlines used" row: shards have no key deadlines, but the core still has the row just after sharding.
    for (const page of corePages) yield page.filter(([key]) => key !== DEADLINES_USED_ROW);
    for await (const page of appendLeases(rows, leases)) {
      if (page.length > 0) yield page;
      await renewIfDue();
    }
  }
  const latest = (): AsyncIterable<Page> => pages(liveRows());
  const history = (): AsyncIterable<Page> => pages(allRows());
  return { revision, ...fromCore, hasDeadlines: false, pages: latest(), latest, history, [Symbol.dispose]: release };
}

function fetchPosition(jobs: JobRunner): Promise<SequencerReply> {
  return jobs.runJob({ type: 'position' }, JOB_OPTIONS);
}

function readLeases(jobs: JobRunner, revision: number): Promise<QueryReplies['allLeases']> {
  const query = { type: 'allLeases', revision } as const;
  return jobs.runJob({ type: 'question', group: LEASES.group, query, isStale: false }, JOB_OPTIONS);
}

async function readPage(jobs: JobRunner, cursor: BackupCursor): Promise<RunPage<BackupCursor>> {
  const page = await jobs.runJob<BackupPage>(cursor, JOB_OPTIONS);
  if (page !== 'compacted') return page;
  throw new UnavailableError(
    `the client stopped reading the backup stream for over a minute, and meanwhile the revision being backed up (${cursor.historyFrom ?? cursor.revision}) was compacted: start a new backup`,
  );
}

/**
 * Yields the pages of keys, followed by the leases. A lease revocation that is in flight may commit before or after the
 * snapshot's revision. Such a lease is therefore included only if the snapshot still contains one of its keys.
 */
async function* appendLeases(
  rows: AsyncIterable<Page>,
  { granted, ending }: QueryReplies['allLeases'],
): AsyncGenerator<Page> {
  const revoked = new Set(ending);
  /** The keys whose latest version so far is attached to a lease that is being revoked. */
  const attached = new Map<string, bigint>();
  for await (const page of rows) {
    for (const [at, row] of revoked.size > 0 ? page : []) {
      if (!at.startsWith(ROWS)) continue;
      const { key, lease } = KeyValue.decode(row);
      if (revoked.has(lease)) attached.set(toByteString(key), lease);
      else attached.delete(toByteString(key));
    }
    yield page;
  }
  for (const lease of attached.values()) revoked.delete(lease);
  yield granted
    .filter(([id]) => !revoked.has(id))
    .map(([id, ttlSeconds]) => leaseRow(id, { ttlSeconds, grantedAt: 1 }));
}
