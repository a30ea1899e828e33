/** Checks the keys that callers pass to a collection. JavaScript would turn any value into a string without complaint. */
import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { type Bytes, toBytes, toKey, toText } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

export function entryKey(prefix: string, key: unknown): string {
  if (typeof key === 'string') return key;
  const problem = `a key of the collection '${prefix}' must be a string: got ${describe(key)}`;
  throw new InvalidArgumentError(`${problem}. ${keyRemedy(key)}`);
}

function keyRemedy(key: unknown): string {
  if (typeof key === 'number' || typeof key === 'bigint')
    return `Pass String(key), which also finds an entry that was stored under the number: its key is '${key}'`;
  if (Array.isArray(key)) return 'For several entries, call getMany(keys). For one key, join its parts';
  return "Pass the entry's id as a string";
}

/** Validates the key bound of a query, whose option is called `name`. Returns undefined if the bound is not set. */
export function keyBound(prefix: string, name: string, bound: unknown): string | undefined {
  if (bound === undefined || typeof bound === 'string') return bound;
  const problem = `"${name}" is compared with the keys of the collection '${prefix}', so it must be a string`;
  throw new InvalidArgumentError(`${problem}: got ${describe(bound)}. ${boundRemedy(bound)}`);
}

function boundRemedy(bound: unknown): string {
  if (bound === null) return 'For no bound, pass undefined';
  if (bound instanceof Date)
    return 'Write the time as the keys have it, such as date.toISOString(), or query an index on the field';
  return "Keys are ordered as text, so '10' comes before '9'. For a range of numbers, query an index on the field";
}

/** Returns the store's keys for the argument of `getMany`. */
export function storeKeys(prefix: string, keys: readonly string[]): string[] {
  if (!Array.isArray(keys)) throw new InvalidArgumentError(`keys must be an array of keys: got ${describe(keys)}`);
  return Array.from(keys, (key) => prefix + entryKey(prefix, key));
}

/** Returns the full store key of an entry. Keys are binary only during an import. */
export function joinKey(prefix: string, key: Bytes): Uint8Array {
  return toKey(typeof key === 'string' ? prefix + key : concatBytes([toBytes(prefix, 'a prefix'), key]));
}

export function keyAsText(key: Bytes): string {
  return typeof key === 'string' ? key : toText(key);
}

export function checkPrefix(prefix: string): void {
  if (typeof prefix !== 'string')
    throw new InvalidArgumentError(`a collection's prefix must be a string: got ${describe(prefix)}`);
}
