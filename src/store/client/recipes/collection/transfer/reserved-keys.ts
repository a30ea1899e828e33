import { INDEXES_PREFIX } from '../../../../api/index-keys.ts';

const OWNERS: readonly (readonly [prefix: string, owner: string])[] = [
  ['_coterie/', "Coterie's own keys"],
  ['queue/', 'queues'],
  ['cron/', 'crons'],
  ['limiter/', 'rate limiters'],
  ['topic/', 'topics'],
];

/**
 * Returns what a key or a prefix is reserved for, or null if it may be an entry. Such keys refer to each other, to
 * revisions and to leases, so only a backup restores them correctly.
 */
export function reservedFor(key: string): string | null {
  if (key.includes(`/${INDEXES_PREFIX}`)) return 'the indexes of a namespace';
  return OWNERS.find(([prefix]) => key.startsWith(prefix))?.[1] ?? null;
}
