/**
 * Fixture data that releases from 0.6 on write in addition to `contents-0.5.ts`: sums of `tx.add`, indexes of arrays
 * and of missing values, and namespaces.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Namespace, Store } from '../../src/exports/coterie.ts';
import { MONTH_MS } from './later-contents.ts';

const Task = z.object({
  title: z.string(),
  owner: z.string(),
  tags: z.array(z.string()),
  due: z.number().nullish(),
});
const TASKS = {
  plan: { title: 'Plan', owner: 'ann', tags: ['work', 'größe', 'work'], due: 5 },
  read: { title: 'Read', owner: 'ann', tags: [] },
  rest: { title: 'Rest', owner: 'ann', tags: ['home'], due: null },
  ship: { title: 'Ship', owner: 'bob', tags: ['work'], due: 2 },
};
const AT_WORK = { where: { tags: 'work' } } as const;
const OF_ANN = { where: { owner: 'ann' } } as const;

/**
 * Returns the namespaces to fill. Each gets the same keys, unique values and job ids. In the sharded fixtures, the
 * tenants are in different shards.
 */
function viewsOf(store: Store): [string, Namespace][] {
  const acme = store.namespace('acme/');
  return Object.entries({ store, acme, nested: acme.namespace('eu/'), umbrella: store.namespace('umbrella/') });
}

function tasksIn(view: Namespace) {
  return view.collection('tasks/', Task, {
    indexes: {
      title: { fields: ['title'], unique: true },
      byTag: { fields: ['tags'], arrayField: 'tags', includeMissing: false },
      byDue: { fields: ['owner', 'due'], includeMissing: true },
    },
  });
}

export async function writeContents06(store: Store): Promise<void> {
  for (const [name, view] of viewsOf(store)) {
    const tasks = tasksIn(view);
    for (const [key, task] of Object.entries(TASKS))
      await tasks.put(key, task, key === 'ship' ? { ttlMs: MONTH_MS } : {});
    const cursors = {
      byTag: (await tasks.index('byTag').page({ ...AT_WORK, limit: 1 })).cursor,
      byDue: (await tasks.index('byDue').page({ ...OF_ANN, limit: 1 })).cursor,
    };
    await view.put('task-cursors', JSON.stringify(cursors));
    await view.put('credits', '3');
    await view.transact((tx) => {
      tx.add('credits', -2, { min: 0 });
      return view.queue('receipts').in(tx).add(name, { id: 'first' });
    });
  }
}

/** Verifies the data that `writeContents06` wrote, and processes the jobs. */
export async function verifyContents06(store: Store): Promise<void> {
  for (const [name, view] of viewsOf(store)) {
    await verifyIndexes(view);
    assert.equal((await view.get('credits'))?.valueText, '1');
    const receipts = view.queue('receipts');
    await using _worker = receipts.work(({ value }) => `sent to ${value}`);
    assert.equal(await receipts.result('first'), `sent to ${name}`);
  }
}

async function verifyIndexes(view: Namespace): Promise<void> {
  const tasks = tasksIn(view);
  const keysOf = async (index, query) => (await tasks.index(index).page(query)).entries.map(({ key }) => key).join();
  const cursors = JSON.parse((await view.get('task-cursors')).valueText);
  assert.equal(await keysOf('byTag', AT_WORK), 'plan,ship');
  assert.equal(await keysOf('byTag', { ...AT_WORK, cursor: cursors.byTag }), 'ship');
  assert.equal(await keysOf('byDue', { where: { owner: 'ann', due: null } }), 'read,rest');
  assert.equal(await keysOf('byDue', { ...OF_ANN, cursor: cursors.byDue }), 'rest,plan');
  await assert.rejects(tasks.put('twin', TASKS.plan), { code: 'uniqueViolation', otherKey: 'plan' });

  await tasks.put('plan', { title: 'Plan', owner: 'ann', tags: ['home'] });
  const rowsOf = (index) =>
    Array.fromAsync(view.range({ prefix: `_coterie/index/tasks%2F/v2/` })).then(
      (rows) => rows.filter(({ keyText }) => keyText.includes(`/${index}/`)).length,
    );
  assert.deepEqual([await rowsOf('byTag'), await rowsOf('byDue')], [3, 4], 'a write replaces the old rows');
  assert.equal(await keysOf('byTag', { where: { tags: 'home' } }), 'plan,rest');
}
