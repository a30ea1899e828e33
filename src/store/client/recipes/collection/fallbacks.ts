/**
 * Finds the stored arrays and objects that a schema replaces as a whole, as `z.array(Status).catch([])` does for an
 * element that only a newer schema knows. An update keeps these, but stores a shape that the schema has converted.
 * A trial run distinguishes them: a fallback is also the output for a meaningless value in the same place.
 */
import { isDeepStrictEqual } from 'node:util';
import { contains, isFields, type Parse, sourceOf, tryParse } from './merge-update.ts';
import { fieldName, type Path } from './stored-form.ts';

const MEANINGLESS = false;
/** Each trial runs the schema. The elements of an array share theirs, but the values of a record cannot. */
const TRIALS_MAX = 64;

interface Candidate {
  readonly path: Path;
  readonly stored: unknown;
  readonly output: unknown;
}

/** Returns the parts of `json` for which `output` has a fallback of the same type. */
export async function findReplacedParts(parse: Parse, json: unknown, output: unknown): Promise<ReadonlySet<unknown>> {
  const replaced = new Set<unknown>();
  const fallbacks = new Map<string, unknown>();
  for (const candidate of reshapedParts(json, output, [])) {
    const field = fieldName(candidate.path);
    if (!fallbacks.has(field) && fallbacks.size < TRIALS_MAX)
      fallbacks.set(field, await fallbackOf(parse, json, candidate));
    if (isDeepStrictEqual(fallbacks.get(field), candidate.output)) replaced.add(candidate.stored);
  }
  return replaced;
}

async function fallbackOf(parse: Parse, json: unknown, { path, stored }: Candidate): Promise<unknown> {
  const withoutPart = (): string => JSON.stringify(json, (_, part) => (part === stored ? MEANINGLESS : part));
  const result = await tryParse(parse, json, withoutPart);
  return path.reduce((part, name) => Object(part)[name], result?.value);
}

/** Lists the arrays and objects of which the output has lost something, and which a merge would not restore. */
function reshapedParts(stored: unknown, output: unknown, path: Path): Candidate[] {
  const parts = partsOf(stored, output);
  if (parts === null || contains(output, stored) || hasSameShape(stored, output)) return [];
  const inner = parts.flatMap(([name, source, part]) => reshapedParts(source, part, [...path, name]));
  return [{ path, stored, output }, ...inner];
}

/** Whether each part of the output has a stored one of the same type in its place. A date is stored as a string. */
function hasSameShape(stored: unknown, output: unknown): boolean {
  if (Array.isArray(stored) && stored.length !== Object(output).length) return false;
  const parts = partsOf(stored, output);
  if (parts !== null)
    return parts.every(([name, source, part]) => source === Object(stored)[name] && hasSameShape(source, part));
  if (output instanceof Date) return stored === output.toJSON();
  return stored === output || (typeof stored === typeof output && typeof stored !== 'object');
}

/** Pairs the fields or elements of the output with stored ones. Returns null unless both are arrays, or objects. */
function partsOf(stored: unknown, output: unknown): [name: string | number, source: unknown, part: unknown][] | null {
  if (Array.isArray(stored) && Array.isArray(output))
    return output.map((element, at) => [at, sourceOf(stored, output, at), element]);
  if (!isFields(stored) || !isFields(output)) return null;
  return Object.entries(output).map(([name, part]) => [name, stored[name], part]);
}

/** Returns `filled`, a copy of `merged` with defaults, without those that were taken from a fallback. */
export function withReplacedParts(filled: unknown, merged: unknown, replaced: ReadonlySet<unknown>): unknown {
  if (replaced.has(merged)) return merged;
  const restored = (part: unknown, name: string | number) => withReplacedParts(part, Object(merged)[name], replaced);
  if (Array.isArray(filled)) return filled.map(restored);
  if (!isFields(filled)) return filled;
  return Object.fromEntries(Object.entries(filled).map(([name, part]) => [name, restored(part, name)]));
}
