/**
 * Keeps a watch with `previous` from showing an update as a creation.
 *
 * A compaction at a revision keeps that revision's events, but discards the values that they replaced. The store then
 * sends these events without a previous value, as etcd does. The same happens to buffered events that are compacted
 * before they are sent.
 */
import { toByteString } from '../../api/byte-string.ts';
import type { Event } from '../../api/watch_pb.ts';

/**
 * Returns the first revision in which an event has lost its previous value, or null.
 * @param deliveredCount  number of events at the start that the caller has received before
 */
export function revisionWithoutPrevious(events: readonly Event[], deliveredCount: number): number | null {
  /**
   * Keys created within a revision. If the same transaction deletes such a key, that delete rightly has no previous
   * value.
   */
  const created = new Set<string>();
  for (const [index, { type, kv, previous }] of events.entries()) {
    if (kv === null || previous !== null) continue;
    const id = `${kv.modRevision}/${toByteString(kv.key)}`;
    if (type === 'put' && kv.createRevision === kv.modRevision) created.add(id);
    else if (index >= deliveredCount && !(type === 'delete' && created.has(id))) return kv.modRevision;
  }
  return null;
}
