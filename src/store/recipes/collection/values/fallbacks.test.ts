import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());

const Status = z.enum(['due', 'paid']);
const Card = z.object({ kind: z.literal('card'), last4: z.string() }).catch({ kind: 'card', last4: '' });
const WALLET = { kind: 'wallet', address: 'x' };
const UNCLEAR = { code: 'invalidValue', message: /does not show/ };
const viewed = (value) => ({ ...value, views: 1 });
const update = (change) => (collection) => collection.update('k', change);
const updateField = (change) => update((value) => ({ ...value, a: change(value.a) }));

/** A newer instance stores the field `a`, and an older one makes a call. Returns what is then stored in `a`. */
async function afterCall(field, a, call, index?) {
  const options = index && { indexes: { index } };
  await store.delete({ all: true });
  await store.collection('c/', z.any(), options).put('k', { a, views: 0 });
  await call(store.collection('c/', z.object({ a: field, views: z.number() }), options));
  return (await store.get('c/k')).json().a;
}

async function assertKept(field, a, index?) {
  for (const call of [update(viewed), (collection) => collection.updateMany({ all: true }, viewed)]) {
    for (const each of new Set([undefined, index])) assert.deepEqual(await afterCall(field, a, call, each), a);
  }
}

test('an update preserves an array element whose schema fallback equals another element', async () => {
  await assertKept(z.array(Status.catch('due')), ['due', 'refunded'], { fields: ['a'], arrayField: 'a' });
});

test("an update preserves an array element without an id, although .catch() makes its field equal another element's", async () => {
  await assertKept(z.array(z.object({ status: Status.catch('due'), cents: z.number() })), [
    { status: 'refunded', cents: 1, reason: 'late' },
    { status: 'due', cents: 2 },
  ]);
});

test('an update preserves an array or object that its schema replaces with a fallback', async () => {
  for (const fallback of [[], ['due'], ['due', 'paid'], ['due', 'due', 'due']])
    await assertKept(z.array(Status).catch(fallback), ['paid', 'refunded'], { fields: ['a'], arrayField: 'a' });
  await assertKept(Card, WALLET, { fields: ['a.last4'] });
  await assertKept(z.record(z.string(), Status).catch({}), { x: 'refunded' }, { fields: ['a.x'] });
  await assertKept(z.array(Card), [WALLET, { kind: 'card', last4: '1234' }, { kind: 'cash' }]);
});

test('reordering keeps the values that .catch() hides, and appending to a .catch() fallback is rejected', async () => {
  const lines = z.array(z.object({ id: z.number(), tags: z.array(Status).catch(() => []) }));
  const stored = [1, 2].map((id) => ({ id, tags: [`new ${id}`] }));
  const reverse = update((value) => ({ ...value, a: value.a.toReversed() }));
  assert.deepEqual(await afterCall(lines, stored, reverse), stored.toReversed());
  const push = update((value) => {
    value.a.push('paid');
    return value;
  });
  await assert.rejects(afterCall(z.array(Status).catch([]), ['refunded'], push), UNCLEAR);
});

test('an update preserves a value whose fallback is random or depends on the time', async () => {
  for (const readsPerTick of [1, 2, 3, 4, 5, 7]) {
    let reads = 0;
    const now = () => Math.floor(reads++ / readsPerTick);
    await assertKept(z.number().min(0).catch(now), -1, { fields: ['a'] });
  }
});

test('removing a value stored under an old field name preserves a sibling value that .catch() hides', async () => {
  const user = z.object({ alias: z.string().optional(), status: Status.catch('due') });
  const renamed = z.preprocess(({ nick, ...rest }) => ({ ...(nick && { alias: nick }), ...rest }), user);
  const remove = update((value) => ({ ...value, a: { status: value.a.status } }));
  assert.deepEqual(await afterCall(renamed, { nick: 'ada', status: 'refunded' }, remove), { status: 'refunded' });
});

test('a stored value that the schema clamps does not reappear when an update raises the limit', async () => {
  const capped = z.object({ n: z.number(), max: z.number() }).transform(({ n, max }) => ({ n: Math.min(n, max), max }));
  const raise = update((value) => ({ ...value, a: { ...value.a, max: 20 } }));
  assert.deepEqual(await afterCall(capped, { n: 12, max: 9, unit: 'kg' }, raise), { n: 9, max: 20, unit: 'kg' });
});

test('updateMany and migrate preserve a value masked by a fallback, unless the migration replaces it', async () => {
  const updateAll = (collection) => collection.updateMany({ all: true }, (same) => same);
  const migrate = (collection) => collection.migrate(viewed);
  for (const [field, a] of [
    [Card, WALLET],
    [Status.catch('due'), 'refunded'],
    [z.array(Status).catch([]), ['refunded']],
  ]) {
    for (const call of [updateAll, migrate]) assert.deepEqual(await afterCall(field, a, call), a);
    const replace = (collection) => collection.migrate((stored) => ({ ...stored, a: field.parse(stored.a) }));
    assert.deepEqual(await afterCall(field, a, replace), field.parse(a));
  }
});

test('an update stores defaults and keeps converted values, also in a part that has a fallback', async () => {
  await assertKept(
    z
      .array(z.string())
      .transform((all) => [...new Set(all)])
      .catch([]),
    ['x', 'x'],
  );
  const sized = z.object({ size: z.coerce.number(), unit: z.string().default('cm') }).catch({ size: 0, unit: 'cm' });
  assert.deepEqual(await afterCall(sized, { size: '5' }, update(viewed)), { size: '5', unit: 'cm' });
  assert.deepEqual(await afterCall(sized, { size: 0 }, update(viewed)), { size: 0, unit: 'cm' });
});

test('removing an element from an array that the schema converts and sorts removes the right one', async () => {
  const days = z
    .array(z.iso.date().transform((day) => new Date(day)))
    .transform((all) => all.toSorted((a, b) => a - b));
  const numbers = z.array(z.coerce.number()).transform((all) => all.toSorted());
  await assertChanges(numbers, ['2', '1'], [[(all) => all.slice(1), ['2']]]);
  const removed = afterCall(
    days,
    ['2027-01-02', '2027-01-01'],
    updateField((all) => all.slice(1)),
  );
  await assert.rejects(removed, { code: 'invalidValue' });
});

async function assertChanges(field, stored, cases) {
  for (const [change, expected] of cases) {
    const result = afterCall(field, stored, updateField(change));
    if (expected === UNCLEAR) await assert.rejects(result, UNCLEAR, String(change));
    else assert.deepEqual(await result, expected, String(change));
  }
}

test('an array element that .catch() hides is not confused with an element that really equals the fallback', async () => {
  const stored = ['refunded', 'due'];
  await assertChanges(z.array(Status.catch('due')), stored, [
    [(all) => all.with(0, 'paid'), ['paid', 'due']],
    [(all) => all.with(1, 'paid'), ['refunded', 'paid']],
    [(all) => all.slice(1), UNCLEAR],
    [(all) => ['paid', ...all], ['paid', ...stored]],
    [structuredClone, stored],
  ]);
});

test('a field value that .catch() hides does not move to another array element that differs only in a number', async () => {
  const lines = z.array(z.object({ status: Status.catch('due'), cents: z.number() }));
  const [refunded, due] = ['refunded', 'due'].map((status) => (cents) => ({ status, cents }));
  for (const cents of [1, 2]) {
    const stored = [refunded(1), due(cents)];
    await assertChanges(lines, stored, [
      [(all) => all.slice(1).map((line) => ({ ...line, cents: 9 })), [due(9)]],
      [(all) => [all[1], due(7)], UNCLEAR],
      [(all) => all.map((line) => ({ ...line, cents: 9 })), [refunded(9), due(9)]],
      [structuredClone, stored],
    ]);
  }
  await assertChanges(lines, [refunded(1)], [[([{ status }]) => [{ status, cents: 9 }], UNCLEAR]]);
});

test('an update preserves a value that .catch() hides, even if an async preprocess step throws while the schema is probed', async () => {
  const named = z.preprocess(async (all) => all.map((name) => name.name ?? name), z.array(z.string()));
  const constant = { kind: 'card', last4: '' }; // Zod copies a fallback unless it comes from a function
  const field = z.object({ named, card: Card.unwrap().catch(() => constant) });
  const result = await afterCall(field, { named: [{ name: 'x' }], card: WALLET }, update(viewed));
  assert.deepEqual(result, { named: [{ name: 'x' }], card: WALLET });
  await new Promise(setImmediate); // An unhandled rejection fails the test.
});

test('an update is rejected if it edits an object that .catch() substituted, but may add an array element beside it', async () => {
  const field = z.object({ status: Status.catch('due'), id: z.coerce.string(), cards: z.array(Card), card: Card });
  const card = { kind: 'card', last4: '1234' };
  for (const hidden of [WALLET, { ...WALLET, last4: '9' }]) {
    const stored = { status: 'refunded', id: 2 ** 60, cards: [hidden, hidden], card: hidden };
    await assertChanges(field, stored, [
      [(old) => ({ ...old, card: { ...old.card, last4: '1234' } }), UNCLEAR],
      [(old) => ({ ...old, cards: [...old.cards.slice(1), card] }), UNCLEAR],
      [(old) => ({ ...old, cards: [card, ...old.cards] }), { ...stored, cards: [card, hidden, hidden] }],
    ]);
  }
});

test("a valid object that happens to equal its schema's fallback is updated normally", async () => {
  const field = z.object({ status: Status.catch('due'), n: z.number().default(0) }).catch({ status: 'due', n: 0 });
  for (const status of ['due', 'refunded'])
    await assertChanges(field, { status, note: 'x' }, [[(old) => ({ ...old, n: 1 }), { status, n: 1, note: 'x' }]]);
});

test('an update may replace a value that .catch() hides with a new array, but not with a possible copy of the fallback', async () => {
  for (const roles of [[], ['guest'], ['guest', 'guest']]) {
    const revoke = (value) => ({ ...value, a: [...roles] });
    for (const fallback of [roles, () => [...roles]]) {
      const field = z.array(z.enum(['admin', 'guest'])).catch(fallback);
      for (const call of [update(revoke), (collection) => collection.updateMany({ all: true }, revoke)])
        assert.deepEqual(await afterCall(field, ['admin', 'billing'], call), roles);
    }
  }
  await assertChanges(Card, WALLET, [[structuredClone, UNCLEAR]]);
  const copies = [(all) => [...all], (all) => all.filter((role) => role !== 'paid'), (all) => all.toSorted()];
  await assertChanges(
    z.array(Status).catch([]),
    ['paid', 'refunded'],
    copies.map((copy) => [copy, UNCLEAR]),
  );
  await assert.rejects(afterCall(z.array(Status).catch([]), ['refunded'], update(structuredClone)), UNCLEAR);
});

test('the update callback gets a copy of a constant fallback object', async () => {
  const unknown = { kind: 'unknown' };
  const text = '[{"kind":"wallet","id":9007199254740993},{"kind":"cash"}]';
  await store.put('constants/k', text);
  await store.collection('constants/', z.array(Card.unwrap().catch(() => unknown))).update('k', (cards) => {
    for (const card of cards) assert.notEqual(card, unknown);
    return cards;
  });
  assert.deepEqual(Reflect.ownKeys(unknown), ['kind']);
  assert.equal((await store.get('constants/k')).valueText, text);
});

test('an update preserves a value that .catch() hides in a union, even after an array element of another union member', async () => {
  const member = (type, list) => z.object({ type: z.literal(type), list });
  const union = z.union([member('ids', z.array(z.coerce.string())), member('states', z.array(Status).catch([]))]);
  const states = { type: 'states', list: ['refunded'] };
  const result = await afterCall(z.array(union), [{ type: 'ids', list: [1] }, states], update(viewed));
  assert.deepEqual(result, [{ type: 'ids', list: [1] }, states]);
});

test('an update preserves a value that .catch() hides, even after 100 values that the schema converts', async () => {
  const numbers = Array.from({ length: 100 }, (_, at) => at);
  const line = z.object({ name: z.string().toLowerCase() });
  const lines = numbers.map((at) => ({ name: `Line ${at}`, hidden: at }));
  for (const [converted, many] of [
    [z.array(z.array(z.coerce.string())), numbers.map((at) => [at])],
    [z.array(line), lines],
    [z.record(z.string(), line), { ...lines }],
  ]) {
    const field = z.object({ many: converted, states: z.array(Status).catch([]) });
    const { states } = await afterCall(field, { many, states: ['refunded'] }, update(viewed));
    assert.deepEqual(states, ['refunded']);
  }
});

test('an update preserves two array elements that .catch() hides, with 100 converted elements between them', async () => {
  const member = (type, list) => z.object({ type: z.literal(type), list });
  const union = z.union([member('ids', z.array(z.coerce.string())), member('states', z.array(Status).catch([]))]);
  const states = { type: 'states', list: ['refunded'] };
  const ids = Array.from({ length: 100 }, (_, at) => ({ type: 'ids', list: [at] }));
  const result = await afterCall(z.array(union), [states, ...ids, states], update(viewed));
  assert.deepEqual([result[0], result.at(-1)], [states, states]);
});
