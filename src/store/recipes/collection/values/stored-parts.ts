/**
 * Compares a stored entry with its schema's output, part by part. The two differ after a schema change, after an
 * import, and where release 0.10 or earlier stored the schema's input.
 */

import {
  contains,
  equalsJson,
  isFields,
  isSame,
  keyOf,
  leavesOf,
  ownField,
  type Path,
  partAt,
  showsFields,
  snapshot,
  withPart,
  withParts,
} from '../json-parts.ts';
import { sourcesOf } from './element-matching.ts';
import type { ExactJson } from './exact-numbers.ts';
import {
  anotherValue,
  areTooMany,
  fieldsInUse,
  groupsOf,
  MEANINGLESS,
  namesRead,
  type Parse,
  readAlike,
  TRIALS_MAX,
  tryRead,
} from './schema-trial.ts';

export interface StoredPart {
  /**
   * How the schema treats this part of the stored value:
   * - `shown`: it is in the output, perhaps converted, or the schema filled it in
   * - `computed`: the schema derives it from other fields
   * - `fallback`: the schema outputs something else in its place, or drops some of its elements
   * - `unknown`: a field that the schema ignores
   * - `renamed`: a field that the schema reads, and outputs under another name
   * - `outdated`: a converted value, such as a version number, whose stored form contradicts the rest of the output
   * - `opaque`: it contains hidden values that could not be preserved if it were changed
   */
  type: 'shown' | 'computed' | 'fallback' | 'unknown' | 'renamed' | 'outdated' | 'opaque';
  /** Path of the part in the stored JSON. */
  readonly path: Path;
  /** The part's stored JSON, or undefined if the schema added the part. */
  readonly json: unknown;
  /** `json`, with raw JSON for the numbers that JavaScript rounds. */
  readonly stored: unknown;
  /** The schema's output, which an update callback may mutate. */
  readonly output: unknown;
  /** A snapshot of `output`. */
  readonly seen: unknown;
  /**
   * Child parts, by field name or by index in `output`. Null unless `json` and `output` are both objects, or both
   * arrays.
   */
  readonly parts: ReadonlyMap<string | number, StoredPart> | null;
}

/**
 * Builds the tree of parts without trial runs of the schema. So it classifies every hidden field as `unknown`, and
 * detects a fallback only in arrays that lose elements.
 */
export function storedParts(
  json: unknown,
  exact: ExactJson | null,
  output: unknown,
  computed: ReadonlySet<string>,
): StoredPart {
  const partOf = (values: readonly unknown[], path: Path, outputPath: Path): StoredPart => {
    const [json, stored, output, seen] = values;
    const part = { path, json, stored, output, seen };
    if (computed.has(keyOf(outputPath))) return { ...part, type: 'computed', parts: null };
    if (isFields(json) && showsFields(output)) {
      const fields = Object.keys({ ...json, ...output }).map((name) => {
        const inner = values.map((value) => ownField(value, name));
        return [name, partOf(inner, [...path, name], [...outputPath, name])] as const;
      });
      return { ...part, type: 'shown', parts: new Map(fields) };
    }
    if (!Array.isArray(json) || !Array.isArray(output))
      return { ...part, type: json !== undefined && seen === undefined ? 'unknown' : 'shown', parts: null };
    const sources = sourcesOf(json, output);
    const elements = sources.map((source = -1, at) => {
      const inner = [json[source], Object(stored)[source], output[at], Object(seen)[at]];
      return [at, partOf(inner, [...path, source], [...outputPath, at])] as const;
    });
    return {
      ...part,
      type: lacksElements(json, sources, Object(seen)) ? 'fallback' : 'shown',
      parts: new Map(elements),
    };
  };
  return partOf([json, exact?.stored ?? json, output, snapshot(output)], [], []);
}

/**
 * Whether the schema hides elements of an array. Dropped blank strings and duplicates do not count, even if they differ
 * in case or surrounding spaces.
 */
function lacksElements(
  json: readonly unknown[],
  sources: readonly (number | undefined)[],
  seen: readonly unknown[],
): boolean {
  if (json.length === sources.length) return false;
  const fold = (element: unknown): unknown =>
    typeof element === 'string' ? element.trim().toLowerCase() : JSON.stringify(element);
  const shown = new Set(
    ['', ...seen.filter((each) => typeof each === 'string'), ...sources.map((source = -1) => json[source])].map(fold),
  );
  return json.some((element) => !shown.has(fold(element)));
}

/** Lists `part` and all its descendants, parents first. */
export function allParts(part: StoredPart): StoredPart[] {
  return [part, ...[...(part.parts?.values() ?? [])].flatMap(allParts)];
}

/** Finds the renamed fields, the fallbacks, and the outdated and opaque parts with trial runs, and sets their type. */
export async function classify(parse: Parse, root: StoredPart): Promise<void> {
  const parts = allParts(root);
  const hidden = parts.filter(({ type }) => type === 'unknown');
  for (const part of await fieldsInUse(parse, root.json, hidden)) part.type = 'renamed';

  const differing = parts.filter(
    ({ type, json, seen }) => type === 'shown' && json !== undefined && !contains(seen, json),
  );
  for (const group of groupsOf(differing).slice(0, TRIALS_MAX)) {
    const path = group[0]?.path ?? [];
    const fallback = partAt((await tryRead(parse, withPart(root.json, path, MEANINGLESS))).output, path);
    for (const part of group.filter(({ seen }) => isSame(fallback, seen))) {
      part.type = 'fallback';
      // Inside a fallback, removing a field can change the output merely by making the part valid, so that is no
      // rename.
      for (const inner of allParts(part)) if (inner.type === 'renamed') inner.type = 'unknown';
    }
  }
  for (const part of await outdatedAmong(parse, root, differing)) part.type = 'outdated';

  // One trial run covers all objects at the same position that have the same field names.
  const objects = parts.filter(({ type, json }) => type === 'shown' && isFields(json));
  const namesIn = ({ json }: StoredPart): string => keyOf(Object.keys(Object(json)));
  const shapes = groupsOf(objects).flatMap((group) => [...Map.groupBy(group, namesIn).values()]);
  for (const [first, ...others] of shapes.slice(0, TRIALS_MAX)) {
    if (first === undefined) continue;
    const isOpaque = await hasUnknownFieldsInInstance(parse, root, first);
    const names = await renamedFallbacksIn(parse, root, first);
    for (const object of [first, ...others]) {
      if (isOpaque) object.type = 'opaque';
      for (const field of names.flatMap((name) => object.parts?.get(name) ?? [])) field.type = 'opaque';
    }
  }
}

/**
 * Whether a class instance hides stored fields that the schema does not know. Its private state cannot be inspected, so
 * this records which names the schema reads.
 */
async function hasUnknownFieldsInInstance(parse: Parse, root: StoredPart, object: StoredPart): Promise<boolean> {
  const { path, json, output, seen, parts } = object;
  if (parts !== null || typeof output !== 'object' || output === null) return false;
  const unseen = Object.keys(Object(json)).filter((name) => ownField(seen, name) === undefined);
  if (unseen.length === 0) return false;
  const read = await namesRead(parse, root.json, path);
  return unseen.some((name) => !read.has(name));
}

/**
 * Returns the names of the arrays that look like defaults, but may be the fallback for an array stored under an older
 * name. The old field looks unknown, but the schema reads it, and would give the same output if it had the new name.
 */
async function renamedFallbacksIn(parse: Parse, root: StoredPart, object: StoredPart): Promise<string[]> {
  const fields = [...(object.parts?.values() ?? [])];
  const nameOf = ({ path }: StoredPart): string => String(path.at(-1));
  const filled = fields.filter(({ json, output }) => json === undefined && Array.isArray(output));
  const hidden = fields.filter(({ type, json }) => type === 'unknown' && Array.isArray(json) && json.length > 0);
  if (filled.length === 0 || hidden.length === 0) return [];
  const removals = hidden.map(({ path }) => [path, undefined] as const);
  const without = withParts(root.json, removals);
  const lookedFor = await namesRead(parse, without, object.path);
  const older = hidden.find((field) => lookedFor.has(nameOf(field)));
  if (older === undefined) return [];
  const names: string[] = [];
  for (const field of filled.slice(0, TRIALS_MAX))
    if (await readAlike(parse, root.json, withPart(without, field.path, older.json))) names.push(nameOf(field));
  return names;
}

/**
 * Returns the converted values, such as a version number, whose stored form would change other fields if it were put
 * back into the schema's output.
 */
async function outdatedAmong(parse: Parse, root: StoredPart, differing: readonly StoredPart[]): Promise<StoredPart[]> {
  const converted = differing.filter(({ path, seen }) => typeof seen !== 'object' && partAt(root.seen, path) === seen);
  if (converted.length === 0 || !isSame((await tryRead(parse, root.seen)).output, root.seen)) return [];
  const outdated: StoredPart[][] = [];
  for (const group of groupsOf(converted).slice(0, TRIALS_MAX)) {
    const asStored = group.map(({ path, json }) => [path, json] as const);
    const asSeen = group.map(({ path, seen }) => [path, seen] as const);
    const { output } = await tryRead(parse, withParts(root.seen, asStored));
    if (!isSame(withParts(snapshot(output), asSeen), root.seen)) outdated.push(group);
  }
  return outdated.flat();
}

/**
 * Returns a renamed field that would lose data if stored under its new name, such as a nested field that the schema
 * does not know.
 */
export async function findLossyRename(parse: Parse, root: StoredPart): Promise<StoredPart | undefined> {
  const renamed = allParts(root).filter(({ type }) => type === 'renamed');
  if (renamed.length === 0) return undefined;
  const rounded = renamed.find(({ json, stored }) => !equalsJson(json, stored));
  if (rounded !== undefined || areTooMany(renamed)) return rounded ?? renamed[0];

  const byValue = (value: unknown): Map<unknown, Path[]> =>
    Map.groupBy(leavesOf(value, []), (path) => partAt(value, path));
  const [stored, shown] = [byValue(root.json), byValue(root.seen)];
  const isShown = (leaf: unknown): boolean =>
    typeof leaf === 'string' && (shown.get(leaf)?.length ?? 0) >= (stored.get(leaf)?.length ?? 0);
  const leaves = renamed.flatMap((part) => leavesOf(part.json, part.path).map((path) => ({ path, part })));
  const groups = groupsOf(leaves.filter(({ path }) => !isShown(partAt(root.json, path))));
  if (groups.length > TRIALS_MAX) return renamed[0];
  for (const { path, part } of groups.flatMap((group) => group.slice(0, 1))) {
    const changed = withPart(root.json, path, anotherValue(partAt(root.json, path)));
    if (await readAlike(parse, root.json, changed)) return part;
  }
  return undefined;
}

export function hasHiddenParts(part: StoredPart): boolean {
  return allParts(part).some(({ type }) => type === 'unknown' || type === 'fallback' || type === 'opaque');
}

/** Whether a part contains stored values or digits that an update callback cannot see. */
export function hidesValues(part: StoredPart | undefined): boolean {
  return part !== undefined && (!equalsJson(part.json, part.stored) || hasHiddenParts(part));
}
