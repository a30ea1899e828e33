/** Finds out what a schema does with an indexed field, by running it on trial values. A field is a path with dots. */
import { isDeepStrictEqual } from 'node:util';
import { isMisspelling, nearest } from '../../../../kernel/text/nearest.ts';
import type { EncodedValue, ParsedValue } from '../entry-codec.ts';
import { stringifyWithDigits } from '../exact-numbers.ts';
import { isFields, ownField } from '../json-parts.ts';
import { anotherValue, fieldsRead, parsesTo } from '../stored-form.ts';
import { type Parse, tryParse } from '../try-parse.ts';
import { type FieldProblem, fieldOf, type IndexLayout } from './layout.ts';

type Path = readonly string[];

/** A shorter name is within one typo of too many others. */
const SIMILAR_LENGTH_MIN = 4;

/**
 * Stores the schema's output for each field with a problem that the caller gave as its input, if the schema reads the result
 * back the same. A field that the schema computes or strips stays as it is: a computed field may be a decrypted secret.
 */
export async function withOutputs(
  parse: Parse,
  value: EncodedValue,
  problems: readonly FieldProblem[],
): Promise<EncodedValue> {
  if (problems.length === 0) return value;
  const fields = [...new Set(problems.map(({ field }) => field))];
  const { output } = value;
  const inputs: Path[] = [];
  for (const path of fields.map((field) => field.split('.'))) if (await isInput(parse, value, path)) inputs.push(path);
  let json = await replaced(parse, value, inputs);
  // The write will be refused. Replace what can be, so that the error names a field that is at fault.
  if (json === value.json) for (const path of inputs) json = await replaced(parse, { json, output }, [path]);
  const text = stringifyWithDigits(json, value.text);
  return { ...value, text, json: JSON.parse(text) };
}

/** Returns `json` with the output at the paths, or `json` itself if the schema would read that differently. */
async function replaced(parse: Parse, { json, output }: ParsedValue, paths: readonly Path[]): Promise<unknown> {
  const withOutput = (start: unknown): unknown =>
    paths.reduce((copy, path) => withPart(copy, path, partAt(output, path)), start);
  const parsed = await tryParse(parse, withOutput(json));
  // An output of undefined is stored as an absent field, which the schema may then leave out.
  const isSame = parsed !== null && [output, withOutput(output)].some((each) => isDeepStrictEqual(parsed.value, each));
  return isSame ? withOutput(json) : json;
}

async function isInput(parse: Parse, { json, output }: ParsedValue, path: Path): Promise<boolean> {
  if (!hasPart(json, path) || !hasPart(output, path)) return false;
  if ((await fieldsRead(parse, withPart(json, path, undefined))).has(JSON.stringify(path))) return true;
  // A schema can also take a field without asking for it, as in `{ ...value }`.
  return !(await parsesTo(parse, withAnotherValue(json, path), output));
}

/** Returns the field, or the objects around it, that the schema fills in with a value for `index` if they are absent. */
export async function defaultedPaths(
  parse: Parse,
  json: unknown,
  index: IndexLayout,
  field: string,
): Promise<string[]> {
  const names = field.split('.');
  const defaulted: string[] = [];
  for (const path of names.map((_, at) => names.slice(0, at + 1))) {
    const without = withPart(json, path, undefined);
    const parsed = await tryParse(parse, without);
    if (parsed !== null && index.fieldProblems(without, parsed.value).some((problem) => problem.field === field))
      defaulted.push(path.join('.'));
  }
  return defaulted;
}

/** Returns whether the object that would have the field exists, and lacks it. */
export function lacksField(json: unknown, field: string): boolean {
  const path = field.split('.');
  return isFields(partAt(json, path.slice(0, -1))) && !hasPart(json, path);
}

/** Returns the shortest start of the field's path that `json` lacks. */
export function firstMissingPath(json: unknown, field: string): Path {
  const names = field.split('.');
  return names.slice(0, names.findIndex((_, at) => !hasPart(json, names.slice(0, at + 1))) + 1);
}

/**
 * Returns advice if the schema has no field at `path`, which `json` lacks, and else null. A loose schema or a
 * discriminated union may have fields that no trial reveals. There, only a name that resembles another counts.
 */
export async function unknownFieldAdvice(parse: Parse, json: unknown, path: Path): Promise<string | null> {
  const [parentPath, name = ''] = [path.slice(0, -1), path.at(-1)];
  const parent = partAt(json, parentPath);
  if (Array.isArray(parent))
    return `"${parentPath.join('.') || 'value'}" is an array. Copy the values to an array of their own, and index that with arrayField`;
  if (!isFields(parent)) return null;
  const known = [...(await namesRead(parse, json, parentPath)), ...Object.keys(parent)];
  if (known.includes(name) || (await namesRead(parse, withPart(json, parentPath, {}), parentPath)).includes(name))
    return null;
  const isClosed = await hasFixedFields(parse, json, path);
  const meant = known.find((other) => isSimilar(name, other)) ?? (isClosed ? nearest(name, known) : null);
  if (meant !== null) return `Did you mean "${[...parentPath, meant].join('.')}"?`;
  return isClosed ? 'Correct the name, or add the field to the schema' : null;
}

function isSimilar(name: string, other: string): boolean {
  if (plainName(name) === plainName(other)) return true;
  return name.length >= SIMILAR_LENGTH_MIN && !/\d/.test(name + other) && isMisspelling(name, other);
}

/** Returns whether the schema reads the same fields of every object on the path, and takes no other field at its end. */
async function hasFixedFields(parse: Parse, json: unknown, path: Path): Promise<boolean> {
  for (const parentPath of path.map((_, at) => path.slice(0, at))) {
    const always = await namesRead(parse, withPart(json, parentPath, {}), parentPath);
    const [first, ...others] = always.map((name) => [...parentPath, name]);
    if (first === undefined) return false;
    // A single field that accepts no other value may be the discriminator of a union.
    if (others.length === 0 && (await tryParse(parse, withAnotherValue(json, first))) === null) return false;
    if ((await namesRead(parse, json, parentPath)).some((name) => !always.includes(name))) return false;
  }
  const extended = withPart(json, path, '?');
  if ((await fieldsRead(parse, extended)).has(JSON.stringify(path))) return false;
  return fieldOf((await tryParse(parse, extended))?.value, path.join('.')) === undefined;
}

async function namesRead(parse: Parse, json: unknown, parentPath: Path): Promise<string[]> {
  const paths = Array.from(await fieldsRead(parse, json), (text): Path => JSON.parse(text));
  const parent = JSON.stringify(parentPath);
  const names = paths.filter((path) => JSON.stringify(path.slice(0, -1)) === parent).flatMap((path) => path.slice(-1));
  // `await` looks for this one.
  return names.filter((name) => name !== 'then');
}

function withAnotherValue(json: unknown, path: Path): unknown {
  return withPart(json, path, anotherValue(partAt(json, path)));
}

function partAt(value: unknown, path: Path): unknown {
  return path.reduce(ownField, value);
}

function hasPart(value: unknown, path: Path): boolean {
  const parent = partAt(value, path.slice(0, -1));
  return isFields(parent) && Object.hasOwn(parent, String(path.at(-1)));
}

/** Copies `json`, with `part` at the path, or without that field if `part` is undefined. */
function withPart(json: unknown, [name, ...rest]: Path, part: unknown): unknown {
  if (name === undefined) return part;
  const copy = { ...Object(json), [name]: withPart(partAt(json, [name]), rest, part) };
  if (copy[name] === undefined) delete copy[name];
  return copy;
}

/** Returns a name in lower case and without separators. */
function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}
