import { INDEXES_PREFIX } from '../../../api/index-keys.ts';
import { RESERVED_PREFIXES } from '../../names.ts';

/**
 * Returns what a key or a prefix is reserved for, or null if it may be an entry. Such keys refer to each other, to
 * revisions and to leases, so only a backup restores them correctly.
 */
export function reservedFor(key: string): string | null {
  if (key.includes(`/${INDEXES_PREFIX}`)) return 'the indexes of a namespace';
  for (const [prefix, owner] of RESERVED_PREFIXES) if (key.startsWith(prefix)) return owner;
  return null;
}
