/**
 * Finds the stored arrays and objects that a schema replaces as a whole, as `z.array(Status).catch([])` does for an
 * element that only a newer schema knows. An update keeps these, but stores a shape that the schema has converted.
 * A fallback is the same object in every run, or else it is also the output of a trial run with a meaningless value in
 * the same place.
 *
 * Known gaps. The fallback overwrites the stored part if it differs with each read, or if no trial recognizes it. Stored
 * fields survive a new object if the fallback contradicts none of them, as with `catch({})`, or if it is a new
 * object with each read and is merged field by field.
 */
import { isDeepStrictEqual } from 'node:util';
import { sourcesOf } from './element-matching.ts';
import { asJson, contains, contradicts, equalsJson, hasUnknown, isFields } from './json-parts.ts';
import { fieldName, type Path } from './stored-form.ts';
import { type Parse, tryParse } from './try-parse.ts';

const MEANINGLESS = false;
/** Each trial runs the schema. The elements of an array share one that has found their fallback. */
const TRIALS_MAX = 64;

interface Candidate {
  readonly path: Path;
  readonly stored: unknown;
  readonly output: unknown;
}

interface Fallback {
  /** The object that the function of the update gets. */
  readonly output: unknown;
  /** A copy from before the function ran. */
  readonly json: unknown;
}

/** The fallbacks in an output, by the stored array or object that each replaces. */
export type ReplacedParts = ReadonlyMap<unknown, Fallback>;

/** Whether a function has returned the fallback itself, unmodified. */
export function isUntouched({ output, json }: Fallback, returned: unknown): boolean {
  return returned === output && equalsJson(json, asJson(returned));
}

/**
 * Returns the parts of `json` for which `output` has a fallback of the same type.
 * @param parse  null if the schema allows no trial runs
 * @param constants  the objects that every run returns
 */
export async function findReplacedParts(
  parse: Parse | null,
  json: unknown,
  output: unknown,
  constants: ReadonlySet<unknown>,
): Promise<ReplacedParts> {
  const candidates = reshapedParts(json, output, []);
  const found = candidates.filter((candidate) => constants.has(candidate.output));
  if (parse !== null) {
    const others = candidates.filter((candidate) => !constants.has(candidate.output));
    for (const candidate of await findByTrials(parse, json, others)) found.push(candidate);
  }
  return new Map(found.map((part) => [part.stored, { output: part.output, json: asJson(part.output) }]));
}

/** Returns the candidates whose output is also the output of a trial in the same field. */
async function findByTrials(parse: Parse, json: unknown, candidates: readonly Candidate[]): Promise<Candidate[]> {
  const found: Candidate[] = [];
  const trialsByField = new Map<string, unknown[]>();
  let trialCount = 0;
  for (const candidate of inTrialOrder(candidates)) {
    const field = fieldName(candidate.path);
    const trials = trialsByField.get(field) ?? [];
    trialsByField.set(field, trials);
    const isKnown = () => trials.some((trial) => isDeepStrictEqual(trial, candidate.output));
    if (trialCount < TRIALS_MAX && !isKnown()) {
      trialCount += 1;
      trials.push(await fallbackOf(parse, json, candidate));
    }
    if (isKnown()) found.push(candidate);
  }
  return found;
}

/**
 * Puts the first candidate of each field before all others, so that a long array does not use up the trials. Among
 * these, an object that has kept its shape comes last, because the schema has probably only stripped and converted it.
 */
function inTrialOrder(candidates: readonly Candidate[]): Candidate[] {
  const { reshaped = [], alike = [] } = Object.groupBy(candidates, ({ stored, output }) =>
    isFields(stored) && hasSameShape(stored, output) ? 'alike' : 'reshaped',
  );
  // Every object around a trimmed string would cost a trial. If it hides no field, the merge keeps it field by field.
  const hiding = alike.filter(({ stored, output }) => hasUnknown(stored, output));
  const fields = [reshaped, hiding].flatMap((group) => [...Map.groupBy(group, ({ path }) => fieldName(path)).values()]);
  return [...fields.flatMap((field) => field.slice(0, 1)), ...fields.flatMap((field) => field.slice(1))];
}

async function fallbackOf(parse: Parse, json: unknown, { path, stored }: Candidate): Promise<unknown> {
  const withoutPart = (): string => JSON.stringify(json, (_, part) => (part === stored ? MEANINGLESS : part));
  const result = await tryParse(parse, json, withoutPart);
  return path.reduce((part, name) => Object(part)[name], result?.value);
}

/** Lists the arrays and objects of which the output has lost something, unless the schema has only stripped fields. */
function reshapedParts(stored: unknown, output: unknown, path: Path): Candidate[] {
  if (contains(output, stored) || isOnlyStripped(stored, output)) return [];
  const parts = partsOf(stored, output);
  if (parts === null) return [];
  const inner = parts.flatMap(([name, source, part]) => reshapedParts(source, part, [...path, name]));
  return [{ path, stored, output }, ...inner];
}

function isOnlyStripped(stored: unknown, output: unknown): boolean {
  return !contradicts(output, stored) && contains(stored, asJson(output));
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
    return sourcesOf(stored, output).map((source, at) => [at, source, output[at]]);
  if (!isFields(stored) || !isFields(output)) return null;
  return Object.entries(output).map(([name, part]) => [name, stored[name], part]);
}

/** Returns `filled`, a copy of `merged` with defaults, without those that were taken from a fallback. */
export function withReplacedParts(filled: unknown, merged: unknown, replaced: ReplacedParts): unknown {
  if (replaced.has(merged)) return merged;
  const restored = (part: unknown, name: string | number) => withReplacedParts(part, Object(merged)[name], replaced);
  if (Array.isArray(filled)) return filled.map(restored);
  if (!isFields(filled)) return filled;
  return Object.fromEntries(Object.entries(filled).map(([name, part]) => [name, restored(part, name)]));
}
