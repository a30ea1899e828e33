/**
 * The retention setting in a backup file. Its key is not the one that a store reads, and backups never copy it. 0.10
 * restores every row as it is, so it gives a store without a setting, which an upgrade or a further backup cannot revive.
 */
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Page } from '../../machine/portable-state.ts';
import { retentionV12 } from '../../machine/retention-row.ts';

const SAVED_RETENTION_ROW = 'gsavedRetention';

export function savedRetentionRow(policy: RetentionPolicy): Page[number] {
  return [SAVED_RETENTION_ROW, encodeStored(retentionV12, policy)];
}

/** Returns null for any other row. */
export function decodeSavedRetention(key: string, row: Uint8Array): RetentionPolicy | null {
  return key === SAVED_RETENTION_ROW ? decodeRow(retentionV12, key, row) : null;
}
