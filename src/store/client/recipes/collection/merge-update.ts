/**
 * Decides what `update` stores. The change sees the schema's output, which is not what is stored: the schema may have
 * dropped fields that a newer version of the program wrote, and transformed others. So this is a three-way merge of
 * the stored JSON, the output before the change, and the change's result:
 *
 * - A field that the change never saw is kept, unless keeping it alters what the schema makes of the result.
 * - A part that the change left alone keeps its stored form, so that no transform is applied to it twice.
 * - So does a part that the schema has replaced with a fallback of the same type, such as a new member of an enum.
 *   For an array or an object, the change must return the fallback itself: an equal one may be meant to clear the part.
 * - So does a 64-bit integer that the schema has converted, because the schema saw it rounded.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaResult } from '../standard-schema.ts';
import { earlierPositions, isSelectionOf, sourcesOf } from './element-matching.ts';
import type { ElementOrigins, Origin } from './element-origins.ts';
import { isUntouched, type ReplacedParts } from './fallbacks.ts';
import {
  asArray,
  contradicts,
  differingFields,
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

interface MergeSchema {
  readonly replacedParts: ReplacedParts;
  /** Runs the schema on a new copy of the stored JSON. */
  parseStored(): Promise<SchemaResult<unknown>>;
  /** Like `tryParse`. */
  readBack(value: unknown): Promise<{ readonly value: unknown } | null>;
}

/** What a merge takes from the stored value. */
interface Kept {
  /** Whether to keep a field with this name that the change never saw. */
  field(name: string): boolean;
  /** Whether to keep a value that the schema has replaced. The path omits the positions in arrays. */
  replaced(path: string): boolean;
}

type NameFilter = (name: string) => boolean;
/** Merges, and keeps the stored parts whose names or paths pass the filter. */
type Keeping = (isKept: NameFilter) => unknown;

const KEEP_ALL: Kept = { field: () => true, replaced: () => true };
const NO_ORIGIN: Origin = { stored: undefined, before: undefined };

interface MergeContext {
  readonly origins: ElementOrigins;
  readonly replacedParts: ReplacedParts;
  /** Whether the schema's output can be stored as it is. If so, defaults and converted shapes are written. */
  readonly isIdempotent: boolean;
  readonly hooks: MergeHooks;
}

/** Runs `change`, whose argument `origins` follows, and returns what to store in place of `json`. */
export async function mergeUpdate(
  json: unknown,
  origins: ElementOrigins,
  change: () => unknown,
  schema: MergeSchema,
  hooks: MergeHooks,
): Promise<unknown> {
  const { readBack, replacedParts } = schema;
  const { before } = origins;
  const again = await readBack(before);
  const isIdempotent = again !== null && isDeepStrictEqual(again.value, before);
  if (again !== null && !isIdempotent) hooks.onRepeatedTransform();

  origins.follow(isIdempotent);
  const after = await change();
  const context = { origins, replacedParts, isIdempotent, hooks };
  const merge = (kept: Kept) => new Merge(kept, context).of({ stored: json, before }, after, '');
  const complete = merge(KEEP_ALL);
  const actual = await readBack(complete);
  if (actual !== null && isSame(actual.value, after)) return complete;

  const field = await harmlessFields((each) => merge({ field: each, replaced: () => false }), readBack);
  // A replaced value may take effect after the change, as when the schema caps it at another field.
  const keeping: Keeping = (replaced) => merge({ field, replaced });
  const { withNone, names } = keepingNone(keeping);
  return keeping(await keepGreedily(names, (kept) => readAlike(schema, before, keeping(kept), withNone)));
}

/**
 * Whether the schema has the same output for two values, apart from generated fields such as the current time.
 * @param before  an earlier output for the stored JSON
 */
async function readAlike(schema: MergeSchema, before: unknown, a: unknown, b: unknown): Promise<boolean> {
  if (isSame(a, b)) return true;
  const [first, second] = [await schema.readBack(a), await schema.readBack(b)];
  if (first === null || second === null) return false;
  const differing = differingFields(first.value, second.value);
  if (differing.length === 0) return true;
  const now = await schema.parseStored();
  const generated = new Set([
    ...(now.issues === undefined ? differingFields(before, now.value) : []),
    ...differingFields(second.value, (await schema.readBack(b))?.value),
  ]);
  return differing.every((path) => generated.has(path));
}

/** Finds the unknown fields that can be kept. The schema may read some of them after all, as under an old name. */
async function harmlessFields(keeping: Keeping, readBack: MergeSchema['readBack']): Promise<NameFilter> {
  const { withNone, names } = keepingNone(keeping);
  const expected = names.length === 0 ? null : await readBack(withNone);
  if (expected === null) return () => false;
  const actual = await readBack(keeping(() => true));
  if (isDeepStrictEqual(actual, expected)) return () => true;
  // A default such as a random id differs each time, so the comparison says nothing.
  if (actual !== null && !isDeepStrictEqual(await readBack(withNone), expected)) return () => true;
  return await keepGreedily(names, async (kept) => isDeepStrictEqual(await readBack(keeping(kept)), expected));
}

/** Returns the merge that keeps nothing, and the names that it could have kept. */
function keepingNone(keeping: Keeping): { withNone: unknown; names: string[] } {
  const names = new Set<string>();
  const withNone = keeping((name) => {
    names.add(name);
    return false;
  });
  return { withNone, names: [...names] };
}

/** Finds names that are harmless together. Each test runs the schema, so it bisects in place of testing each name. */
async function keepGreedily(names: string[], isHarmless: (kept: NameFilter) => Promise<boolean>): Promise<NameFilter> {
  let harmless = new Set<string>();
  const add = async (group: string[]): Promise<void> => {
    const attempt = new Set([...harmless, ...group]);
    if (await isHarmless((name) => attempt.has(name))) {
      harmless = attempt;
    } else if (group.length > 1) {
      const middle = Math.floor(group.length / 2);
      await add(group.slice(0, middle));
      await add(group.slice(middle));
    }
  };
  await add(names);
  return (name) => harmless.has(name);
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
