/** Matches the array elements and new objects in an update's result to the stored objects that they derive from. */
import { type Fields, isFields, ownField, snapshot } from '../json-parts.ts';
import { hasHiddenParts, hidesValues, type StoredPart } from './stored-parts.ts';

type Origins = (StoredPart | undefined)[];

/**
 * Finds the stored origin of each array element after an update: by identity or spread, else by `id`, else by equality.
 * Other elements are new. Returns null if the match is ambiguous for an element with stored values that the update
 * callback cannot see.
 * @param followed  the origins already known by identity or spread
 */
export function originsOf(stored: readonly StoredPart[], after: readonly unknown[], followed: Origins): Origins | null {
  const byId = Map.groupBy(stored, ({ seen }) => idOf(seen));
  const hasOwnId = (element: unknown): boolean =>
    idOf(element) !== undefined && byId.get(idOf(element))?.[1] === undefined;
  const certain = followed.map(
    (origin, at) => origin ?? (hasOwnId(after[at]) ? byId.get(idOf(after[at]))?.[0] : undefined),
  );
  const origins = withEqualElements(stored, after, certain);
  if (origins === null) return null;

  // The callback may have copied and changed an element that seems removed. The copy could also equal another element
  // by chance.
  const gone = [...new Set(stored).difference(new Set(origins))].filter(({ seen }) => isFields(seen));
  const hasNew = origins.some((origin, at) => origin === undefined && isFields(after[at]) && !hasOwnId(after[at]));
  const moved = origins.filter((origin, at) => origin !== certain[at] && origin !== stored[at]);
  if (!hasNew || gone.length === 0) return origins;
  if ([...gone, ...moved].some(hidesValues)) return null;
  // Match a new element to the removed one at its position. That one has no hidden values, but shows which fields are
  // computed or decoded.
  const unused = new Set<StoredPart | undefined>(gone);
  return origins.map((origin, at) => origin ?? (unused.has(stored[at]) ? stored[at] : undefined));
}

function withEqualElements(stored: readonly StoredPart[], after: readonly unknown[], certain: Origins): Origins | null {
  const origins = [...certain];
  const candidates = Map.groupBy(new Set(stored).difference(new Set(certain)), ({ seen }) => contentsOf(seen));
  const unmatched = origins.keys().filter((at) => origins[at] === undefined);
  for (const [contents, positions] of Map.groupBy(unmatched, (at) => contentsOf(snapshot(after[at])))) {
    const equal = new Set<StoredPart | undefined>(candidates.get(contents));
    const haveStayed = stored.length === after.length && positions.every((at) => equal.has(stored[at]));
    const chosen = haveStayed ? positions.map((at) => stored[at]) : [...equal];
    // Ambiguous: some of these equal-looking elements were removed, and their hidden stored values differ.
    if (chosen.length > positions.length && chosen.some(hidesValues) && differ(chosen)) return null;
    for (const [nth, at] of positions.entries()) origins[at] = chosen[nth];
  }
  return origins;
}

function differ(parts: Origins): boolean {
  return new Set(parts.map((part) => JSON.stringify(part?.stored))).size > 1;
}

/**
 * Whether an object has a different `id` than the stored object at its position, and so must not inherit that object's
 * hidden values.
 */
export function isReplaced(stored: StoredPart | undefined, after: unknown): boolean {
  const [old, id] = [idOf(stored?.seen), idOf(after)];
  return old !== undefined && id !== undefined && old !== id && hidesValues(stored);
}

/**
 * Returns a removed object that has fields hidden by the schema, if one of the `added` objects may be a deep copy of
 * it.
 */
export function findCopied(removed: readonly StoredPart[], added: readonly Fields[]): StoredPart | undefined {
  const hiding = removed.filter((part) => isFields(part.seen) && hasHiddenParts(part));
  if (hiding.length === 0) return undefined;
  const identityOf = (value: unknown): string | undefined => idOf(value) ?? contentsOf(snapshot(value));
  const byIdentity = Map.groupBy(added, identityOf);
  return hiding.find(({ seen }) =>
    byIdentity.get(identityOf(seen))?.some((copy) => Object.keys(Object(seen)).every((name) => name in copy)),
  );
}

function idOf(element: unknown): string | undefined {
  return contentsOf(snapshot(ownField(element, 'id')));
}

/** Serializes a snapshot, whatever the order of its fields. */
function contentsOf(value: unknown): string | undefined {
  return JSON.stringify(value, (_, part) => {
    if (typeof part === 'bigint') return `${part}n`;
    return isFields(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part;
  });
}
