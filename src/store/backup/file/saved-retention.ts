/**
 * The retention setting in a backup file. It is saved under a key that a store never reads, and that backups never
 * copy. Release 0.10 restores every row as it is, so its restore gives a store without a setting, and neither an
 * upgrade nor a further backup brings the setting back.
 */
import { decodeRow, encodeStored } from '../../../kernel/data/stored.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Page } from '../../machine/portable-state.ts';
import { retentionV12 } from '../../machine/retention-row.ts';

const SAVED_RETENTION_ROW = 'gsavedRetention';

export function savedRetentionRow(policy: RetentionPolicy): Page[number] {
  return [SAVED_RETENTION_ROW, encodeStored(retentionV12, policy)];
}

/** Decodes the saved retention setting. Returns null for any other row. */
export function decodeSavedRetention(key: string, row: Uint8Array): RetentionPolicy | null {
  return key === SAVED_RETENTION_ROW ? decodeRow(retentionV12, key, row) : null;
}
