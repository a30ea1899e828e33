import { kindOf, type ObjectKind } from './plain.ts';

/**
 * Compares two plain values for deep equality. Equal values have the same `hash`.
 *
 * - Numbers compare as with `Object.is`: NaN equals NaN, and 0 does not equal -0.
 * - Objects and class instances need the same prototype and the same fields, in any order. A field set to `undefined`
 *   differs from a missing field.
 * - Maps and sets need the same entries, in any order.
 * - Byte arrays compare by content, so a `Buffer` can equal a `Uint8Array`.
 */
export function equal(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  const kind = kindOf(a);
  return kind === kindOf(b) && equalObjects(kind, a, b);
}

function equalObjects(kind: ObjectKind, a: object, b: object): boolean {
  switch (kind) {
    case 'object':
      return equalFields(a, b);
    case 'instance':
      return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && equalFields(a, b);
    case 'array':
      return equalArrays(a as unknown[], b as unknown[]);
    case 'bytes':
      return equalBytes(a as Uint8Array, b as Uint8Array);
    case 'map':
      return equalMaps(a as Map<unknown, unknown>, b as Map<unknown, unknown>);
    case 'set':
      return equalSets(a as Set<unknown>, b as Set<unknown>);
    case 'other':
      return false;
    default:
      return kind satisfies never;
  }
}

function equalFields(a: object, b: object): boolean {
  let left = 0;
  for (const _ in b) left += 1;
  for (const name in a) {
    const part: unknown = Reflect.get(b, name); // with `b[name]`, V8 deoptimizes this function in an endless loop
    if (part === undefined && !Object.hasOwn(b, name)) return false;
    if (!equal((a as Record<string, unknown>)[name], part)) return false;
    left -= 1;
  }
  return left === 0;
}

function equalArrays(a: readonly unknown[], b: readonly unknown[]): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index += 1) {
    if (!equal(a[index], b[index])) return false;
  }
  return true;
}

/** Returns whether two byte arrays have the same content. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let index = a.length < WORDS_FROM_BYTES ? 0 : skipEqualWords(a, b); index < a.length; index += 1) {
    if (a[index] !== b[index]) return false;
  }
  return true;
}

/** From this length on, comparing four bytes at a time is worth the cost of creating `DataView`s. */
const WORDS_FROM_BYTES = 512;

function skipEqualWords(a: Uint8Array, b: Uint8Array): number {
  const one = new DataView(a.buffer, a.byteOffset);
  const other = new DataView(b.buffer, b.byteOffset);
  const last = a.length - 4;
  let at = 0;
  while (at <= last && one.getInt32(at, true) === other.getInt32(at, true)) at += 4;
  return at;
}

function equalMaps(a: Map<unknown, unknown>, b: Map<unknown, unknown>): boolean {
  if (a.size !== b.size) return false;
  const structured: [unknown, unknown][] = [];
  for (const [key, value] of a) {
    if (typeof key === 'object' && key !== null) structured.push([key, value]);
    else if (!b.has(key) || !equal(value, b.get(key))) return false;
  }
  return structured.length === 0 || matchAll(structured, [...b]);
}

function equalSets(a: Set<unknown>, b: Set<unknown>): boolean {
  if (a.size !== b.size) return false;
  const structured: unknown[] = [];
  for (const item of a) {
    if (typeof item === 'object' && item !== null) structured.push(item);
    else if (!b.has(item)) return false;
  }
  return structured.length === 0 || matchAll(structured, [...b]);
}

/** Matches each item with a distinct equal element of `among`. Greedy matching works because equality is transitive. */
function matchAll(items: readonly unknown[], among: unknown[]): boolean {
  for (const item of items) {
    const found = among.findIndex((other) => equal(item, other));
    if (found === -1) return false;
    among.splice(found, 1);
  }
  return true;
}

/**
 * Like `equal`, but maps, sets and objects must also have the same insertion order, so no program can distinguish the
 * two values. The model checker compares states this way. The matching hash is `hashInOrder`.
 */
export function equalInOrder(a: unknown, b: unknown): boolean {
  if (a === b) return a !== 0 || Object.is(a, b);
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return Object.is(a, b);
  return equalObjectsInOrder(a, b);
}

function equalObjectsInOrder(a: object, b: object): boolean {
  const kind = kindOf(a);
  if (kind !== kindOf(b)) return false;
  switch (kind) {
    case 'object':
      return equalFieldsInOrder(a, b);
    case 'instance':
      return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && equalFieldsInOrder(a, b);
    case 'array':
      return allEqualInOrder(a as unknown[], b as unknown[]);
    case 'bytes':
      return equalBytes(a as Uint8Array, b as Uint8Array);
    case 'map':
      return equalMapsInOrder(a as Map<unknown, unknown>, b as Map<unknown, unknown>);
    case 'set':
      return allEqualInOrder([...(a as Set<unknown>)], [...(b as Set<unknown>)]);
    case 'other':
      return false;
    default:
      return kind satisfies never;
  }
}

/** V8 reads all keys and all values in bulk faster than it looks up fields by name. */
function equalFieldsInOrder(a: object, b: object): boolean {
  const names = Object.keys(b);
  const parts: unknown[] = Object.values(b);
  let index = 0;
  for (const name in a) {
    if (name !== names[index] || !equalInOrder((a as Record<string, unknown>)[name], parts[index])) return false;
    index += 1;
  }
  return index === names.length;
}

function equalMapsInOrder(a: ReadonlyMap<unknown, unknown>, b: ReadonlyMap<unknown, unknown>): boolean {
  if (a.size !== b.size) return false;
  const others = b.entries();
  for (const [key, item] of a) {
    const other = others.next().value;
    if (other === undefined || !equalInOrder(key, other[0]) || !equalInOrder(item, other[1])) return false;
  }
  return true;
}

function allEqualInOrder(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((item, index) => equalInOrder(item, b[index]));
}
