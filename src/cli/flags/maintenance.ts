import { ANY_DURATION } from '../../kernel/duration.ts';
import type { RetentionPolicy } from '../../store/api/member-status.ts';
import type { MaintenanceOptions } from '../../store/server/maintenance/maintenance.ts';
import { type Arguments, wholeNumber } from '../arguments.ts';
import type { Flag } from '../command.ts';
import { parseDuration, SECOND_MS } from '../values/duration.ts';

export const MAINTENANCE_FLAGS: Readonly<Record<string, Flag>> = {
  'keep-history': {
    value: 'TIME|N|all',
    help: "Compact history older than TIME, or than N revisions (default: the store's setting; 1d for a new store)",
  },
  quota: {
    value: 'SIZE',
    help: 'Raise the NOSPACE alarm and reject writes above this data size, such as 2GiB (default: no limit)',
  },
  'hash-check-interval': {
    value: 'TIME',
    help: 'Pause between comparisons of the replicas, or 0s to turn them off (default: adaptive, from 4s)',
  },
};

export function parseMaintenance(given: Arguments): MaintenanceOptions {
  const history = given.text('keep-history');
  return {
    keepHistory: history === undefined ? undefined : parseHistory(history),
    quotaBytes: given.bytes('quota', { min: 1 }),
    hashCheckIntervalMs: given.duration('hash-check-interval', { ...ANY_DURATION, minMs: 0 }),
  };
}

function parseHistory(typed: string): RetentionPolicy {
  if (typed.trim() === 'all') return 'all';
  if (!/^\d+$/.test(typed.trim())) return { seconds: parseDuration(typed, '--keep-history', ANY_DURATION) / SECOND_MS };
  return { revisions: wholeNumber(typed, '--keep-history', { min: 1, max: Number.MAX_SAFE_INTEGER }) };
}
