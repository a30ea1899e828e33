/**
 * Keeps a watch with `previous` from showing an update as a creation.
 *
 * A compaction at a revision keeps that revision's events, but discards the values that they replaced. The store then
 * sends these events without a previous value, as etcd does. So it does for buffered events that a compaction overtakes.
 */
import { toByteString } from '../../api/byte-string.ts';
import type { Event } from '../../api/watch_pb.ts';

/**
 * Returns the first revision in which an event has lost its previous value, or null.
 * @param deliveredCount  number of events at the start that the caller has received before
 */
export function revisionWithoutPrevious(events: readonly Event[], deliveredCount: number): number | null {
  /** A transaction can create a key and delete it again. That delete has no previous value either. */
  const created = new Set<string>();
  for (const [index, { type, kv, previous }] of events.entries()) {
    if (kv === null || previous !== null) continue;
    const id = `${kv.modRevision}/${toByteString(kv.key)}`;
    if (type === 'put' && kv.createRevision === kv.modRevision) created.add(id);
    else if (index >= deliveredCount && !(type === 'delete' && created.has(id))) return kv.modRevision;
  }
  return null;
}
