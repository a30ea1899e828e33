/**
 * Decides what `update` stores. The change sees the schema's output, which is not what is stored: the schema may have
 * dropped fields that a newer version of the program wrote, and transformed others. So this is a three-way merge of
 * the stored JSON, the output before the change, and the change's result:
 *
 * - A field that the change never saw is kept, unless keeping it alters what the schema makes of the result.
 * - A part that the change left alone keeps its stored form, so that no transform is applied to it twice.
 */
import { isDeepStrictEqual } from 'node:util';
import type { SchemaResult } from '../standard-schema.ts';

type Fields = Record<PropertyKey, unknown>;
type Parse = (json: unknown) => Promise<SchemaResult<unknown>>;

/** Marks an array element with its index before the change. Spreading the element copies the mark, and JSON omits it. */
const ORIGIN = Symbol('index before update');

export interface MergeHooks {
  /** The schema turns its own output into a different value of the same type. */
  onRepeatedTransform(): void;
  /** An array element had unknown fields, and the result has a new element that may be a copy of it. */
  onUnmatchedElement(): void;
}

/**
 * Runs `change` on `value`, and returns what to store.
 * @param stored  returns a new copy of the stored JSON
 * @param value  the schema's output for it
 */
export async function mergeUpdate<Output>(
  stored: () => unknown,
  value: Output,
  change: (value: Output) => unknown,
  parse: Parse,
  hooks: MergeHooks,
): Promise<unknown> {
  const json = stored();
  if (isDeepStrictEqual(json, value)) return change(value);
  // The change may mutate `value`, so parse a second copy.
  const second = await parse(stored());
  if (second.issues !== undefined) return change(value);
  const before = second.value;
  const again = await tryParse(parse, before);
  const isIdempotent = again !== null && isDeepStrictEqual(again.value, before);
  if (again !== null && !isIdempotent) hooks.onRepeatedTransform();

  markElements(json, value);
  const after = await change(value);
  const plain = isIdempotent ? after : new Merge(false, false, hooks).of(json, before, after);
  const merged = new Merge(true, isIdempotent, hooks).of(json, before, after);
  const expected = await tryParse(parse, plain);
  const actual = await tryParse(parse, merged);
  if (expected === null || actual === null) return plain;
  if (isDeepStrictEqual(actual, expected)) return merged;
  // A default such as a random id differs each time, so the comparison says nothing.
  return isDeepStrictEqual(await tryParse(parse, plain), expected) ? plain : merged;
}

/** Returns what a reader would get if `value` were stored, or null. A transform may throw when given its own output. */
async function tryParse(parse: Parse, value: unknown): Promise<{ readonly value: unknown } | null> {
  try {
    const result = await parse(JSON.parse(JSON.stringify(value)));
    return result.issues === undefined ? { value: result.value } : null;
  } catch {
    return null;
  }
}

class Merge {
  readonly #keepsUnknown: boolean;
  /** Whether the schema's output can be stored as it is. If so, defaults and converted shapes are written. */
  readonly #isIdempotent: boolean;
  readonly #hooks: MergeHooks;

  constructor(keepsUnknown: boolean, isIdempotent: boolean, hooks: MergeHooks) {
    this.#keepsUnknown = keepsUnknown;
    this.#isIdempotent = isIdempotent;
    this.#hooks = hooks;
  }

  of(stored: unknown, before: unknown, after: unknown): unknown {
    if (!this.#isIdempotent && isSame(before, after)) return stored;
    if (isFields(stored) && isFields(before) && isFields(after)) return this.#fields(stored, before, after);
    if (Array.isArray(stored) && Array.isArray(before) && Array.isArray(after))
      return this.#elements(stored, before, after);
    // The schema may have replaced a value that it does not know, such as a new member of an enum, with a fallback.
    return isPrimitive(stored) && typeof stored === typeof after && before === after ? stored : after;
  }

  #fields(stored: Fields, before: Fields, after: Fields): Fields {
    const known = Object.entries(after).map(([name, part]) => [
      name,
      Object.hasOwn(before, name) ? this.of(stored[name], before[name], part) : part,
    ]);
    const unknown = Object.entries(stored).filter(
      ([name]) => !Object.hasOwn(before, name) && !Object.hasOwn(after, name),
    );
    return Object.fromEntries(this.#keepsUnknown ? [...known, ...unknown] : known);
  }

  #elements(stored: unknown[], before: unknown[], after: unknown[]): unknown[] {
    const unmatched = new Set(before.keys());
    const origins = after.map((element) => (isFields(element) ? element[ORIGIN] : undefined));
    for (const origin of origins) if (typeof origin === 'number') unmatched.delete(origin);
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
      const source = typeof origin === 'number' ? sourceOf(stored, before, origin) : undefined;
      return typeof origin === 'number' && source !== undefined ? this.of(source, before[origin], element) : element;
    });
  }
}

/** Marks the array elements in `value` that differ from their stored form. */
function markElements(stored: unknown, value: unknown): void {
  if (isFields(stored) && isFields(value)) {
    for (const [name, part] of Object.entries(value)) markElements(stored[name], part);
  } else if (Array.isArray(stored) && Array.isArray(value)) {
    for (const [index, element] of value.entries()) {
      const source = sourceOf(stored, value, index);
      if (source === undefined || isDeepStrictEqual(source, element)) continue;
      markElements(source, element);
      if (isFields(element)) Reflect.set(element, ORIGIN, index);
    }
  }
}

/** Returns the stored element that the schema turned into `output[index]`. The schema may have sorted or filtered. */
function sourceOf(stored: readonly unknown[], output: readonly unknown[], index: number): unknown {
  const element = output[index];
  const agrees = (source: unknown): boolean =>
    isFields(source) &&
    isFields(element) &&
    Object.entries(source).every(([name, part]) => !isPrimitive(part) || !(name in element) || element[name] === part);
  const samePlace = stored.length === output.length ? stored[index] : undefined;
  if (!isFields(element) || agrees(samePlace)) return samePlace;
  if (hasSameIdentity(samePlace, element)) return samePlace;
  return stored.find((source) => hasSameIdentity(source, element)) ?? samePlace;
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

function isPrimitive(value: unknown): boolean {
  return typeof value !== 'object' || value === null;
}

/** Whether JSON stores a value as an object with the value's own fields. */
function isFields(value: unknown): value is Fields {
  return Object.prototype.toString.call(value) === '[object Object]' && typeof Object(value).toJSON !== 'function';
}
