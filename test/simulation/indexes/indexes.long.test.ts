import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BackedKeyValueStore } from '../../../src/store/client/kv/backed-key-value-store.ts';
import { toText } from '../../../src/store/client/kv/bytes.ts';
import { encodeValue } from '../../../src/store/recipes/collection/indexes/encoding.ts';
import { IndexLayout } from '../../../src/store/recipes/collection/indexes/layout.ts';
import { sample } from '../../support/seeds.ts';
import { simulateBuilds } from './builds.ts';
import { simulateRollout } from './rollout.ts';
import { withoutRowWrites } from './row-writes.ts';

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
  ['single group', 'writer', 'the definitions', /definitions(-v2)?$/, /(wrong|missing) rows|occurs twice/],
  ['sharded', 'build', 'its entries', /^users\//, /wrong rows/],
];

for (const [topology, role, what, keys, failure] of sample(BUGS, (_, at) => at < 2)) {
  test(`${topology}: simulation catches a ${role} that does not compare ${what}`, async (t) => {
    changeCommits(t, role, (txn) => withoutCompares(txn, keys));
    await assert.rejects(search(simulateBuilds, topology), failure);
  });
}

const ROLLOUT_BUGS = [
  [
    'a lookup that trusts a stale row',
    (t) =>
      changeResult(t, 'resolve', async (rows) => (await rows).map((row) => ({ ...row, isStale: row.entry === null }))),
    /wrong entries/,
  ],
  [
    'a build that keeps the stale rows',
    (t) => changeCommits(t, 'build', (txn) => withoutRowWrites(txn, ['delete'])),
    /wrong rows/,
  ],
  [
    'an index that has only one element of an array',
    (t) => changeResult(t, 'rowKeys', (keys) => keys.slice(0, 1)),
    /missing rows/,
  ],
  [
    'an index that leaves out missing values',
    (t) => changeResult(t, 'encodedValues', (values) => values?.filter((value) => value !== encodeValue(null)) ?? null),
    /missing rows/,
  ],
];

for (const [what, plant, failure] of sample(ROLLOUT_BUGS, (_, at) => at === 0)) {
  test(`the simulation of a rollout catches ${what}`, async (t) => {
    plant(t);
    await assert.rejects(search(simulateRollout, 'single group'), failure);
  });
}

async function search(simulate, topology): Promise<void> {
  for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) await simulate(topology, seed);
}

/** Applies `change` to the transactions that write entries (`writer`), or to all other transactions (`build`). */
function changeCommits(t, role: 'writer' | 'build', change): void {
  const { prototype } = BackedKeyValueStore;
  const { commit } = prototype;
  t.after(() => Object.assign(prototype, { commit }));
  prototype.commit = function (txn, options) {
    const sender = keysWritten(txn).some((key) => key.startsWith('users/')) ? 'writer' : 'build';
    return commit.call(this, sender === role ? change(txn) : txn, options);
  };
}

function changeResult(t, method: keyof IndexLayout, change): void {
  const { prototype } = IndexLayout;
  const original = prototype[method];
  t.after(() => Object.assign(prototype, { [method]: original }));
  prototype[method] = function (...given) {
    return change(original.apply(this, given));
  };
}
