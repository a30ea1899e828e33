import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackedKeyValueStore } from '../../../src/store/client/kv/backed-key-value-store.ts';
import { toText } from '../../../src/store/client/kv/bytes.ts';
import { simulateIndexes } from './run.ts';

/** The search for a planted bug ends at the first seed that catches it. */
const SEARCH_SEEDS = 30;

const keysWritten = ({ type, key, success = [] }) =>
  type === 'put' || type === 'delete' ? [toText(key)] : success.flatMap(keysWritten);

/** Removes the revision compares on some keys, at any depth. */
function withoutCompares(txn, keys: RegExp) {
  if (txn.success === undefined) return txn;
  const compares = (txn.compares ?? []).filter(({ key, target }) => target !== 'mod' || !keys.test(toText(key)));
  return { ...txn, compares, success: txn.success.map((inner) => withoutCompares(inner, keys)) };
}

const BUGS = [
  ['single group', 'writer', 'its unique rows', /\/v1\//, /occurs twice|(wrong|missing) rows/],
  ['sharded', 'writer', 'its entry', /^users\//, /wrong rows/],
  ['single group', 'writer', 'the definitions', /definitions$/, /(wrong|missing) rows|occurs twice/],
  ['sharded', 'build', 'its entries', /^users\//, /wrong rows/],
];

for (const [topology, role, what, keys, failure] of BUGS) {
  test(`${topology}: simulation catches a ${role} that does not compare ${what}`, async (t) => {
    const { prototype } = BackedKeyValueStore;
    const { commit } = prototype;
    t.after(() => Object.assign(prototype, { commit }));
    prototype.commit = function (txn, options) {
      const sender = keysWritten(txn).some((key) => key.startsWith('users/')) ? 'writer' : 'build';
      return commit.call(this, sender === role ? withoutCompares(txn, keys) : txn, options);
    };
    await assert.rejects(async () => {
      for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) await simulateIndexes(topology, seed);
    }, failure);
  });
}
