import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import * as fc from 'fast-check';
import { z } from 'zod';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { readCollection } from './catalog.ts';
import { checkIndex } from './check.ts';

// Set a non-UTC local zone, to check that a time without a zone is not parsed as local time.
process.env.TZ = 'Asia/Tokyo';
const store = new BackedStore(await EmbeddedBackend.start(null, 'a'));
after(() => store.close());
beforeEach(() => store.delete({ all: true }));

const indexes = {
  at: { fields: ['at'] },
  slot: { fields: ['slot.at', 'room'], unique: true },
  reminder: { fields: ['reminders'], arrayField: 'reminders' },
};
const bookings = store.collection('b/', z.any(), { indexes });
const [at, slot, reminder] = Object.keys(indexes).map((name) => bookings.index(name));
const keysOf = (index, query) => Array.fromAsync(index.list(query), ({ key }) => key);

const NOON = '2030-01-01T12:00:00.000Z';
const OTHER_SPELLINGS_OF_NOON = [
  '2030-01-01T12:00:00Z',
  '2030-01-01T12:00Z',
  '2030-01-01T12:00:00.0Z',
  '2030-01-01T12:00:00.000000Z',
  '2030-01-01T12:00:00,000Z',
  '2030-01-01T12:00:00+00:00',
  '2030-01-01T14:00:00.000+02:00',
  '2030-01-01T06:30-0530',
  '2030-01-02T01:00+13',
  '2030-01-01t12:00:00.000z',
  '2030-01-01T12:00:00',
  '2030-01-01T13:00:00+01:00[Europe/Paris]',
];

/** Stores entries and their index rows as release 0.10 did, with times in any format. */
async function putOld(entries) {
  for (const [key, value] of Object.entries(entries)) await store.put(`b/${key}`, JSON.stringify(value));
  for (const index of [at, slot, reminder]) await index.build();
}

test('a new indexed time not in toISOString() format is rejected, also in an array or nested field', async () => {
  for (const time of OTHER_SPELLINGS_OF_NOON) {
    for (const value of [{ at: time }, { slot: { at: time }, room: 1 }, { reminders: [NOON, time] }]) {
      const message = /such as '2030-01-01T12:00:00.000Z'.*z\.coerce\.date/;
      await assert.rejects(bookings.put('k', value), { code: 'invalidValue', message }, time);
    }
  }
  for (const time of ['2030-01-01T12:00:00.000001Z', '2030-01-01T24:00:00.000Z', new Date(8.64e15)])
    await assert.rejects(bookings.put('k', { at: time }), { code: 'invalidValue' });
  assert.equal(await bookings.count(), 0);
});

test('plain dates, other strings and unindexed fields are stored and found unchanged', async () => {
  const texts = ['2030-01-01', '2030-02-30T12:00Z', '2030-01-01T25:00Z', '2030-01-01T12:00Z#7', '2030-01-01 12:00'];
  for (const text of texts) {
    await bookings.put(text, { at: text, note: '2030-01-01T12:00Z' });
    assert.deepEqual(await keysOf(at, { where: { at: text } }), [text]);
  }
});

test("an update may keep an entry's times in legacy formats, but cannot add one", async () => {
  const [old, other] = OTHER_SPELLINGS_OF_NOON;
  await putOld({ k: { at: old, reminders: [old] } });
  await bookings.update('k', (value) => ({ ...value, reminders: [NOON, old] }));
  await bookings.put('k', { at: old, reminders: [old], room: 1 });
  for (const change of [{ at: other }, { reminders: [old, other] }, { slot: { at: old } }])
    await assert.rejects(
      bookings.update('k', (value) => ({ ...value, ...change })),
      { code: 'invalidValue' },
    );
});

test('lookups and bounds accept a time in any ISO format', async () => {
  for (const [key, offsetMs] of Object.entries({ before: -1, noon: 0, after: 1 })) {
    const time = new Date(Date.parse(NOON) + offsetMs);
    await bookings.put(key, { at: time, slot: { at: time }, room: 1 });
  }
  for (const time of [...OTHER_SPELLINGS_OF_NOON, NOON, new Date(NOON), Temporal.Instant.from(NOON)]) {
    assert.equal((await slot.get({ 'slot.at': time, room: 1 }))?.key, 'noon');
    assert.deepEqual(await keysOf(at, { where: { at: time } }), ['noon']);
    assert.deepEqual(await keysOf(slot, { where: { 'slot.at': time }, from: 1 }), ['noon']);
    assert.deepEqual(await keysOf(at, { from: time }), ['noon', 'after']);
    assert.deepEqual(await keysOf(at, { to: time }), ['before']);
  }
  assert.equal(await at.count({ where: { at: '2030-01-01T12:00:00.0001Z' } }), 0);
  assert.equal(await at.count({ from: new Date(-8.64e15), to: new Date(8.64e15) }), 3);
  assert.equal(await at.count({ from: '2030-01-01', to: '2030-01-02' }), 3);
  assert.deepEqual(await keysOf(at, { prefix: '2030-01-01T12:00' }), ['noon', 'after']);
});

test('a lookup by a time in a legacy format finds both legacy and canonical entries', async () => {
  for (const time of OTHER_SPELLINGS_OF_NOON) {
    await store.delete({ all: true });
    await putOld({ old: { at: time, slot: { at: time }, room: 1 }, both: { reminders: [time, NOON] } });
    await bookings.put('new', { at: NOON });
    assert.equal((await slot.get({ 'slot.at': time, room: 1 }))?.key, 'old');
    const { entries, cursor } = await reminder.page({ where: { reminders: time }, limit: 1 });
    assert.deepEqual([entries.map(({ key }) => key), cursor], [['both'], null]);
    const where = { at: time };
    for (const order of ['ascend', 'descend']) {
      const first = await at.page({ where, order, limit: 1 });
      const last = await at.page({ where, order, limit: 1, cursor: first.cursor });
      const keys = [...first.entries, ...last.entries].map(({ key }) => key);
      assert.deepEqual([keys.sort(), last.cursor], [['new', 'old'], null]);
    }
    assert.deepEqual([await at.count({ where, verify: false }), await at.deleteMany({ where })], [2, 2]);
  }
});

test('a range includes a legacy-format UTC time that equals its lower bound', async () => {
  for (const time of [
    '2030-01-01T12:00:00+00:00',
    '2030-01-01T12:00:00.000123Z',
    '2030-01-01T12:00',
    '2030-01-01T12:00Z',
  ]) {
    await putOld({ k: { at: time } });
    assert.deepEqual([await at.count({ from: time }), await at.count({ to: time })], [1, 0], time);
  }
});

test('deleteMany spares a time after the bound even if its legacy format sorts before it', async () => {
  await putOld({
    past: { at: '2030-01-01T03:00:00-08:00' },
    future: { at: '2030-01-01T09:00:00-08:00' },
    never: { at: new Date(8.64e15) },
  });
  assert.equal(await at.deleteMany({ to: new Date(NOON) }), 1);
  await putOld({ tomorrow: { at: '2030-01-01T23:00:00-08:00' } });
  assert.equal(await at.deleteMany({ to: '2030-01-02' }), 1);
  assert.deepEqual(await keysOf(bookings), ['never', 'tomorrow']);
});

test('a range returns every canonical time within its bounds, and no time outside them', async () => {
  const noon = Temporal.Instant.from(NOON);
  const instants = [-3_600e6, -1e6, -1_000, -500, 0, 500, 1_000, 1_500, 100_000, 1e6, 60e6, 3_600e6].map(
    (microseconds) => noon.add({ microseconds }),
  );
  const times = instants.flatMap((instant) => [
    instant.toString(),
    new Date(instant.epochMilliseconds).toISOString(),
    ...['UTC', '+01:00', '-01:00'].map((timeZone) => instant.toString({ timeZone })),
  ]);
  await putOld(Object.fromEntries(times.map((time) => [time, { at: time }])));
  const isCanonical = (time) => time === new Date(time).toISOString();
  const bound = fc.option(fc.constantFrom(...times), { nil: undefined });
  const property = fc.asyncProperty(bound, bound, async (from, to) => {
    const isBefore = (time, limit) => Temporal.Instant.compare(time, limit) < 0;
    const within = [...new Set(times)].filter((time) => !(from && isBefore(time, from)) && (!to || isBefore(time, to)));
    const found = await keysOf(at, { from, to });
    assert.deepEqual(found.filter(isCanonical), within.filter(isCanonical));
    assert.ok(found.every((time) => within.includes(time)));
  });
  await fc.assert(property, { numRuns: 150 });
});

test('index verification reports each time in a legacy format, with advice', async () => {
  await putOld({ old: { at: OTHER_SPELLINGS_OF_NOON[0] }, new: { at: NOON }, date: { at: '2030-01-01' } });
  const faults = [];
  const options = { repair: false, onFault: (fault) => faults.push(fault), onProgress() {} };
  await checkIndex(store, await readCollection(store, 'b/'), 'at', options);
  assert.deepEqual(
    faults.map(({ type, key }) => [type, key]),
    [['unsortedTime', 'old']],
  );
  assert.match(faults[0].message, /^at: .*toISOString.*migrate/);
});

test('the recommended time schema sorts correctly, reads back as a Date and rejects null', async () => {
  const Time = z.union([z.date(), z.iso.datetime({ offset: true })]).pipe(z.coerce.date());
  const typed = store.collection('t/', z.object({ at: Time }), { indexes: { at: indexes.at } });
  await typed.put('later', { at: '2030-01-01T09:00:00-08:00' });
  await typed.put('noon', { at: new Date(NOON) });
  await typed.update('later', (value) => ({ ...value }));
  assert.deepEqual(await keysOf(typed.index('at'), { from: NOON }), ['noon', 'later']);
  assert.deepEqual((await typed.get('later')).value, { at: new Date('2030-01-01T17:00Z') });
  for (const wrong of [null, 0, '2030-01-01T12:00:00', new Date('never')])
    await assert.rejects(typed.put('k', { at: wrong }), { code: 'invalidValue' });
});

test('a unique index rejects a time that an older entry stores without milliseconds', async () => {
  const bookingAt = (time) => ({ slot: { at: time }, room: 1 });
  await putOld({ old: bookingAt('2030-01-01T12:00:00Z') });
  await assert.rejects(bookings.put('twin', bookingAt(NOON)), { code: 'uniqueViolation', otherKey: 'old' });
  await bookings.put('old', bookingAt(NOON));
  assert.equal(await slot.count({ verify: false }), 1);
});

test("a time written under a field's old name is sorted and unique in any format", async () => {
  const Renamed = z.any().transform(({ when, at = when }) => ({ at }));
  const current = store.collection('r/', Renamed, { indexes: { at: { fields: ['at'], unique: true } } });
  const [old, index] = [store.collection('r/', z.any()), current.index('at')];
  await current.put('noon', { at: NOON });
  await assert.rejects(old.put('twin', { when: '2030-01-01T13:00:00+01:00' }), { code: 'uniqueViolation' });
  await old.put('evening', { when: '2030-01-01T09:00:00-08:00' });
  assert.deepEqual(await keysOf(index, { from: NOON }), ['noon', 'evening']);
  await old.put('precise', { when: '2030-01-01T09:00:00.000001-08:00' });
  assert.deepEqual([await keysOf(index, { to: NOON }), await index.deleteMany({ to: NOON })], [[], 0]);
});

test('a non-ISO bound is rejected if the field holds times, and allowed if it holds other strings', async () => {
  await bookings.put('noon', { at: NOON });
  const past = new Date('2020-06-01');
  for (const to of [String(past), past.toUTCString(), '6/1/2020', 'undefined', '2030-01-01 23:00:00', `${+past}`]) {
    for (const call of [
      () => at.deleteMany({ to }),
      () => at.page({ to }),
      () => at.count({ from: to, verify: false }),
    ])
      await assert.rejects(call, { code: 'invalidArgument', message: /must be a Date or an ISO time/ }, to);
  }
  for (const to of ['2031', '2030-02', '2030-01-02', '2030-01-01T13', '2030-01-01\uffff', '\uffff', '~'])
    assert.deepEqual(await keysOf(at, { from: '', to }), ['noon']);
  const days = store.collection('d/', z.object({ at: z.iso.date() }), { indexes });
  await days.put('a', { at: '2030-01-01' });
  await assert.rejects(days.index('at').deleteMany({ to: String(past) }), { code: 'invalidArgument' });
  const notes = store.collection('n/', z.any(), { indexes });
  for (const [key, text] of Object.entries({ a: NOON, b: 'soon' })) await notes.put(key, { at: text });
  assert.equal(await notes.index('at').count({ to: 'undefined' }), 2);
});
