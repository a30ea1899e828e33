import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { GrantedLease } from '../../api/lease_pb.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import { WireError } from '../../api/wire.ts';
import { USERS_ROW } from '../../machine/auth/auth.ts';
import { type Users, usersRowV6 } from '../../machine/auth/users.ts';
import { LEASE_PREFIX, leaseRow } from '../../machine/lease/leases.ts';
import { ROWS, rowKey, rowPosition } from '../../machine/mvcc/row.ts';
import type { Page } from '../../machine/portable-state.ts';
import { retentionRow } from '../../machine/retention-row.ts';
import { type Backup, BackupError, hasDeadlines, type OnProgress, readPages } from './backup-file.ts';
import type { InitialState } from './initial-state.ts';
import { decodeSavedRetention } from './saved-retention.ts';

export type RestoreRecord =
  /**
   * One version of a key, or a deletion if `kv.version` is 0. `sub` is its position within its revision. The versions
   * of one key must come oldest first. Only the last is kept.
   */
  | { readonly type: 'key'; readonly kv: KeyValue; readonly sub: number }
  | { readonly type: 'lease'; readonly id: bigint; readonly ttlSeconds: number }
  | { readonly type: 'users'; readonly users: Users }
  | { readonly type: 'retention'; readonly policy: RetentionPolicy };

/** The source's replicated clock, to which its key deadlines refer. */
export interface SourceClock {
  readonly timeMs: number;
  /** Whether `shards grow` has converted the deadlines to leases as of `timeMs`. Default: false. */
  readonly isStopped?: boolean;
  /**
   * Whether `timeMs` belongs to a later revision than the restored one, because a backup file has no times for its
   * history. Default: false.
   */
  readonly isOfLaterRevision?: boolean;
}

/** The data to restore, in any file format. */
export interface RestoreSource {
  /** Identifier of the contents, such as their checksum. An interrupted restore resumes only with the same id. */
  readonly id: string;
  /**
   * The source's clock, or absent or null for a source without deadlines. If it has a clock, only a plain restore may
   * skip `convertRecords`.
   */
  readonly clock?: SourceClock | null;
  /** Reads all records from the start. A restore calls it once for each pass or directory. */
  records(): AsyncIterable<RestoreRecord>;
}

/** The versions of the keys, back to a compaction. */
export interface KeyHistory extends Pick<RestoreSource, 'records'> {
  /** Oldest revision whose state is complete. All later revisions are complete too. */
  readonly oldestRevision: number;
}

/** Reads a backup file. Its tokens, alarms and compaction progress belong to the old cluster, and are left out. */
export function backupSource(backup: Backup): RestoreSource {
  async function* records(): AsyncGenerator<RestoreRecord> {
    for await (const page of readPages(backup)) {
      for (const [key, row] of page) {
        const record = decodeBackupRecord(backup, key, row);
        if (record !== null) yield record;
      }
    }
  }
  return { id: backup.sha256, clock: hasDeadlines(backup) ? { timeMs: backup.timeMs } : null, records };
}

function decodeBackupRecord({ file }: Backup, key: string, row: Uint8Array): RestoreRecord | null {
  try {
    return decodeRecord(key, row);
  } catch (error) {
    throw explainMalformedRow(error, file);
  }
}

/** Returns null for a row that holds no key, lease, users or retention setting. */
export function decodeRecord(key: string, row: Uint8Array): RestoreRecord | null {
  if (key.startsWith(ROWS)) return { type: 'key', kv: KeyValue.decode(row), sub: rowPosition(key).sub };
  if (key === USERS_ROW) return { type: 'users', users: decodeRow(usersRowV6, key, row) };
  const policy = decodeSavedRetention(key, row);
  if (policy !== null) return { type: 'retention', policy };
  if (!key.startsWith(LEASE_PREFIX)) return null;
  const id = BigInt.asIntN(64, BigInt(`0x${key.slice(LEASE_PREFIX.length)}`));
  return { type: 'lease', id, ttlSeconds: GrantedLease.decode(row).ttlSeconds };
}

/** Wraps an error of `decodeRecord` in a `BackupError`. Returns any other error unchanged. */
export function explainMalformedRow(error: unknown, file: string): unknown {
  if (!(error instanceof WireError || error instanceof SyntaxError)) return error;
  return new BackupError('backupDamaged', `"${file}" has a malformed row (${error.message}): use another backup`);
}

/** Converts records without deadlines to the rows of a data directory. */
export function stateOf(source: RestoreSource): InitialState {
  async function* pages(onProgress: OnProgress): AsyncGenerator<Page> {
    let bytes = 0;
    for await (const record of source.records()) {
      const row = encodeRecord(record);
      yield [row];
      bytes += row[1].length;
      onProgress('loading', bytes, null);
    }
  }
  return { id: source.id, timeMs: 0, pages };
}

export function encodeRecord(record: RestoreRecord): Page[number] {
  switch (record.type) {
    case 'key':
      return [rowKey(record.kv.modRevision, record.sub), KeyValue.encode(record.kv)];
    case 'lease':
      // Use slot 1, because in a revocation slot 0 matches any grant of the id.
      return leaseRow(record.id, { ttlSeconds: record.ttlSeconds, grantedAt: 1 });
    case 'users':
      return [USERS_ROW, encodeStored(usersRowV6, record.users)];
    case 'retention':
      return retentionRow(record.policy);
    default:
      return record satisfies never;
  }
}
