import { print } from '../kernel/index.ts';

/** Lists a value's parts by the names that people know: fields, places in a list, keys of a map, members of a set. */
export function partsOf(value: unknown): readonly (readonly [string, unknown])[] {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return [];
  if (value instanceof Map) return Array.from(value, ([key, part]) => [nameOf(key), part]);
  if (value instanceof Set) return Array.from(value, (member) => [nameOf(member), true]);
  return Object.entries(value);
}

function nameOf(key: unknown): string {
  return typeof key === 'string' ? key : print(key);
}

export interface Pair {
  readonly part: string;
  readonly was: unknown;
  readonly now: unknown;
}

/** Stands for a part that is not there. */
export const ABSENT: unique symbol = Symbol('absent');

/** Pairs the parts of a value with what they were before, in their present order. Parts that are gone come last. */
export function pairsOf(before: unknown, after: unknown): readonly Pair[] {
  const old = new Map(partsOf(before));
  const pairs = partsOf(after).map(([part, now]): Pair => {
    const was = old.has(part) ? old.get(part) : ABSENT;
    old.delete(part);
    return { part, was, now };
  });
  return [...pairs, ...Array.from(old, ([part, was]) => ({ part, was, now: ABSENT }))];
}

/** Follows a path of names, and returns `ABSENT` if it leads nowhere. */
export function partAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce((whole, name) => (partsOf(whole).find(([part]) => part === name) ?? [name, ABSENT])[1], value);
}
