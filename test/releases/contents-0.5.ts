/**
 * Fixture data that releases from 0.5 on write in addition to `contents-0.4.ts`: indexes in each state, and cursors.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Store } from '../../src/exports/coterie.ts';
import { MONTH_MS } from './later-contents.ts';

const Person = z.object({
  email: z.string(),
  address: z.object({ city: z.string() }),
  balance: z.number(),
  isActive: z.boolean(),
});
const PEOPLE = {
  ann: { email: 'ann@example.com', address: { city: 'Köln' }, balance: 10, isActive: true },
  bob: { email: 'bob@example.com', address: { city: 'Köln' }, balance: -2.5, isActive: true },
  cem: { email: 'cem@example.com', address: { city: 'Köln' }, balance: 9, isActive: true },
  dee: { email: 'dee@example.com', address: { city: 'Köln' }, balance: 0, isActive: false },
  eve: { email: 'eve@example.com', address: { city: 'Oslo' }, balance: 7, isActive: true },
};
const ACTIVE_IN_COLOGNE = { where: { 'address.city': 'Köln', isActive: true } } as const;
/** Key under which the cursors that the release returned are saved, as a service's clients would save them. */
const CURSORS = 'cursors';

const Part = z.object({ serial: z.number() });
/** Number of entries, chosen to exceed one batch of an index build. */
const PARTS = 125;
const PARTS_PROGRESS = '_coterie/index/parts%2F/progress/serial';
const partKey = (serial: number) => String(serial).padStart(3, '0');

function peopleIn(store: Store) {
  return store.collection('people/', Person, {
    indexes: {
      email: { fields: ['email'], unique: true },
      byCity: { fields: ['address.city', 'isActive', 'balance'] },
      dropped: { fields: ['balance'] },
    },
  });
}

function partsIn(store: Store) {
  return store.collection('parts/', Part, { indexes: { serial: { fields: ['serial'], unique: true } } });
}

export async function writeContents05(store: Store): Promise<void> {
  const people = peopleIn(store);
  for (const [key, person] of Object.entries(PEOPLE))
    await people.put(key, person, key === 'eve' ? { ttlMs: MONTH_MS } : {});
  await people.dropIndex('dropped');

  const byCity = people.index('byCity');
  const cursors = {
    byKey: (await people.page({ limit: 2 })).cursor,
    unique: (await people.index('email').page({ limit: 3 })).cursor,
    ascending: (await byCity.page({ ...ACTIVE_IN_COLOGNE, limit: 1 })).cursor,
    descending: (await byCity.page({ ...ACTIVE_IN_COLOGNE, order: 'descend', limit: 1 })).cursor,
  };
  await store.put(CURSORS, JSON.stringify(cursors));
  await writeInterruptedBuild(store);
}

/**
 * Leaves an unfinished index build, which has saved its first batch and was interrupted by a duplicate in the second.
 */
async function writeInterruptedBuild(store: Store): Promise<void> {
  const unindexed = store.collection('parts/', Part);
  await store.transact(async (tx) => {
    for (let serial = 0; serial < PARTS; serial += 1) await unindexed.in(tx).put(partKey(serial), { serial });
    await unindexed.in(tx).put('duplicate', { serial: 0 });
  });
  const onProblem = () => Promise.reject(new Error('interrupted'));
  await assert.rejects(partsIn(store).index('serial').build({ onProblem }), /interrupted/);
  await unindexed.delete('duplicate');
}

/** Verifies the data that `writeContents05` wrote, and finishes the interrupted index build. */
export async function verifyContents05(store: Store): Promise<void> {
  await verifyCursors(store);
  await verifyReadyIndexes(store);
  await verifyDroppedIndex(store);
  await verifyInterruptedBuild(store);
}

async function verifyCursors(store: Store): Promise<void> {
  const { byKey, unique, ascending, descending } = JSON.parse((await store.get(CURSORS)).valueText);
  const people = peopleIn(store);
  const byCity = people.index('byCity');
  const keysOf = async (page) => (await page).entries.map(({ key }) => key).join();
  assert.equal(await keysOf(people.page({ cursor: byKey })), 'cem,dee,eve');
  assert.equal(await keysOf(people.index('email').page({ cursor: unique })), 'dee,eve');
  assert.equal(await keysOf(byCity.page({ ...ACTIVE_IN_COLOGNE, cursor: ascending })), 'cem,ann');
  assert.equal(await keysOf(byCity.page({ ...ACTIVE_IN_COLOGNE, order: 'descend', cursor: descending })), 'cem,bob');
}

async function verifyReadyIndexes(store: Store): Promise<void> {
  const people = peopleIn(store);
  for (const person of Object.values(PEOPLE))
    assert.deepEqual((await people.index('email').get(person.email))?.value, person);
  await assert.rejects(people.put('twin', PEOPLE.ann), { code: 'uniqueViolation', otherKey: 'ann' });

  await people.put('ann', { ...PEOPLE.ann, address: { city: 'Oslo' } });
  const rows = await rowsOf(store, 'byCity');
  assert.equal(rows.map(({ valueText }) => valueText).join(), 'dee,bob,cem,eve,ann', 'a write replaces the old row');
  assert.equal(rows.find(({ lease }) => lease !== 0n)?.valueText, 'eve');
}

async function verifyDroppedIndex(store: Store): Promise<void> {
  const people = peopleIn(store);
  await people.put('bob', { ...PEOPLE.bob, balance: 1 });
  await assert.rejects(people.index('dropped').page(), { code: 'indexDropped' });
  assert.deepEqual(await rowsOf(store, 'dropped'), []);
}

async function verifyInterruptedBuild(store: Store): Promise<void> {
  const index = partsIn(store).index('serial');
  assert.notEqual(await store.get(PARTS_PROGRESS), null);
  await assert.rejects(index.get(0), { code: 'indexNotReady' });
  await index.build();
  assert.deepEqual(
    await Array.fromAsync(index.list(), ({ key }) => key),
    Array.from({ length: PARTS }, (_, serial) => partKey(serial)),
  );
  assert.equal(await store.get(PARTS_PROGRESS), null);
}

function rowsOf(store: Store, index: string) {
  return Array.fromAsync(store.range({ prefix: `_coterie/index/people%2F/v1/${index}/` }));
}
