/**
 * Takes a consistent snapshot of a sharded store, in the format of a single group: users, live keys and leases.
 * History is left out, because a restore would compact it.
 *
 *   1. Place a compaction hold on every group, so that the snapshot's revision stays readable.
 *   2. Read all leases. Leases have no history, so the lease group chooses the snapshot's revision.
 *   3. Read each shard at that revision, page by page, and renew the hold along the way.
 *
 * If the reader stalls or crashes, the hold expires and compaction resumes.
 */
import { ShardUnavailableError, ShardUnknownOutcomeError, UnavailableError } from '../../api/calls/errors.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { LEASES, type Shard } from '../../api/shard.ts';
import { leaseRow } from '../../machine/lease/leases.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';
import type { QueryReplies, SequencerReply } from '../../sharding/messages.ts';
import type { BackupCursor, BackupPage } from '../../sharding/router/backup.ts';
import type { PinnedState } from '../api.ts';
import type { Environment } from '../environment.ts';
import type { JobRunner } from './keyspace.ts';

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

/** Places a compaction hold on every group. Any revision that is fetched afterwards stays readable. */
export async function holdGroups(jobs: JobRunner, environment: Environment): Promise<GroupHolds> {
  const hold = { name: environment.randomBytes(16).toString('hex'), revision: await fetchPosition(jobs) };
  const holdFor = (forMs: number): Promise<Shard[]> =>
    jobs.runJob<Shard[]>({ type: 'reprieve', reprieve: { ...hold, forMs } }, JOB_OPTIONS).catch((error) => {
      // Whether a group has executed the hold does not matter to the caller.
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

/** @param authPages  the users and roles, read from the core */
export async function snapshotGroups(
  jobs: JobRunner,
  environment: Environment,
  authPages: readonly Page[],
  timeMs: number,
): Promise<PinnedState> {
  const { shards, renewIfDue, release, releaseAndThrow } = await holdGroups(jobs, environment);
  const leases = await readLeases(jobs).catch(releaseAndThrow);
  async function* pages(): AsyncGenerator<Page> {
    yield* authPages;
    for await (const page of appendLeases(readShards(jobs, shards, leases.revision), leases)) {
      if (page.length > 0) yield page;
      await renewIfDue();
    }
  }
  return { revision: leases.revision, timeMs, pages: pages(), [Symbol.dispose]: release };
}

async function fetchPosition(jobs: JobRunner): Promise<number> {
  return (await jobs.runJob<SequencerReply>({ type: 'position' }, JOB_OPTIONS)).position;
}

async function readLeases(jobs: JobRunner): Promise<QueryReplies['allLeases']> {
  // Fetch the current revision again: a group may have compacted past the hold's revision before the hold reached it.
  const query = { type: 'allLeases', revision: await fetchPosition(jobs) } as const;
  return jobs.runJob({ type: 'question', group: LEASES.group, query, isStale: false }, JOB_OPTIONS);
}

async function* readShards(jobs: JobRunner, shards: readonly Shard[], revision: number): AsyncGenerator<Page> {
  const cursors = shards.map((shard): BackupCursor => ({ type: 'unsaved', shard, revision, from: ROWS }));
  for (let cursor = cursors.shift(); cursor !== undefined; cursor = cursors.shift()) {
    const page = await jobs.runJob<BackupPage>(cursor, JOB_OPTIONS);
    if (page === 'compacted') {
      throw new UnavailableError(
        `the client stopped reading the backup stream for over a minute, and meanwhile the revision being backed up (${revision}) was compacted: start a new backup`,
      );
    }
    cursors.unshift(...page.rest);
    yield page.rows;
  }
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
  for await (const page of rows) {
    if (revoked.size > 0) for (const [, row] of page) revoked.delete(KeyValue.decode(row).lease);
    yield page;
  }
  yield granted
    .filter(([id]) => !revoked.has(id))
    .map(([id, ttlSeconds]) => leaseRow(id, { ttlSeconds, grantedAt: 1 }));
}
