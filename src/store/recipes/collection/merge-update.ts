/**
 * Decides what `update` stores. The change sees the schema's output, which is not what is stored: the schema may have
 * dropped fields that a newer version of the program wrote, and transformed others. So this is a three-way merge of
 * the stored JSON, the output before the change, and the change's result:
 *
 * - A field that the change never saw is kept, unless keeping it alters what the schema makes of the result.
 * - A part that the change left alone often keeps its stored form, so that no transform is applied to it twice. That is
 *   no promise to users: a value that the schema has converted, such as a date, is usually stored as converted.
 * - A part keeps its stored form if the schema has replaced it with a fallback of the same type, such as a new member
 *   of an enum. For an array or an object, the change must return the fallback itself: an equal one may be meant to
 *   clear the part.
 * - So does a 64-bit integer that the schema has converted, because the schema saw it rounded.
 *
 * Only running the schema shows whether a kept part alters its output. So `mergeUpdate` tries merges, and reads them back:
 *
 * 1. Keep everything. If the schema turns that into the change's result, it is the answer.
 * 2. Otherwise find the unknown fields that are harmless to keep, while keeping no replaced value.
 * 3. With those fields, find the replaced values that are harmless to keep.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaResult } from '../standard-schema.ts';
import type { ElementOrigins } from './element-origins.ts';
import type { ReplacedParts } from './fallbacks.ts';
import { differingFields, isSame } from './json-parts.ts';
import { KEEP_ALL, type Kept, type MergeHooks, threeWayMerge } from './three-way-merge.ts';

interface MergeSchema {
  readonly replacedParts: ReplacedParts;
  /** Runs the schema on a new copy of the stored JSON. */
  parseStored(): Promise<SchemaResult<unknown>>;
  /** Like `tryParse`. */
  readBack(value: unknown): Promise<{ readonly value: unknown } | null>;
}

type NameFilter = (name: string) => boolean;
/** Merges, and keeps the stored parts whose names or paths pass the filter. */
type FilteredMerge = (isKept: NameFilter) => unknown;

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
  const merge = (kept: Kept) => threeWayMerge({ stored: json, before }, after, kept, context);

  const complete = merge(KEEP_ALL);
  const actual = await readBack(complete);
  if (actual !== null && isSame(actual.value, after)) return complete;

  const field = await harmlessFields((each) => merge({ field: each, replaced: () => false }), readBack);
  const replaced = await harmlessReplacedValues((each) => merge({ field, replaced: each }), schema, before);
  return merge({ field, replaced });
}

/** Finds the unknown fields that can be kept. The schema may read some of them after all, as under an old name. */
async function harmlessFields(mergeKeeping: FilteredMerge, readBack: MergeSchema['readBack']): Promise<NameFilter> {
  const { withNone, names } = mergeKeepingNone(mergeKeeping);
  const expected = names.length === 0 ? null : await readBack(withNone);
  if (expected === null) return () => false;
  const actual = await readBack(mergeKeeping(() => true));
  if (isDeepStrictEqual(actual, expected)) return () => true;
  // A default such as a random id differs each time, so the comparison says nothing.
  if (actual !== null && !isDeepStrictEqual(await readBack(withNone), expected)) return () => true;
  return await keepGreedily(names, async (kept) => isDeepStrictEqual(await readBack(mergeKeeping(kept)), expected));
}

/** Finds the replaced values that can be kept. One may take effect after the change, as when it is capped at another field. */
function harmlessReplacedValues(
  mergeKeeping: FilteredMerge,
  schema: MergeSchema,
  before: unknown,
): Promise<NameFilter> {
  const { withNone, names } = mergeKeepingNone(mergeKeeping);
  return keepGreedily(names, (kept) => readAlike(schema, before, mergeKeeping(kept), withNone));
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

/** Returns the merge that keeps nothing, and the names that it could have kept. */
function mergeKeepingNone(mergeKeeping: FilteredMerge): { withNone: unknown; names: string[] } {
  const names = new Set<string>();
  const withNone = mergeKeeping((name) => {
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
