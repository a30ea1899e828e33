/**
 * Merges three versions of an entry, part by part: `stored` is its JSON, `before` is the schema's output for that, and
 * `after` is the result of the change. It never runs the schema. `merge-update.ts` has the rules, and chooses what to keep.
 */
import { earlierPositions, isSelectionOf, sourcesOf } from './element-matching.ts';
import type { ElementOrigins, Origin } from './element-origins.ts';
import { isUntouched, type ReplacedParts } from './fallbacks.ts';
import {
  asArray,
  contradicts,
  type Fields,
  hasUnknown,
  isFields,
  isPrimitive,
  isSame,
  isUnsafeInteger,
} from './json-parts.ts';

export interface MergeHooks {
  /** The schema turns its own output into a different value of the same type. */
  onRepeatedTransform(): void;
  /** An array element had unknown fields, and the result has a new element that may be a copy of it. */
  onUnmatchedElement(): void;
}

/** What a merge takes from the stored value. */
export interface Kept {
  /** Whether to keep a field with this name that the change never saw. */
  field(name: string): boolean;
  /** Whether to keep a value that the schema has replaced. The path omits the positions in arrays. */
  replaced(path: string): boolean;
}

export const KEEP_ALL: Kept = { field: () => true, replaced: () => true };
const NO_ORIGIN: Origin = { stored: undefined, before: undefined };

interface MergeContext {
  readonly origins: ElementOrigins;
  readonly replacedParts: ReplacedParts;
  /** Whether the schema's output can be stored as it is. If so, defaults and converted shapes are written. */
  readonly isIdempotent: boolean;
  readonly hooks: MergeHooks;
}

/** Returns `after`, with the stored parts that `kept` allows. */
export function threeWayMerge(origin: Origin, after: unknown, kept: Kept, context: MergeContext): unknown {
  return new Merge(kept, context).of(origin, after, '');
}

class Merge {
  readonly #kept: Kept;
  readonly #context: MergeContext;

  constructor(kept: Kept, context: MergeContext) {
    this.#kept = kept;
    this.#context = context;
  }

  of(here: Origin, after: unknown, path: string): unknown {
    const { origins, replacedParts, isIdempotent } = this.#context;
    // An element may have come from another array.
    const origin = origins.of(after) ?? here;
    const { stored, before } = origin;
    if (!isIdempotent && isSame(before, after)) return stored;
    const fallback = replacedParts.get(stored);
    const isLeftAlone = fallback
      ? isUntouched(fallback, after)
      : isReplacedPrimitive(origin) && Object.is(before, after);
    if (isLeftAlone && this.#kept.replaced(path)) return stored;
    if (fallback && contradicts(before, stored)) return this.#changedFallback(origin, after, path);
    return this.#parts(origin, after, path);
  }

  /**
   * A changed fallback takes nothing from the stored part. But a valid part can equal its fallback through the fallbacks
   * of its own fields. That is so if the schema accepts the change together with all the values that these hide.
   */
  #changedFallback(origin: Origin, after: unknown, path: string): unknown {
    if (isSame(origin.before, after)) return after;
    const merged = new Merge(KEEP_ALL, this.#context).#parts(origin, after, path);
    if (contradicts(after, merged) && this.#kept.replaced(`${path}.*`)) return merged;
    // Elements that have come from another array still keep their stored form.
    return Array.isArray(after) ? this.#parts(NO_ORIGIN, after, path) : after;
  }

  #parts({ stored, before }: Origin, after: unknown, path: string): unknown {
    if (isFields(stored) && isFields(before) && isFields(after)) return this.#fields(stored, before, after, path);
    return Array.isArray(after) ? this.#elements(asArray(stored), asArray(before), after, `${path}[]`) : after;
  }

  #fields(stored: Fields, before: Fields, after: Fields, path: string): Fields {
    const known = Object.entries(after).map(([name, part]) => {
      const origin = Object.hasOwn(before, name) ? { stored: stored[name], before: before[name] } : NO_ORIGIN;
      return [name, this.of(origin, part, `${path}.${name}`)];
    });
    const unknown = Object.entries(stored).filter(
      ([name]) => !Object.hasOwn(before, name) && !Object.hasOwn(after, name) && this.#kept.field(name),
    );
    return Object.fromEntries([...known, ...unknown]);
  }

  #elements(stored: unknown[], before: unknown[], after: unknown[], path: string): unknown[] {
    // The schema has at most sorted or filtered these elements, so their positions say nothing about their sources.
    if (isSelectionOf(stored, before))
      return after.map((element) => this.of({ stored: element, before: element }, element, path));
    const { origins, isIdempotent, hooks } = this.#context;
    const sources = sourcesOf(stored, before);
    const known = after.map((element) => {
      const origin = origins.of(element);
      return origin && before.indexOf(origin.before);
    });
    const positions = earlierPositions({ sources, before, after, known, isIdempotent });
    const matched = new Set(positions);
    const isDropped = (source: unknown, at: number): boolean => !matched.has(at) && hasUnknown(source, before[at]);
    if (matched.has(undefined) && sources.some(isDropped)) hooks.onUnmatchedElement();
    return after.map((element, index) => {
      const at = positions[index];
      const isNew = at === undefined || sources[at] === undefined;
      return this.of(isNew ? NO_ORIGIN : { stored: sources[at], before: before[at] }, element, path);
    });
  }
}

function isReplacedPrimitive({ stored, before }: Origin): boolean {
  if (stored === before || !isPrimitive(stored) || !isPrimitive(before)) return false;
  return typeof stored === typeof before || isUnsafeInteger(stored);
}
