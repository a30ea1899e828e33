/**
 * The stored history retention setting. `server/maintenance/retention-setting.ts` explains which stores have this row.
 */
import { number, optional, or, record, type Schema } from '../../kernel/data/schema.ts';
import { decodeRow, encodeStored } from '../../kernel/data/stored.ts';
import type { View } from '../../kernel/storage/storage.ts';
import type { RetentionPolicy } from '../api/member-status.ts';

/** Key of the setting's row. It is outside the prefixes that backups copy; see `backup/file/saved-retention.ts`. */
const RETENTION_ROW = 'gretention';

const periodV12 = record<{ readonly seconds: number; readonly revisionsMin?: number }>({
  seconds: ['seconds', number],
  revisionsMin: ['revisionsMin', optional(number)],
});
const countV12 = record<{ readonly revisions: number }>({ revisions: ['revisions', number] });
const isCount = (value: unknown): boolean => typeof value === 'object' && value !== null && 'revisions' in value;

export const retentionV12: Schema<RetentionPolicy> = or<Exclude<RetentionPolicy, 'all'>, 'all'>(
  {
    check: (stored, unknownFields) => (isCount(stored) ? countV12 : periodV12).check(stored, unknownFields),
    load: (stored) => (isCount(stored) ? countV12 : periodV12).load(stored),
    save: (policy) => ('revisions' in policy ? countV12.save(policy) : periodV12.save(policy)),
    isVerbatim: false,
  },
  'all',
);

export function retentionIn(storage: View): RetentionPolicy | null {
  const row = storage.get(RETENTION_ROW);
  return row === undefined ? null : decodeRow(retentionV12, RETENTION_ROW, row);
}

export function retentionRow(policy: RetentionPolicy): readonly [key: string, value: Uint8Array] {
  return [RETENTION_ROW, encodeStored(retentionV12, policy)];
}
