/** Streams a backup into a running sharded cluster. `sharding/restore/commands.ts` describes the protocol. */
import { equal } from '../../../kernel/data/equal.ts';
import { encodeStored } from '../../../kernel/data/stored.ts';
import { AdminError, quoteKey } from '../../admin/errors.ts';
import { Shards } from '../../admin/shards.ts';
import { retryStep, STEP_TIMEOUT_MS, sendStep } from '../../admin/steps.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import { shardsService } from '../../api/shards_pb.ts';
import { type ConnectOptions, connectBackend } from '../../client/connection.ts';
import { type Users, usersRowV6 } from '../../machine/auth/users.ts';
import { ROW_KEY_BYTES, rowKey } from '../../machine/mvcc/row.ts';
import { type RestoreStep, type RestoreTarget, restoreStepV7 } from '../../server/maintenance/restore-steps.ts';
import type { RestoreRun } from '../../sharding/restore/commands.ts';
import type { RestoreSource } from '../file/restore-source.ts';
import { KeySample } from './key-sample.ts';

/** The cluster that receives the data. */
export interface RestoreDestination {
  /** Executes a step, and retries it while the cluster is unavailable. The step's type determines `Reply`. */
  send<Reply = null>(step: RestoreStep): Promise<Reply>;
  split(at: string): Promise<void>;
}

export interface RestoreIntoOptions {
  /** Revision at which the restored store starts. It is raised if the target is already beyond it. */
  readonly revision: number;
  /**
   * Reports progress. `done` and `total` count bytes, or splits in the phase `splitting`. `total` is null while it is
   * unknown.
   */
  onProgress(phase: 'verifying' | 'splitting' | 'loading', done: number, total: number | null): void;
}

export interface Restored {
  readonly revision: number;
  readonly leases: number;
  /**
   * Whether authentication is enabled in the source. Null if the source has no users or roles, in which case the target
   * keeps its own.
   */
  readonly isAuthEnabled: boolean | null;
  /** The target's new retention setting. Absent if it has no setting, or had the same one. */
  readonly retention?: RetentionPolicy;
}

/** Summary of the source's contents. */
interface Contents {
  readonly sample: KeySample;
  readonly leases: number;
  readonly users: Users | null;
  /**
   * The source's retention setting. A source without one gets `'all'`, because its programs may rely on its history.
   */
  readonly retention: RetentionPolicy;
}

/**
 * Maximum size of a batch, which is one step of a group's state machine and must fit in a request. A larger row gets
 * its own batch.
 */
const BATCH_BYTES_MAX = 1024 * 1024;
const BATCH_RECORDS_MAX = 2_000;
/**
 * Safety margin of revisions, larger than an empty target can use between the check and the start of the restore. It is
 * only ten seconds of the revision clock, so that a target that was itself restored or recovered does not end up ahead
 * of that clock.
 */
const REVISION_MARGIN = 1_000_000;

export async function restoreInto(
  source: RestoreSource,
  destination: RestoreDestination,
  options: RestoreIntoOptions,
): Promise<Restored> {
  const check = { type: 'check', source: source.id } as const;
  const target = await destination.send<RestoreTarget>(check);
  const { sample, leases, users, retention } = await scan(source, target, options);
  const newSetting = target.retention && !equal(target.retention, retention) ? { retention } : {};
  const { pending } = target;
  const splitKeys = pending === null ? sample.splitKeys(target.shards, target.splitBytes) : [];
  for (const [index, key] of splitKeys.entries()) {
    options.onProgress('splitting', index, splitKeys.length);
    await destination.split(key);
  }
  const run = {
    revision: pending?.revision ?? Math.max(options.revision, target.revisionLimit + REVISION_MARGIN),
    run: (pending?.run ?? 0) + 1,
  };
  try {
    await destination.send({ type: 'begin', source: source.id, bounds: splitKeys, ...run });
    await load(source, destination, target, run, (bytes) => options.onProgress('loading', bytes, sample.bytes));
    await destination.send({ type: 'finish', ...run, users, ...newSetting });
  } catch (cause) {
    if (cause instanceof AdminError || !(cause instanceof Error)) throw cause;
    const remedy = 'The cluster refuses reads and writes until you run this command again';
    throw new AdminError(`the restore did not finish: ${cause.message}. ${remedy}`, { cause });
  }
  return { revision: run.revision, leases, isAuthEnabled: users?.isEnabled ?? null, ...newSetting };
}

/** Reads the whole source before anything changes, so that a malformed or oversized record is found first. */
async function scan(
  source: RestoreSource,
  target: RestoreTarget,
  { revision, onProgress }: RestoreIntoOptions,
): Promise<Contents> {
  const sample = new KeySample();
  let leases = 0;
  let users: Users | null = null;
  let retention: RetentionPolicy = 'all';
  for await (const record of source.records()) {
    if (record.type === 'lease') leases += 1;
    if (record.type === 'users' && record.users.users.size + record.users.roles.size > 0) users = record.users;
    if (record.type === 'retention') retention = record.policy;
    if (record.type !== 'key') continue;
    const { kv } = record;
    if (kv.key.length === 0 || kv.modRevision < 1 || kv.modRevision >= revision)
      throw new AdminError(`the backup has a malformed key at revision ${kv.modRevision}: use another backup`);
    const bytes = kv.key.length + kv.value.length;
    if (bytes > target.requestBytesMax) throw tooLarge(`the key ${quoteKey(kv.key)} and its value`, bytes, target);
    sample.add(kv.key, sizeOf(kv));
    onProgress('verifying', sample.bytes, null);
  }
  const usersBytes = users === null ? 0 : encodeStored(usersRowV6, users).length;
  if (usersBytes > target.requestBytesMax) throw tooLarge('the users and roles', usersBytes, target);
  return { sample, leases, users, retention };
}

function tooLarge(what: string, bytes: number, { requestBytesMax }: RestoreTarget): AdminError {
  return new AdminError(
    `${what} have ${bytes} bytes, but the target accepts ${requestBytesMax} in one request: restore into data ` +
      'directories with --data, or start the target with a larger --max-request-bytes',
  );
}

async function load(
  source: RestoreSource,
  destination: RestoreDestination,
  { requestBytesMax }: RestoreTarget,
  run: RestoreRun,
  onLoaded: (bytes: number) => void,
): Promise<void> {
  const batchBytesMax = Math.min(BATCH_BYTES_MAX, requestBytesMax);
  let rows: [string, Uint8Array][] = [];
  let leases: [bigint, number][] = [];
  let [batch, batchBytes, loadedBytes] = [0, 0, 0];
  const flush = async (): Promise<void> => {
    batch += 1;
    await destination.send({ type: 'load', ...run, batch, rows, leases });
    loadedBytes += batchBytes;
    onLoaded(loadedBytes);
    [rows, leases, batchBytes] = [[], [], 0];
  };
  onLoaded(0);
  for await (const record of source.records()) {
    if (record.type === 'users' || record.type === 'retention') continue;
    const bytes = record.type === 'key' ? sizeOf(record.kv) : 0;
    const records = rows.length + leases.length;
    if (records === BATCH_RECORDS_MAX || (records > 0 && batchBytes + bytes > batchBytesMax)) await flush();
    if (record.type === 'lease') leases.push([record.id, record.ttlSeconds]);
    else rows.push([rowKey(record.kv.modRevision, record.sub), KeyValue.encode(record.kv)]);
    batchBytes += bytes;
  }
  await flush();
}

function sizeOf({ key, value }: KeyValue): number {
  return ROW_KEY_BYTES + key.length + value.length;
}

export function connectDestination(
  endpoints: readonly string[],
  options: ConnectOptions,
): RestoreDestination & AsyncDisposable {
  const backend = connectBackend(endpoints, { ...options, timeoutMs: STEP_TIMEOUT_MS });
  const shards = new Shards(endpoints, options, { onProgress: () => {}, onObstacle: () => {} });
  return {
    send: (step) => retryStep(() => sendStep(backend, shardsService.restore, restoreStepV7, step)),
    split: (at) => retryStep(() => shards.change({ type: 'split', at })),
    [Symbol.asyncDispose]: async () => {
      await Promise.all([backend.close(), shards[Symbol.asyncDispose]()]);
    },
  };
}
