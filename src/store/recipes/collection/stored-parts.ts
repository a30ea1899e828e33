/**
 * Compares a stored entry with what its schema shows of it, part by part. The two differ after a change of the schema,
 * after an import, and where 0.10 or earlier has stored a schema's input.
 */
import { sourcesOf } from './element-matching.ts';
import type { ExactJson } from './exact-numbers.ts';
import {
  equalsJson,
  isFields,
  isSame,
  keyOf,
  leavesOf,
  ownField,
  type Path,
  partAt,
  patternOf,
  showsFields,
  snapshot,
  withoutFields,
  withPart,
} from './json-parts.ts';
import { anotherValue, type Parse, readAlike, TRIALS_MAX, tryRead } from './schema-trial.ts';

/** A schema can only reject this, or replace it with a fallback. */
const MEANINGLESS = [[null, 0]];

export interface StoredPart {
  /**
   * - `shown`: the schema shows the part, perhaps converted, or has filled it in
   * - `computed`: the schema makes it from other fields
   * - `fallback`: the schema shows something else in its place, or leaves out some of its elements
   * - `unknown`: a field that the schema ignores
   * - `renamed`: a field that the schema reads, and shows under another name
   */
  type: 'shown' | 'computed' | 'fallback' | 'unknown' | 'renamed';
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
    return { ...part, type: lacksElements(json, sources) ? 'fallback' : 'shown', parts: new Map(elements) };
  };
  return partOf([json, exact?.stored ?? json, output, snapshot(output)], [], []);
}

/** The removal of duplicates hides nothing. */
function lacksElements(json: readonly unknown[], sources: readonly (number | undefined)[]): boolean {
  if (json.length === sources.length) return false;
  const shown = new Set(sources.map((source = -1) => JSON.stringify(json[source])));
  return json.some((element) => !shown.has(JSON.stringify(element)));
}

/** Lists `part` and the parts within it, outer ones first. */
export function allParts(part: StoredPart): StoredPart[] {
  return [part, ...[...(part.parts?.values() ?? [])].flatMap(allParts)];
}

/** Finds the renamed fields and the fallbacks with trial runs, and sets their type. */
export async function classify(parse: Parse, root: StoredPart): Promise<void> {
  const parts = allParts(root);
  const hidden = parts.filter(({ type }) => type === 'unknown');
  for (const part of await fieldsInUse(parse, root.json, hidden)) part.type = 'renamed';

  const fallbacks = new Map<string, unknown>();
  for (const part of parts) {
    if (part.type !== 'shown' || part.json === undefined || contains(part.seen, part.json)) continue;
    const pattern = patternOf(part.path);
    if (!fallbacks.has(pattern) && fallbacks.size < TRIALS_MAX) {
      const { output } = await tryRead(parse, withPart(root.json, part.path, MEANINGLESS));
      fallbacks.set(pattern, partAt(output, part.path));
    }
    if (!isSame(fallbacks.get(pattern), part.seen)) continue;
    part.type = 'fallback';
    // Without such a field the part would read differently, but only because it would be valid.
    for (const inner of allParts(part)) if (inner.type === 'renamed') inner.type = 'unknown';
  }
}

/** Whether the schema has at most added fields to what is stored. */
export function contains(seen: unknown, json: unknown): boolean {
  if (Array.isArray(json))
    return Array.isArray(seen) && seen.length === json.length && json.every((each, at) => contains(seen[at], each));
  if (!isFields(json)) return seen === json;
  return isFields(seen) && Object.entries(json).every(([name, part]) => contains(ownField(seen, name), part));
}

/** Returns the `fields` without which `value` would read differently. It bisects, because most often there is none. */
export async function fieldsInUse<Field extends { readonly path: Path }>(
  parse: Parse,
  value: unknown,
  fields: readonly Field[],
): Promise<Field[]> {
  const inUseAmong = async (groups: readonly Field[][]): Promise<Field[]> => {
    const paths = groups.flat().map(({ path }) => path);
    if (groups.length === 0 || (await readAlike(parse, value, withoutFields(value, paths)))) return [];
    if (groups.length === 1) return groups.flat();
    const middle = Math.floor(groups.length / 2);
    return [...(await inUseAmong(groups.slice(0, middle))), ...(await inUseAmong(groups.slice(middle)))];
  };
  return await inUseAmong([...Map.groupBy(fields, ({ path }) => patternOf(path)).values()]);
}

/** Returns a renamed field whose new form lacks something, such as a nested field that the schema does not know. */
export async function findLossyRename(parse: Parse, root: StoredPart): Promise<StoredPart | undefined> {
  const renamed = allParts(root).filter(({ type }) => type === 'renamed');
  const shown = new Set(renamed.length > 0 ? leavesOf(root.seen, []).map((path) => partAt(root.seen, path)) : []);
  const tried = new Set<string>();
  for (const part of renamed) {
    if (!equalsJson(part.json, part.stored)) return part;
    for (const path of leavesOf(part.json, part.path)) {
      const leaf = partAt(root.json, path);
      if ((typeof leaf === 'string' && shown.has(leaf)) || tried.has(patternOf(path))) continue;
      if (tried.add(patternOf(path)).size > TRIALS_MAX) return part;
      if (await readAlike(parse, root.json, withPart(root.json, path, anotherValue(leaf)))) return part;
    }
  }
  return undefined;
}
