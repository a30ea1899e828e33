import { print } from '../../kernel/data/print.ts';
import { isRecord } from '../../kernel/is-object.ts';
import { RecordedProcess } from '../../kernel/traces/recorded-state.ts';

/** The fields of a process that runs an external program, once it has started. */
const EXTERNAL_FIELDS = ['state', 'exactState'];

/** Returns the fields that the author of a process has written. For an external program, those are inside `state`. */
export function fieldsOf<T>(process: T): T | object {
  if (!(process instanceof RecordedProcess)) return process;
  const isExternal = Object.keys(process).every((name) => EXTERNAL_FIELDS.includes(name));
  return isExternal && 'state' in process && isRecord(process.state) ? process.state : { ...process };
}

/** Returns a value's children as name-value pairs: object fields, array elements, map entries or set members. */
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

/** Marks a field that does not exist, as opposed to one whose value is `undefined`. */
export const ABSENT: unique symbol = Symbol('absent');

/** Pairs each child of `after` with its value in `before`, in the order of `after`. Removed children come last. */
export function pairsOf(before: unknown, after: unknown): readonly Pair[] {
  const old = new Map(partsOf(before));
  const pairs = partsOf(after).map(([part, now]): Pair => {
    const was = old.has(part) ? old.get(part) : ABSENT;
    old.delete(part);
    return { part, was, now };
  });
  return [...pairs, ...Array.from(old, ([part, was]) => ({ part, was, now: ABSENT }))];
}

/** Returns the value at a path of child names, or `ABSENT` if the path does not exist. */
export function partAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce((whole, name) => (partsOf(whole).find(([part]) => part === name) ?? [name, ABSENT])[1], value);
}
