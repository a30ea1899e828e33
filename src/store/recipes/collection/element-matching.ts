/** Matches array elements by their contents: stored ones with the schema's output, and that with an update's result. */
import { asJson, contradicts, type Fields, isFields, isPrimitive, isSame, isUnsafeInteger } from './json-parts.ts';

/** Returns the stored element, if any, behind each element of the output. The schema may have sorted or filtered. */
export function sourcesOf(stored: readonly unknown[], output: readonly unknown[]): unknown[] {
  return output.map((element, at) => {
    const samePlace = stored.length === output.length ? stored[at] : undefined;
    if (!isFields(element) || agrees(samePlace, element)) return samePlace;
    return movedWithLongId(element, samePlace) ?? movedWithIdentity(element, samePlace) ?? samePlace;
  });

  /** Neighbouring 64-bit ids round to the same number, so only the other fields distinguish such elements. */
  function movedWithLongId(element: Fields, samePlace: unknown): unknown {
    if (!Object.values(element).some(isUnsafeInteger)) return undefined;
    const isRearranged = samePlace === undefined || output.some((other) => agrees(samePlace, other));
    return isRearranged ? stored.find((source) => agrees(source, element)) : undefined;
  }

  function movedWithIdentity(element: Fields, samePlace: unknown): unknown {
    const isAlike = hasIdentityOf(element);
    if (isAlike(samePlace)) return undefined;
    // A fallback can make an element look like another one, which is then still in its own place.
    const hasMoved = samePlace === undefined || stored.some((source, at) => isAlike(source) && !isAlike(output[at]));
    return hasMoved ? stored.find(isAlike) : undefined;
  }
}

interface ChangedArray {
  /** The stored form of each element of `before`. */
  readonly sources: readonly unknown[];
  readonly before: readonly unknown[];
  readonly after: readonly unknown[];
  /** The result for the elements whose origin is known, with -1 for those from another array. */
  readonly known: readonly (number | undefined)[];
  /** Whether an unmatched element can be stored as it is. If not, a guess is better than a repeated transform. */
  readonly isIdempotent: boolean;
}

/** Returns the position in `before` of each element of `after`, or undefined if the element is new or ambiguous. */
export function earlierPositions({
  sources,
  before,
  after,
  known,
  isIdempotent,
}: ChangedArray): (number | undefined)[] {
  const positions = [...known];
  const taken = new Set(known);
  const free = new Set(before.keys().filter((at) => !taken.has(at)));
  const unmatched = () => after.keys().filter((at) => positions[at] === undefined);

  if (before.length === after.length)
    match((element, at) => (free.has(at) && isSame(before[at], element) ? at : undefined));
  if (isIdempotent) excludeAmbiguous(textOf);
  match((element) => free.values().find((at) => isSame(before[at], element)));
  if (isIdempotent) excludeAmbiguous((element) => textOf(Object.fromEntries(identityOf(element))));
  match(findByIdentity);
  return positions;

  function match(find: (element: unknown, at: number) => number | undefined): void {
    for (const at of unmatched()) {
      const position = find(after[at], at);
      positions[at] = position;
      if (position !== undefined) free.delete(position);
    }
  }

  /** If elements look alike but hide different values, and some were removed, nothing shows which ones remain. */
  function excludeAmbiguous(keyOf: (element: unknown) => string): void {
    const remaining = Map.groupBy(unmatched(), (at) => keyOf(after[at]));
    for (const [key, group] of Map.groupBy(free, (at) => keyOf(before[at]))) {
      const isReduced = (remaining.get(key) ?? group).length < group.length;
      if (!isReduced || new Set(group.map((at) => keyOf(sources[at]))).size === 1) continue;
      for (const at of group) if (contradicts(before[at], sources[at])) free.delete(at);
    }
  }

  /** An element that is stored with an identity rules out those that only show it because of a fallback. */
  function findByIdentity(element: unknown): number | undefined {
    const isAlike = hasIdentityOf(element);
    const isStored = sources.some((source, at) => isAlike(source) && isAlike(before[at]));
    return free.values().find((at) => isAlike(before[at]) && (!isStored || isAlike(sources[at])));
  }
}

/** Whether each element of the output is another one of the stored elements. */
export function isSelectionOf(stored: readonly unknown[], output: readonly unknown[]): boolean {
  const unused = Map.groupBy(stored, (element) => element);
  return output.every((element) => unused.get(element)?.pop() !== undefined);
}

/** Whether the primitive fields that both have are equal. */
function agrees(source: unknown, element: unknown): boolean {
  if (!isFields(source) || !isFields(element)) return false;
  return Object.entries(source).every(
    ([name, part]) => !isPrimitive(part) || !(name in element) || element[name] === part,
  );
}

/** The fields that identify an element: its `id` or, if it has none, its strings. */
function identityOf(element: unknown): [name: string, value: unknown][] {
  if (!isFields(element)) return [];
  return 'id' in element
    ? [['id', element['id']]]
    : Object.entries(element).filter(([, part]) => typeof part === 'string');
}

function hasIdentityOf(element: unknown): (other: unknown) => boolean {
  const identity = identityOf(element);
  return (other) => identity.length > 0 && identity.every(([name, part]) => Object(other)[name] === part);
}

/** Serializes a value for grouping, whatever the order of its own fields. */
function textOf(value: unknown): string {
  const parts = isFields(value)
    ? Object.keys(value)
        .sort()
        .map((name) => [name, value[name]])
    : value;
  return JSON.stringify(asJson(parts));
}
