/** Random calls of a collection, compared with a `Map`, inside and outside transactions and namespaces. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { z } from 'zod';
import { seedCount } from '../../../../test/support/seeds.ts';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

const STEPS = 150;
const User = z.object({
  email: z.string().toLowerCase().optional(),
  team: z.string().default('red'),
  stats: z.object({ rank: z.number().optional() }),
  tags: z.array(z.string()),
  visits: z.number(),
});
const INDEXES = {
  email: { fields: ['email'], unique: true },
  rank: { fields: ['team', 'stats.rank'], includeMissing: true },
  tag: { fields: ['tags'], arrayField: 'tags' },
};

const someOf = (fields, ...requiredKeys) => fc.record(fields, { requiredKeys, noNullPrototype: true });
const allOf = (fields) => someOf(fields, ...Object.keys(fields));
const key = fc.constantFrom('a', 'a/b', 'ab', 'b', 'c', 'é', 'k'.repeat(70));
const email = fc.constantFrom('ada', 'ADA', 'bob', 'cy', 'Zoë', 'a\0', '');
const team = fc.constantFrom('red', 'blue');
const rank = fc.constantFrom(-2.5, -1, 0, 1, 1e12);
const tag = fc.constantFrom('x', 'xy', '\x01');
const fields = { email, team, stats: someOf({ rank }), tags: fc.array(tag, { maxLength: 3 }), visits: fc.nat(3) };
const selection = fc.oneof(
  allOf({ query: fc.oneof(someOf({ from: key, to: key }), allOf({ prefix: key })) }),
  allOf({ index: fc.constant('email'), query: someOf({ from: email }) }),
  allOf({ index: fc.constant('rank'), query: someOf({ where: allOf({ team }), from: rank, to: rank }, 'where') }),
  allOf({ index: fc.constant('tag'), query: allOf({ where: allOf({ tags: tag }) }) }),
);
const WRITES = ['put', 'put', 'put', 'putIfAbsent', 'update', 'update', 'delete'];
const CALLS = [...WRITES, 'get', 'getMany', 'lookup', 'list', 'page', 'count', 'count'];
const COUNT_OF_UNIQUE_ROWS = { name: 'count', selection: { index: 'email', query: {} }, verify: false };
const callOf = (names) =>
  allOf({
    name: fc.constantFrom(...names),
    key,
    email,
    selection,
    value: someOf(fields, 'stats', 'tags', 'visits'),
    patch: fc.oneof(someOf(fields), allOf({ visits: fields.visits })),
    isLeased: fc.boolean(),
    verify: fc.boolean(),
    order: fc.constantFrom('ascend', 'descend'),
    limit: fc.integer({ min: 1, max: 4 }),
  });
const step = fc.oneof(
  allOf({ mode: fc.constant('direct'), calls: fc.array(callOf([...CALLS, 'updateMany', 'updateMany', 'deleteMany'])) }),
  allOf({ mode: fc.constantFrom('commit', 'abort'), calls: fc.array(callOf(CALLS)) }),
  allOf({ mode: fc.constant('together'), calls: fc.array(callOf(WRITES)) }),
);

const compare = (a, b) => Number(a > b) - Number(a < b);
/** The value by which a query sorts an entry. Undefined if the entry is left out, and null if it lacks the field. */
const POSITIONS = {
  key: ({ key }) => key,
  email: ({ value }) => value.email,
  rank: ({ value }, where) => (value.team === where.team ? (value.stats.rank ?? null) : undefined),
  tag: ({ value }, where) => value.tags.find((each) => each === where.tags),
};

class Model {
  entries = new Map();

  constructor(isIndexed) {
    this.isIndexed = isIndexed;
  }

  put({ key, value: given, isLeased }) {
    const value = User.parse(given);
    const holder = this.isIndexed && value.email !== undefined ? this.lookup(value) : null;
    if (holder !== null && holder !== key) return 'uniqueViolation';
    this.entries.set(key, { key, value, isLeased });
    return true;
  }

  putIfAbsent = (call) => !this.entries.has(call.key) && this.put(call);
  update = (call) => this.put({ ...call, value: { ...(this.get(call) ?? call.value), ...call.patch } });
  delete = ({ key }) => this.entries.delete(key);
  get = ({ key }) => this.entries.get(key)?.value ?? null;
  getMany = ({ key }) => [key, 'b', key].map((each) => this.get({ key: each }));
  lookup = ({ email }) => this.entries.values().find(({ value }) => value.email === email)?.key ?? null;
  list = (call) => this.page(call).slice(0, call.limit);
  page = (call) => this.select(call).map(keyAndValue);
  count = (call) => this.select(call).length;
  deleteMany = (call) => this.select(call).map(this.delete).length;

  updateMany(call) {
    const selected = this.select(call);
    for (const entry of selected) this.put({ ...entry, value: visited(entry.value, call) });
    return selected.length;
  }

  select({ selection: { index = 'key', query }, order }) {
    const { where, from, to, prefix } = query;
    const positionOf = (entry) => POSITIONS[index](entry, where);
    const isSelected = (position) => {
      if (position === null) return from === undefined && to === undefined;
      if (position === undefined || position < from || position >= to) return false;
      return prefix === undefined || position.startsWith(prefix);
    };
    const sorted = [...this.entries.values()]
      .filter((entry) => isSelected(positionOf(entry)))
      .sort((a, b) => compare(positionOf(a) ?? -Infinity, positionOf(b) ?? -Infinity) || compare(a.key, b.key));
    return order === 'descend' ? sorted.reverse() : sorted;
  }

  /** One line for each entry and each of its index rows. */
  rows() {
    return [...this.entries.values()].flatMap(({ key, value, isLeased }) => {
      const indexRows = Number(value.email !== undefined) + 1 + new Set(value.tags).size;
      return new Array(1 + (this.isIndexed ? indexRows : 0)).fill(`${key} ${isLeased}`);
    });
  }
}

const keyAndValue = ({ key, value }) => ({ key, value });
/**
 * Updates a user without changing the unique email, because the result of a failing bulk call would depend on its
 * batching.
 */
const visited = (user, { patch: { email: _, ...patch } }) => ({ ...user, ...patch, visits: user.visits + 1 });

/** Makes a call, and resolves with its result in the model's form. */
function perform(users, call, lease) {
  const { key, value, order, limit, verify } = call;
  const { index, query } = call.selection;
  const target = index === undefined ? users : users.index(index);
  const expiry = call.isLeased ? { lease } : {};
  const calls = {
    put: () => users.put(key, value, expiry),
    putIfAbsent: () => users.put(key, value, { ...expiry, ifAbsent: true }),
    update: () =>
      users
        .update(key, (old) => Object.assign(old ?? { ...value }, call.patch), { ...expiry, keepTtl: false })
        .then(() => true),
    delete: () => users.delete(key),
    get: async () => (await users.get(key))?.value ?? null,
    getMany: async () => (await users.getMany([key, 'b', key])).map((entry) => entry?.value ?? null),
    lookup: async () => (await users.index('email').get(call.email))?.key ?? null,
    list: () => Array.fromAsync(target.list({ ...query, order, limit }), keyAndValue),
    async page(from) {
      const { entries, cursor } = await target.page({ ...query, order, limit, cursor: from });
      return [...entries.map(keyAndValue), ...(cursor === null ? [] : await calls.page(cursor))];
    },
    count: () => target.count({ ...query, verify }),
    deleteMany: () => target.deleteMany({ ...query, all: true }),
    updateMany: () => target.updateMany({ ...query, all: true }, (user) => visited(user, call)),
  };
  return calls[call.name]().catch((error) => (error.code === 'uniqueViolation' ? error.code : Promise.reject(error)));
}

async function runStep({ view, users, model, lease }, { mode, calls }) {
  const possible = calls.filter(({ name, selection }) => model.isIndexed || (name !== 'lookup' && !selection.index));
  const check = async (collection, call) => {
    const expected = model[call.name](call);
    assert.deepEqual({ call, result: await perform(collection, call, lease) }, { call, result: expected });
  };
  const checkAll = async (collection) => {
    if (mode === 'together') await Promise.all(possible.map((call) => check(collection, call)));
    else for (const call of possible) await check(collection, call);
  };
  if (mode === 'direct') return checkAll(users);
  const before = new Map(model.entries);
  const aborted = new Error('aborted');
  try {
    await view.transact(async (tx) => {
      await checkAll(users.in(tx));
      if (model.isIndexed) await check(users.in(tx), COUNT_OF_UNIQUE_ROWS);
      if (mode === 'abort') throw aborted;
    });
  } catch (error) {
    if (error !== aborted) throw error;
    model.entries = before;
  }
}

async function checkStored({ view, users, model }) {
  assert.deepEqual(await Array.fromAsync(users.list(), keyAndValue), model.page({ selection: { query: {} } }));
  const linesOf = (prefix, keyOf) => Array.fromAsync(view.range({ prefix }), (kv) => `${keyOf(kv)} ${kv.lease !== 0n}`);
  const entries = await linesOf('users/', ({ keyText }) => keyText.slice('users/'.length));
  const rows = await linesOf('_coterie/index/users%2F/v', ({ valueText }) => valueText);
  assert.deepEqual([...entries, ...rows].sort(), model.rows().sort());
}

async function subjectIn(view, indexes) {
  const users = view.collection('users/', User, indexes && { indexes });
  return { view, users, model: new Model(indexes !== undefined), lease: await view.lease(3_600) };
}

for (let seed = 1; seed <= seedCount(1, 200); seed += 1) {
  test(`random calls of a collection agree with a model, with seed ${seed}`, async (t) => {
    collectWarnings(t);
    await using store = await open(':memory:');
    const subjects = [
      await subjectIn(store, INDEXES),
      await subjectIn(store.namespace('tenants/').namespace('ä/'), INDEXES),
      await subjectIn(store.namespace('plain/')),
    ];
    const steps = await fc.sample(step, { seed, numRuns: STEPS, plugins: [fc.unbiased()] });
    for (const [at, each] of steps.entries()) {
      const subject = subjects[at % subjects.length];
      await runStep(subject, each);
      await checkStored(subject);
    }
  });
}
