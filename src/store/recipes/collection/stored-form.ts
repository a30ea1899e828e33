/**
 * Compares a value with what its schema makes of it, to find the fields that the schema fills in or strips.
 *
 * For that it also runs the schema on trial values. These are never stored, and can be invalid, such as `false`
 * in place of an array.
 */
import { isDeepStrictEqual } from 'node:util';
import { equalsJson, isFields } from './json-parts.ts';
import { type Parse, tryParse } from './try-parse.ts';

/** Each candidate costs one run of the schema. */
const STRIPPED_CANDIDATES_MAX = 8;
/** So does each probe. More new names than this come from the data, as when a schema renames the keys of a record. */
const PROBES_MAX = 64;
/** Bounds what a store remembers of a schema, because paths too can come from the data. */
const REMEMBERED_PATHS_MAX = 256;

export type Path = readonly (string | number)[];

/** Fills in a schema's defaults. It remembers what its trial runs have shown, so that later writes need fewer. */
export class SchemaDefaults {
  readonly #parse: Parse;
  /** The latest default of each field that the schema looks for, by `fieldName`. */
  readonly #defaults = new Map<string, unknown>();
  /** The fields that the schema has changed in the same way in two runs, by `fieldName` and their stored type. */
  readonly #repeatable = new Set<string>();

  constructor(parse: Parse) {
    this.#parse = parse;
  }

  /**
   * Returns `json` with the fields that the schema fills in, at any depth, or undefined if the schema would read that
   * differently. No field of `json` changes.
   */
  async fill(json: unknown, output: unknown): Promise<unknown> {
    const added = new Map<Path, unknown>();
    const complete = filled(json, output, (path, value) => {
      added.set(path, value);
      return value;
    });
    if (added.size === 0) return (await this.#isRepeatable(json, output)) ? json : undefined;
    const areKnown = added.entries().every(([path, value]) => equalsJson(this.#defaults.get(fieldName(path)), value));
    if (areKnown && (await parsesTo(this.#parse, complete, output))) return complete;
    const read = await fieldsRead(this.#parse, json);
    if (this.#defaults.size > REMEMBERED_PATHS_MAX) this.#defaults.clear();
    for (const [path, value] of added) if (read.has(JSON.stringify(path))) this.#defaults.set(fieldName(path), value);
    const result = await withDefaults(this.#parse, json, output, [...added.keys()], read);
    return (await parsesTo(this.#parse, result, output)) ? result : undefined;
  }

  /** Only a warning depends on this, so one trial for each changed field is enough. */
  async #isRepeatable(json: unknown, output: unknown): Promise<boolean> {
    const untried = changedFields(json, output, []).filter((field) => !this.#repeatable.has(field));
    if (untried.length > 0 && !(await parsesTo(this.#parse, json, output))) return false;
    if (this.#repeatable.size > REMEMBERED_PATHS_MAX) this.#repeatable.clear();
    for (const field of untried) this.#repeatable.add(field);
    return true;
  }
}

/** The same for all elements of an array. */
export function fieldName(path: Path): string {
  return JSON.stringify(path.map((part) => (typeof part === 'number' ? 0 : part)));
}

function changedFields(json: unknown, output: unknown, path: Path): string[] {
  if (json === output) return [];
  if (Array.isArray(json) && Array.isArray(output) && json.length === output.length)
    return json.flatMap((element, at) => changedFields(element, output[at], [...path, at]));
  if (!isFields(json) || !isFields(output)) return [`${fieldName(path)} ${typeof json}`];
  return Object.keys(json).flatMap((name) => changedFields(json[name], output[name], [...path, name]));
}

/**
 * Returns `json` with the `added` fields of `output`. A field that the schema computes without reading it is no default,
 * and is left out: it may be large, or a decrypted secret.
 * @param read  the result of `fieldsRead`
 */
async function withDefaults(
  parse: Parse,
  json: unknown,
  output: unknown,
  added: readonly Path[],
  read: ReadonlySet<string>,
): Promise<unknown> {
  // A schema can also take a field without asking for it, as in `{ id: newId(), ...value }`. One probe tests all such
  // fields of one depth and name, because an array or a record may have many.
  const groupOf = (path: Path): string | null =>
    read.has(JSON.stringify(path)) ? null : `${path.length} ${path.at(-1)}`;
  const computed = new Set(added.map(groupOf));
  computed.delete(null);
  for (const probed of computed.size > PROBES_MAX ? [] : computed) {
    const probe = filled(json, output, (path, value) => (groupOf(path) === probed ? anotherValue(value) : value));
    if (!(await parsesTo(parse, probe, output))) computed.delete(probed);
  }
  return filled(json, output, (path, value) => (computed.has(groupOf(path)) ? undefined : value));
}

/** Returns the paths, as JSON arrays, of the fields that the schema looks for in `json`, whether or not it finds them. */
export async function fieldsRead(parse: Parse, json: unknown): Promise<ReadonlySet<string>> {
  const paths = new Set<string>();
  const observed = (part: unknown, path: Path): unknown => {
    if (Array.isArray(part)) return part.map((element, at) => observed(element, [...path, at]));
    if (!isFields(part)) return part;
    const has = (copy: object, name: PropertyKey): boolean => {
      if (typeof name === 'string' && (Object.hasOwn(copy, name) || !(name in copy)))
        paths.add(JSON.stringify([...path, name]));
      return name in copy;
    };
    const fields = Object.entries(part).map(([name, field]) => [name, observed(field, [...path, name])]);
    return new Proxy(Object.fromEntries(fields), {
      has,
      get: (copy, name) => (has(copy, name) ? copy[name] : undefined),
    });
  };
  await parse(observed(json, [])).catch(() => {}); // `structuredClone` refuses a proxy
  return paths;
}

/** Copies `json`, and adds what `fill` returns for each field that only `output` has. */
function filled(
  json: unknown,
  output: unknown,
  fill: (path: Path, value: unknown) => unknown,
  path: Path = [],
): unknown {
  if (Array.isArray(json) && Array.isArray(output) && json.length === output.length)
    return json.map((element, at) => filled(element, output[at], fill, [...path, at]));
  if (!isFields(json) || !isFields(output)) return json;
  const given = Object.entries(json).map(([name, part]) => [name, filled(part, output[name], fill, [...path, name])]);
  const added = Object.entries(output).filter(([name, part]) => part !== undefined && !Object.hasOwn(json, name));
  return Object.fromEntries([...given, ...added.map(([name, part]) => [name, fill([...path, name], part)])]);
}

export function anotherValue(value: unknown): unknown {
  if (typeof value === 'number') return value + 1;
  return typeof value === 'string' ? `${value}?` : !value;
}

export async function parsesTo(parse: Parse, json: unknown, output: unknown): Promise<boolean> {
  return isDeepStrictEqual(await tryParse(parse, json), { value: output });
}

/**
 * Returns the path of a field that the schema ignores, or null. A field that the schema renames is not ignored.
 * @param earlier  the stored value that an update started from, whose unknown fields are kept on purpose
 */
export async function strippedField(
  parse: Parse,
  json: unknown,
  output: unknown,
  earlier: unknown,
): Promise<string | null> {
  const missing = new Map(missingFields(json, output, 'value'));
  if (missing.size === 0) return null;
  // Only names are compared, because an update can move an element with its unknown fields.
  const earlierText = JSON.stringify(earlier ?? null);
  const candidates = [...missing].filter(([, { name }]) => !earlierText.includes(`${JSON.stringify(name)}:`));
  for (const [path, { parent, name }] of candidates.slice(0, STRIPPED_CANDIDATES_MAX)) {
    const without = JSON.stringify(json, function (this: unknown, key: string, part: unknown) {
      return this === parent && key === name ? undefined : part;
    });
    if (await parsesTo(parse, JSON.parse(without), output)) return path;
  }
  return null;
}

function* missingFields(
  json: unknown,
  output: unknown,
  path: string,
): Generator<[path: string, field: { readonly parent: object; readonly name: string }]> {
  if (Array.isArray(json) && Array.isArray(output)) {
    for (const [at, element] of json.entries()) yield* missingFields(element, output[at], `${path}[]`);
  } else if (isFields(json) && isFields(output)) {
    for (const [name, part] of Object.entries(json)) {
      if (Object.hasOwn(output, name)) yield* missingFields(part, output[name], `${path}.${name}`);
      else yield [`${path}.${name}`, { parent: json, name }];
    }
  }
}
