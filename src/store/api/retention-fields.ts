/** Converts a retention policy to and from the fields of a status response. */
import type { StatusResponse } from './maintenance_pb.ts';
import type { RetentionPolicy } from './member-status.ts';

type Fields = Pick<
  StatusResponse,
  'keepHistoryMs' | 'keepHistoryRevisions' | 'keepHistoryRevisionsMin' | 'keepsAllHistory'
>;

export function retentionFields(policy: RetentionPolicy | undefined): Fields {
  const none = { keepHistoryMs: 0, keepHistoryRevisions: 0, keepHistoryRevisionsMin: 0, keepsAllHistory: false };
  if (policy === undefined) return none;
  if (policy === 'all') return { ...none, keepsAllHistory: true };
  if ('revisions' in policy) return { ...none, keepHistoryRevisions: policy.revisions };
  return {
    ...none,
    keepHistoryMs: Math.round(policy.seconds * 1000),
    keepHistoryRevisionsMin: policy.revisionsMin ?? 0,
  };
}

export function retentionOf(fields: Fields): RetentionPolicy | undefined {
  const { keepHistoryMs, keepHistoryRevisions: revisions, keepHistoryRevisionsMin: revisionsMin } = fields;
  if (fields.keepsAllHistory) return 'all';
  if (revisions > 0) return { revisions };
  return keepHistoryMs > 0 ? { seconds: keepHistoryMs / 1000, ...(revisionsMin > 0 && { revisionsMin }) } : undefined;
}
