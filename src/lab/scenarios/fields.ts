import { print } from '../../kernel/data/print.ts';
import { isRecord } from '../../kernel/is-object.ts';
import { isMisspelling } from '../../kernel/text/nearest.ts';
import { fieldPath } from '../located-json/parts.ts';

/** An invalid scenario. The message gives the location, what was expected and what was found. */
export class ScenarioError extends Error {
  override readonly name = 'ScenarioError';
  readonly code = 'wrongUse';
}

/** A value in a scenario file, with its path and the file's map from paths to line numbers. */
export interface JsonNode {
  readonly value: unknown;
  readonly path: string;
  readonly lines: ReadonlyMap<string, number>;
}

/** Validates and converts a value. Throws `ScenarioError` if the value is invalid. */
export interface Read<T> {
  (part: JsonNode): T;
  /** The default for a missing field. Without a default, the field is required. */
  readonly absent?: { readonly value: T };
}

type Shape = Readonly<Record<string, Read<unknown>>>;
type ValueOf<R> = R extends Read<infer T> ? T : never;
type RequiredFields<S extends Shape> = {
  readonly [Name in keyof S as undefined extends ValueOf<S[Name]> ? never : Name]: ValueOf<S[Name]>;
};
type OptionalFields<S extends Shape> = {
  readonly [Name in keyof S as undefined extends ValueOf<S[Name]> ? Name : never]?: Exclude<
    ValueOf<S[Name]>,
    undefined
  >;
};
/**
 * The TypeScript type of the object that `object(shape)` returns. A field is optional if its reader can return
 * undefined.
 */
export type ObjectOf<S extends Shape> = RequiredFields<S> & OptionalFields<S>;

export type FieldsOf<T> = { readonly [Name in keyof T]-?: Read<T[Name]> };

/** Formats the line and path of a value for an error message. */
export function where({ path, lines }: Pick<JsonNode, 'path' | 'lines'>): string {
  const line = lines.get(path);
  const what = path === '' ? 'the scenario' : path;
  return line === undefined ? what : `line ${line}: ${what}`;
}

function unexpected(part: JsonNode, expected: string): ScenarioError {
  return new ScenarioError(`${where(part)}: expected ${expected}, found ${print(part.value)}`);
}

function reader<T>(expected: string, is: (value: unknown) => value is T): Read<T> {
  return (part) => {
    if (is(part.value)) return part.value;
    throw unexpected(part, expected);
  };
}

export const text: Read<string> = reader('a string', (value) => typeof value === 'string');
export const flag: Read<boolean> = reader('true or false', (value) => typeof value === 'boolean');
export const texts: Read<string[]> = reader('a list of strings', isTexts);

export function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

type Range = { readonly min?: number; readonly max?: number; readonly whole?: boolean };

export function number({ min = 0, max = Number.MAX_VALUE, whole = false }: Range = {}): Read<number> {
  const bounds = max === Number.MAX_VALUE ? `of at least ${min}` : `from ${min} to ${max}`;
  return reader(
    `a ${whole ? 'whole ' : ''}number ${bounds}`,
    (value): value is number =>
      typeof value === 'number' && value >= min && value <= max && (!whole || Number.isInteger(value)),
  );
}

/**
 * Minimum for options that must be positive, such as timer intervals. A smaller interval would round to zero, and
 * simulated time would stop advancing.
 */
const POSITIVE_MIN = 0.001;
export const POSITIVE: Read<number> = number({ min: POSITIVE_MIN });

/** Reads a number, or a list of numbers from which each seed picks one. */
export function choices(range: Range = {}): Read<number[]> {
  const each = number(range);
  return (part) => {
    const all = Array.isArray(part.value) ? part.value : [part.value];
    if (all.length === 0) throw unexpected(part, 'at least one number');
    return all.map((value) => each({ ...part, value }));
  };
}

export function oneOf<const T extends string>(options: readonly T[]): Read<T> {
  const isOption = (value: unknown): value is T => options.some((option) => option === value);
  return reader(`one of ${options.join(', ')}`, isOption);
}

export function manyOf<const T extends string>(options: readonly T[]): Read<readonly T[]> {
  const isOption = (value: unknown): boolean => options.some((option) => option === value);
  return reader(
    `a list with any of ${options.join(', ')}`,
    (value): value is readonly T[] => Array.isArray(value) && value.every(isOption),
  );
}

/** Reads links written as `"a -> b"` or `"a <-> b"`. Each end is a node, domain, role or `*`. */
export const links: Read<(readonly [string, string])[]> = (part) =>
  texts(part).flatMap((link) => {
    const [, from, arrow, to] = /^\s*(\S+)\s*(<?->)\s*(\S+)\s*$/.exec(link) ?? [];
    if (from === undefined || to === undefined) throw unexpected(part, 'links such as "a -> b" or "a <-> b"');
    return arrow === '->' ? [[from, to] as const] : [[from, to] as const, [to, from] as const];
  });

export function list<T>(each: Read<T>): Read<T[]> {
  return (part) => {
    if (!Array.isArray(part.value)) throw unexpected(part, 'a list');
    return part.value.map((value, index) => each({ ...part, value, path: `${part.path}[${index}]` }));
  };
}

/** Reads an object with arbitrary keys and values of one type. */
export function record<T>(each: Read<T>): Read<Record<string, T>> {
  return (part) => {
    const fields = fieldsOf(part);
    return Object.fromEntries(Object.keys(fields).map((name) => [name, field(part, name, each)]));
  };
}

/** Reads an object with the given fields, and rejects unknown fields. */
export function object<S extends Shape>(shape: S): Read<ObjectOf<S>> {
  return (part) => {
    const fields = fieldsOf(part);
    // Unknown fields come first, because a misspelt field would otherwise be reported as missing.
    const unknown = Object.keys(fields).find((name) => !Object.hasOwn(shape, name));
    if (unknown !== undefined) {
      const place = where({ ...part, path: fieldPath(part.path, unknown) });
      throw new ScenarioError(`${place}: unknown field; expected one of: ${Object.keys(shape).join(', ')}`);
    }
    const read = Object.entries(shape).map(([name, each]) => [name, field(part, name, each)] as const);
    // The cast is safe: each entry comes from the shape's reader for that field.
    return Object.fromEntries(read.filter(([, value]) => value !== undefined)) as ObjectOf<S>;
  };
}

export function field<T>(part: JsonNode, name: string, read: Read<T>): T {
  const value = fieldsOf(part)[name];
  if (value !== undefined) return read({ ...part, value, path: fieldPath(part.path, name) });
  if (read.absent !== undefined) return read.absent.value;
  const misspelt = Object.keys(fieldsOf(part)).find((other) => isMisspelling(other, name));
  if (misspelt === undefined) throw new ScenarioError(`${where(part)}: "${name}" is missing`);
  const place = where({ ...part, path: fieldPath(part.path, misspelt) });
  throw new ScenarioError(`${place}: unknown field; did you mean "${name}"?`);
}

function fieldsOf(part: JsonNode): Readonly<Record<string, unknown>> {
  if (isRecord(part.value)) return part.value;
  throw unexpected(part, 'an object');
}

export function optional<T>(read: Read<T>): Read<T | undefined> {
  return withDefault<T | undefined>(read, undefined);
}

export function withDefault<T>(read: Read<T>, value: T): Read<T> {
  return Object.assign((part: JsonNode) => read(part), { absent: { value } });
}

/** Reads any subset of the numeric options in `known`. Options named in `positive` must be at least `POSITIVE_MIN`. */
export function someNumbers<T extends { readonly [Name in keyof T]: number }>(
  known: T,
  positive: readonly (keyof T)[] = [],
): Read<Partial<T>> {
  const readerOf = (name: string): Read<number> => (positive.some((each) => each === name) ? POSITIVE : number());
  const shape = Object.fromEntries(Object.keys(known).map((name) => [name, optional(readerOf(name))]));
  return object(shape) as Read<Partial<T>>;
}
