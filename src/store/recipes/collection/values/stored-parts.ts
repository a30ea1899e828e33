/**
 * Compares a stored entry with what its schema shows of it, part by part. The two differ after a change of the schema,
 * after an import, and where 0.10 or earlier has stored a schema's input.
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
   * - `shown`: the schema shows the part, perhaps converted, or has filled it in
   * - `computed`: the schema makes it from other fields
   * - `fallback`: the schema shows something else in its place, or leaves out some of its elements
   * - `unknown`: a field that the schema ignores
   * - `renamed`: a field that the schema reads, and shows under another name
   * - `outdated`: a converted value, such as a version number, whose stored form does not fit the output around it
   * - `opaque`: it stands for hidden values that no changed form of it could keep
   */
  type: 'shown' | 'computed' | 'fallback' | 'unknown' | 'renamed' | 'outdated' | 'opaque';
  /** Where the part is stored. */
  readonly path: Path;
  /** Undefined if the schema has added the part. */
  readonly json: unknown;
  /** `json`, with raw JSON for the numbers that JavaScript rounds. */
  readonly stored: unknown;
  /** The schema's output, which the function of an update may mutate. */
  readonly output: unknown;
  /** A snapshot of `output`. */
  readonly seen: unknown;
  /** By name, or by position in `output`. Null unless `json` and `output` are both objects, or both arrays. */
  readonly parts: ReadonlyMap<string | number, StoredPart> | null;
}

/** Makes no trial run, and so takes every hidden field for unknown, and finds only the arrays that lack elements. */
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

/** The removal of blank strings and of duplicates hides nothing, also if those differ in case or in surrounding spaces. */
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

/** Lists `part` and the parts within it, outer ones first. */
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
      // Without such a field the part would read differently, but only because it would be valid.
      for (const inner of allParts(part)) if (inner.type === 'renamed') inner.type = 'unknown';
    }
  }
  for (const part of await outdatedAmong(parse, root, differing)) part.type = 'outdated';

  // One trial answers for all objects in one place that have the same names.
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

/** An instance with private state does not show which fields the schema knows, so this notes the names that it reads. */
async function hasUnknownFieldsInInstance(parse: Parse, root: StoredPart, object: StoredPart): Promise<boolean> {
  const { path, json, output, seen, parts } = object;
  if (parts !== null || typeof output !== 'object' || output === null) return false;
  const unseen = Object.keys(Object(json)).filter((name) => ownField(seen, name) === undefined);
  if (unseen.length === 0) return false;
  const read = await namesRead(parse, root.json, path);
  return unseen.some((name) => !read.has(name));
}

/**
 * Returns the names of the arrays that seem filled in, but may be a fallback for an array under an older name. That one seems
 * unknown, but the schema looks for it, and would show the same if it had the new name.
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

/** Returns the converted values that change other parts of the schema's output when they are put back into it. */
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

/** Returns a renamed field whose new form lacks something, such as a nested field that the schema does not know. */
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

/** Whether a part contains values or digits that the function of an update cannot see. */
export function hidesValues(part: StoredPart | undefined): boolean {
  return part !== undefined && (!equalsJson(part.json, part.stored) || hasHiddenParts(part));
}
