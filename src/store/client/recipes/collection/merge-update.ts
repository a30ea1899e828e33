/**
 * Decides what `update` stores. The change sees the schema's output, which is not what is stored: the schema may have
 * dropped fields that a newer version of the program wrote, and transformed others. So this is a three-way merge of
 * the stored JSON, the output before the change, and the change's result:
 *
 * - A field that the change never saw is kept, unless keeping it alters what the schema makes of the result.
 * - A part that the change left alone keeps its stored form, so that no transform is applied to it twice.
 * - So does a part that the schema has replaced with a fallback of the same type, such as a new member of an enum.
 * - So does a 64-bit integer that the schema has converted, because the schema saw it rounded.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaResult } from '../standard-schema.ts';

type Fields = Record<PropertyKey, unknown>;
export type Parse = (json: unknown) => Promise<SchemaResult<unknown>>;

/** Marks an array element with its `Origin`. Spreading the element copies the mark, and JSON omits it. */
const ORIGIN = Symbol('origin');

/** A part of the value before the change: as it is stored, and as the schema's output. */
interface Origin {
  readonly stored: unknown;
  readonly before: unknown;
}

type Marked = Fields & { readonly [ORIGIN]?: Origin };

export interface MergeHooks {
  /** The schema turns its own output into a different value of the same type. */
  onRepeatedTransform(): void;
  /** An array element had unknown fields, and the result has a new element that may be a copy of it. */
  onUnmatchedElement(): void;
}

interface MergeSchema {
  /** The stored arrays and objects for which the output has a fallback. */
  readonly replacedParts: ReadonlySet<unknown>;
  /** Runs the schema on a new copy of the stored JSON. */
  parseStored(): Promise<SchemaResult<unknown>>;
  /** Like `tryParse`. */
  readBack(value: unknown): Promise<{ readonly value: unknown } | null>;
}

/** What a merge takes from the stored value. */
interface Kept {
  /** Whether to keep a field with this name that the change never saw. */
  field(name: string): boolean;
  /** Whether to keep the values that the schema has replaced with others of the same type. */
  readonly replaced: boolean;
}

/**
 * Runs `change` on `output`, and returns what to store.
 * @param output  the schema's output for the stored `json`
 */
export async function mergeUpdate<Output>(
  json: unknown,
  output: Output,
  change: (value: Output) => unknown,
  schema: MergeSchema,
  hooks: MergeHooks,
): Promise<unknown> {
  const { parseStored, readBack, replacedParts } = schema;
  // The change may mutate its argument, so parse a second copy.
  const second = await parseStored();
  if (second.issues !== undefined) return change(output);
  const [value, before] = equalCopies(json, output, second.value);
  const again = await readBack(before);
  const isIdempotent = again !== null && isDeepStrictEqual(again.value, before);
  if (again !== null && !isIdempotent) hooks.onRepeatedTransform();

  markElements(json, before, value, isIdempotent);
  const after = await change(value);
  const merge = (kept: Kept) => new Merge(kept, replacedParts, isIdempotent, hooks).of(json, before, after);
  const complete = merge({ field: () => true, replaced: true });
  const actual = await readBack(complete);
  if (actual !== null && isSame(actual.value, after)) return complete;

  const field = await harmlessFields((each) => merge({ field: each, replaced: false }), readBack);
  // A replaced value may take effect after the change, as when the schema caps it at another field.
  const [withReplaced, withOutputs] = [merge({ field, replaced: true }), merge({ field, replaced: false })];
  return (await readAlike(schema, before, withReplaced, withOutputs)) ? withReplaced : withOutputs;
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

/** Returns the paths at which two values differ. They omit the positions in arrays, because elements can move. */
function differingFields(a: unknown, b: unknown, path = ''): string[] {
  if (Array.isArray(a) && Array.isArray(b) && a.length === b.length)
    return a.flatMap((element, at) => differingFields(element, b[at], `${path}[]`));
  if (!isFields(a) || !isFields(b)) return isDeepStrictEqual(a, b) ? [] : [path];
  return Object.keys({ ...a, ...b }).flatMap((name) => differingFields(a[name], b[name], `${path}.${name}`));
}

/** Finds the unknown fields that can be kept. The schema may read some of them after all, as under an old name. */
async function harmlessFields(
  keeping: (field: Kept['field']) => unknown,
  readBack: MergeSchema['readBack'],
): Promise<Kept['field']> {
  const unknownNames = new Set<string>();
  const withNone = keeping((name) => {
    unknownNames.add(name);
    return false;
  });
  const expected = unknownNames.size === 0 ? null : await readBack(withNone);
  if (expected === null) return () => false;
  const actual = await readBack(keeping(() => true));
  if (isDeepStrictEqual(actual, expected)) return () => true;
  // A default such as a random id differs each time, so the comparison says nothing.
  if (actual !== null && !isDeepStrictEqual(await readBack(withNone), expected)) return () => true;
  const harmless = new Set<string>();
  for (const candidate of unknownNames) {
    const attempt = keeping((name) => name === candidate || harmless.has(name));
    if (isDeepStrictEqual(await readBack(attempt), expected)) harmless.add(candidate);
  }
  return (name) => harmless.has(name);
}

/**
 * Makes two outputs for `stored` equal and independent, in place where it can. They differ where a fallback is generated,
 * and share an object where it is a constant of the schema, which neither a mark nor the change must alter.
 */
function equalCopies<T>(stored: unknown, first: T, second: unknown): [T, unknown] {
  if (stored !== undefined && isPrimitive(first)) return [first, first];
  if (isPrimitive(stored) || isPrimitive(second)) return [first, second];
  if (first === second) return [cloneIfPossible(first), cloneIfPossible(first)];
  for (const [name, part] of Object.entries(Object(first))) {
    const source = Array.isArray(first) ? sourceOf(asArray(stored), first, Number(name)) : ownField(stored, name);
    const other: unknown = Object(second)[name];
    const copies = equalCopies(source, part, other);
    if (copies[0] !== part) Reflect.set(Object(first), name, copies[0]);
    if (copies[1] !== other) Reflect.set(Object(second), name, copies[1]);
  }
  return [first, second];
}

function cloneIfPossible<T>(value: T): T {
  try {
    const clone = structuredClone(value);
    return isDeepStrictEqual(clone, value) ? clone : value;
  } catch {
    return value;
  }
}

/** Returns what a reader would get if `value` were stored, or null. A transform may throw when given its own output. */
export async function tryParse(
  parse: Parse,
  value: unknown,
  stringify: (value: unknown) => string = JSON.stringify,
): Promise<{ readonly value: unknown } | null> {
  try {
    const result = await parse(JSON.parse(stringify(value)));
    return result.issues === undefined ? { value: result.value } : null;
  } catch {
    return null;
  }
}

class Merge {
  readonly #kept: Kept;
  readonly #replacedParts: ReadonlySet<unknown>;
  /** Whether the schema's output can be stored as it is. If so, defaults and converted shapes are written. */
  readonly #isIdempotent: boolean;
  readonly #hooks: MergeHooks;

  constructor(kept: Kept, replacedParts: ReadonlySet<unknown>, isIdempotent: boolean, hooks: MergeHooks) {
    this.#kept = kept;
    this.#replacedParts = replacedParts;
    this.#isIdempotent = isIdempotent;
    this.#hooks = hooks;
  }

  of(storedHere: unknown, beforeHere: unknown, after: unknown): unknown {
    // An element may have come from another array.
    const { stored, before } = originOf(after) ?? { stored: storedHere, before: beforeHere };
    const mayBeReplaced = isPrimitive(stored)
      ? isPrimitive(before) && (typeof stored === typeof before || isUnsafeInteger(stored))
      : this.#replacedParts.has(stored);
    const prefersStored = !this.#isIdempotent || (this.#kept.replaced && mayBeReplaced);
    if (prefersStored && isSame(before, after)) return stored;
    if (isFields(stored) && isFields(before) && isFields(after)) return this.#fields(stored, before, after);
    if (Array.isArray(after)) return this.#elements(asArray(stored), asArray(before), after);
    return after;
  }

  #fields(stored: Fields, before: Fields, after: Fields): Fields {
    const known = Object.entries(after).map(([name, part]) => [
      name,
      Object.hasOwn(before, name) ? this.of(stored[name], before[name], part) : this.of(undefined, undefined, part),
    ]);
    const unknown = Object.entries(stored).filter(
      ([name]) => !Object.hasOwn(before, name) && !Object.hasOwn(after, name) && this.#kept.field(name),
    );
    return Object.fromEntries([...known, ...unknown]);
  }

  #elements(stored: unknown[], before: unknown[], after: unknown[]): unknown[] {
    // The schema has at most sorted or filtered these elements, so their positions say nothing about their sources.
    if (isSelectionOf(stored, before)) return after.map((element) => this.of(element, element, element));
    const unmatched = new Set(before.keys());
    const origins = after.map((element) => {
      const origin = originOf(element);
      return origin && before.indexOf(origin.before);
    });
    for (const origin of origins) if (origin !== undefined) unmatched.delete(origin);
    for (const matches of [isSame, hasSameIdentity]) {
      for (const [index, element] of after.entries()) {
        if (origins[index] !== undefined) continue;
        const origin = unmatched.values().find((each) => matches(before[each], element));
        origins[index] = origin;
        if (origin !== undefined) unmatched.delete(origin);
      }
    }
    const isDropped = (index: number): boolean => hasUnknown(sourceOf(stored, before, index), before[index]);
    if (origins.includes(undefined) && unmatched.values().some(isDropped)) this.#hooks.onUnmatchedElement();
    return after.map((element, index) => {
      const origin = origins[index];
      const source = origin === undefined ? undefined : sourceOf(stored, before, origin);
      return this.of(source, origin === undefined || source === undefined ? undefined : before[origin], element);
    });
  }
}

/** Marks the array elements in `value` that cannot be stored as they are. `before` is an unmarked copy of `value`. */
function markElements(stored: unknown, before: unknown, value: unknown, isIdempotent: boolean): void {
  if (isFields(stored) && isFields(before) && isFields(value)) {
    for (const [name, part] of Object.entries(value)) markElements(stored[name], before[name], part, isIdempotent);
  } else if (Array.isArray(stored) && Array.isArray(before) && Array.isArray(value)) {
    for (const [index, element] of value.entries()) {
      const source = sourceOf(stored, value, index);
      if (source === undefined || (isIdempotent ? contains(element, source) : isSame(element, source))) continue;
      markElements(source, before[index], element, isIdempotent);
      if (isFields(element)) Reflect.set(element, ORIGIN, { stored: source, before: before[index] });
    }
  }
}

/** Whether each element of the output is another one of the stored elements. */
function isSelectionOf(stored: readonly unknown[], output: readonly unknown[]): boolean {
  const unused = Map.groupBy(stored, (element) => element);
  return output.every((element) => unused.get(element)?.pop() !== undefined);
}

function originOf(value: unknown): Origin | undefined {
  const marked: Marked | null = isFields(value) ? value : null;
  return marked?.[ORIGIN];
}

function asArray(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Whether the schema has only added to what is stored, as a default does. */
export function contains(output: unknown, stored: unknown): boolean {
  if (isPrimitive(stored) || isPrimitive(output)) return output === stored;
  return Object.entries(Object(stored)).every(([name, part]) => contains(Object(output)[name], part));
}

/** Returns the stored element that the schema turned into `output[index]`. The schema may have sorted or filtered. */
export function sourceOf(stored: readonly unknown[], output: readonly unknown[], index: number): unknown {
  const element = output[index];
  const samePlace = stored.length === output.length ? stored[index] : undefined;
  if (!isFields(element) || agrees(samePlace, element)) return samePlace;
  // Neighbouring 64-bit ids round to the same number, so only the other fields tell such elements apart.
  const isRearranged = () => stored.length !== output.length || output.some((other) => agrees(samePlace, other));
  const equal =
    Object.values(element).some(isUnsafeInteger) && isRearranged()
      ? stored.find((source) => agrees(source, element))
      : undefined;
  if (equal !== undefined) return equal;
  const isAlike = (other: unknown): boolean => hasSameIdentity(other, element);
  const hasIdentity = isAlike(element);
  if (!hasIdentity || isAlike(samePlace)) return samePlace;
  // A fallback can make an element look like another one, which is then still in its own place.
  const hasMoved = samePlace === undefined || stored.some((source, at) => isAlike(source) && !isAlike(output[at]));
  return hasMoved ? stored.find(isAlike) : samePlace;
}

/** Whether the primitive fields that both have are equal. */
function agrees(source: unknown, element: unknown): boolean {
  if (!isFields(source) || !isFields(element)) return false;
  return Object.entries(source).every(
    ([name, part]) => !isPrimitive(part) || !(name in element) || element[name] === part,
  );
}

/** Whether two elements have the same `id` or, if they have none, the same text in all of the second one's strings. */
function hasSameIdentity(old: unknown, element: unknown): boolean {
  if (!isFields(old) || !isFields(element)) return false;
  const names = 'id' in element ? ['id'] : Object.keys(element).filter((name) => typeof element[name] === 'string');
  return names.length > 0 && names.every((name) => old[name] === element[name]);
}

function hasUnknown(stored: unknown, output: unknown): boolean {
  if (isPrimitive(stored) || isPrimitive(output)) return false;
  const parts = new Map(Object.entries(Object(output)));
  return Object.entries(Object(stored)).some(([name, part]) => !parts.has(name) || hasUnknown(part, parts.get(name)));
}

/** Deep equality that ignores marks. */
function isSame(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((part, at) => isSame(part, b[at]));
  if (!isFields(a) || !isFields(b)) return isDeepStrictEqual(a, b);
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => name in b && isSame(a[name], b[name]));
}

/** Whether a value is the same plain data as `json`. It is several times faster than `isDeepStrictEqual`. */
export function equalsJson(json: unknown, value: unknown): boolean {
  if (json === value) return true;
  if (Array.isArray(json))
    return (
      Array.isArray(value) && json.length === value.length && json.every((part, at) => equalsJson(part, value[at]))
    );
  if (!isFields(json) || !isFields(value) || Object.getPrototypeOf(json) !== Object.getPrototypeOf(value)) return false;
  const names = Object.keys(json);
  return names.length === Object.keys(value).length && names.every((name) => equalsJson(json[name], value[name]));
}

export function ownField(value: unknown, name: string): unknown {
  return isFields(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

function isUnsafeInteger(value: unknown): boolean {
  return Number.isInteger(value) && !Number.isSafeInteger(value);
}

function isPrimitive(value: unknown): boolean {
  return typeof value !== 'object' || value === null;
}

/** Whether JSON stores a value as an object with the value's own fields. */
export function isFields(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]' && typeof Object(value).toJSON !== 'function';
}
