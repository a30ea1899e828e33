/** Compares the stored rows of indexes, and lookups through them, with a scan of the collection at the same revision. */
import assert from 'node:assert/strict';
import { isCoterieError, type Store } from '../../../src/exports/coterie.ts';
import { encodeValue } from '../../../src/store/recipes/collection/indexes/encoding.ts';

/** In the sharded store, the entries and the rows are in different shards. */
export const PREFIX = 'users/';
export const METADATA = '_coterie/index/users%2F/';

/** The guarantee that an index must meet. An index is `unchecked` while writers may bypass it. */
type Promised = 'unchecked' | 'noWrongRows' | 'equalsScan';

export async function checkRows(store: Store, promisedFor: (name: string, state: string) => Promised): Promise<void> {
  const stored = await Array.fromAsync(store.range({ prefix: '' }));
  const below = (prefix) => stored.filter(({ keyText }) => keyText.startsWith(prefix));
  const entries = below(PREFIX).map((kv) => ({
    key: kv.keyText.slice(PREFIX.length),
    lease: kv.lease,
    json: kv.json(),
  }));
  for (const { version, indexes } of below(`${METADATA}definitions`).map((kv) => kv.json())) {
    for (const definition of indexes) {
      const { name, unique, state } = definition;
      const promised = promisedFor(name, state);
      if (promised === 'unchecked') continue;
      const start = `${METADATA}v${version}/${name}/`;
      const rows = entries.flatMap(({ key, lease, json }) =>
        tuplesOf(definition, json).map((tuple) => ({ key, lease, values: tuple.map(encodeValue).join('') })),
      );
      const expected = new Set(
        rows.map(({ key, lease, values }) => `${start}${values}${unique ? '' : key} ${key} ${lease}`),
      );
      const actual = new Set(below(start).map(({ keyText, valueText, lease }) => `${keyText} ${valueText} ${lease}`));
      assert.ok(actual.isSubsetOf(expected), `wrong rows: ${JSON.stringify([...actual.difference(expected)])}`);
      if (promised === 'noWrongRows') continue;
      const distinct = new Set(rows.map(({ values }) => values));
      assert.ok(!unique || distinct.size === rows.length, `a value of ${name} occurs twice`);
      assert.ok(expected.isSubsetOf(actual), `missing rows: ${JSON.stringify([...expected.difference(actual)])}`);
    }
  }
}

export interface Lookup {
  readonly name: string;
  readonly where?: Readonly<Record<string, unknown>>;
  /** Whether the index must have every entry. Otherwise it may miss some, or not be ready. */
  readonly isComplete: boolean;
}

/** Resolves with the number of entries that the lookups have found. */
export async function checkLookups(store: Store, schema, indexes, lookups: readonly Lookup[]): Promise<number> {
  const users = store.collection(PREFIX, schema, { indexes });
  const { revision } = await store.put('marker', '');
  const all = await Array.fromAsync(users.list({ revision }));
  const kvs = await Array.fromAsync(store.range({ prefix: PREFIX }, { revision }));
  const stored = new Map(kvs.map((kv) => [kv.keyText.slice(PREFIX.length), kv.json()]));
  let foundCount = 0;
  for (const { name, where = {}, isComplete } of lookups) {
    const what = `${name} where ${JSON.stringify(where)}`;
    const found = await Array.fromAsync(users.index(name).list({ where, revision })).catch((error) =>
      !isComplete && isCoterieError(error, 'indexNotReady') ? [] : Promise.reject(error),
    );
    // Until a build has corrected it, an update keeps a field that the schema changes, and the index uses what is stored.
    const indexedValueOf = ({ key, value }) => (isComplete ? value : { ...value, ...stored.get(key) });
    const expected = matching(indexes[name], where, all, indexedValueOf);
    const foundKeys = new Set(found.map(({ key }) => key));
    const expectedOfFound = expected.filter(({ key }) => foundKeys.has(key));
    assert.deepEqual(found, expectedOfFound, `wrong entries, or a wrong order, in ${what}`);
    foundCount += found.length;
    if (!isComplete) continue;
    assert.equal(found.length, expected.length, `missing entries in ${what}`);
    const rowCount = await users.index(name).count({ where, revision, verify: false });
    assert.equal(rowCount, expected.length, `wrong count of ${what}`);
  }
  return foundCount;
}

/** Returns the entries that a lookup must find, in its order. */
function matching(definition, where, entries, indexedValueOf) {
  const given = Object.keys(where).map((_, at) => where[definition.fields[at]]);
  return entries
    .flatMap((entry) => tuplesOf(definition, indexedValueOf(entry)).map((tuple) => ({ entry, tuple })))
    .filter(({ tuple }) => given.every((value, at) => value === tuple[at]))
    .sort((a, b) => a.tuple.reduce((order, value, at) => order || compareValues(value, b.tuple[at]), 0))
    .map(({ entry }) => entry);
}

/** Compares two values of an indexed field. Null sorts first, and all other values of a field have the same type. */
function compareValues(a, b): number {
  if (a === null || b === null) return Number(b === null) - Number(a === null);
  return Number(a > b) - Number(a < b);
}

/** Returns the lists of field values under which an index has an entry. */
function tuplesOf({ fields, arrayField, includeMissing }, value): unknown[][] {
  let tuples = [[]];
  for (const field of fields) {
    const elements = field === arrayField ? (value[field] ?? []) : [value[field]];
    const present = [...new Set(elements)].filter((element) => element !== undefined && element !== null);
    const indexed = present.length === 0 && includeMissing ? [null] : present;
    tuples = tuples.flatMap((tuple) => indexed.map((element) => [...tuple, element]));
  }
  return tuples;
}
