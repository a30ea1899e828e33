/** Backend-independent tests of the `filter` option. `collection.suite.ts` has the rest. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { op } from '../../client/kv/operations.ts';

const store = await open(':memory:');
after(() => store.close());
beforeEach(() => store.delete({ all: true }));

const Task = z.object({ at: z.number(), note: z.string().optional() });
const tasks = store.collection('t/', Task, { indexes: { at: { fields: ['at'] } } });
const byTime = tasks.index('at');
const targets = [tasks, byTime];
const keyOf = (at) => String(10_000 + at);
const isEven = async ({ at }) => at % 2 === 0;
const annotate = (task) => ({ ...task, note: 'changed' });
const timesOf = (entries) => Array.fromAsync(entries, ({ value }) => value.at);
const stored = () =>
  Array.fromAsync(store.range({ prefix: 't/' }), (kv) => `${kv.keyText} ${kv.valueText} ${kv.modRevision}`);
const refused = (message) => ({ code: 'invalidArgument', message });

async function fill(length) {
  for (let from = 0; from < length; from += 200) {
    const times = Array.from({ length: Math.min(200, length - from) }, (_, at) => from + at);
    await store.transact((tx) => Promise.all(times.map((at) => tasks.in(tx).put(keyOf(at), { at }))));
  }
}

/** Asserts that a key or index cursor points at `entry`. Both kinds end with the entry's key. */
function assertEndsAt(cursor, entry) {
  assert.equal(Buffer.from(cursor, 'base64url').subarray(-keyOf(0).length).toString(), entry?.key);
}

/** Runs `check` by key and by index, on snapshots and in a transaction. */
async function withEachReader(check) {
  for (const reader of targets) await check(reader);
  await store.transact((tx) => check(tasks.in(tx)));
  await store.transact((tx) => check(tasks.in(tx).index('at')));
}

/** Calls `check` with a function that makes the call, for each bulk call by key and by index. */
async function withEachBulkCall(check) {
  for (const target of targets) {
    await check((query) => target.deleteMany(query));
    await check((query) => target.updateMany(query, annotate));
  }
}

test('a query awaits its filter, and its limit counts the matches', async () => {
  await fill(9);
  await withEachReader(async (reader) => {
    assert.deepEqual(await timesOf(reader.list({ filter: isEven, limit: 3 })), [0, 2, 4]);
    assert.deepEqual(await timesOf(reader.list({ filter: (_, key) => key.match(/[35]$/), order: 'descend' })), [5, 3]);
    const { entries, cursor } = await reader.page({ filter: isEven, limit: 2 });
    assert.deepEqual(await timesOf(entries), [0, 2]);
    assert.deepEqual(await timesOf(reader.list({ filter: isEven, cursor })), [4, 6, 8]);
    assert.equal(await reader.count({ filter: isEven }), 5);
    assert.equal(await reader.count({ filter: undefined, verify: false }), 9);
  });
  const newest = { sortBy: 'value', order: 'descend', limit: 2 };
  assert.deepEqual(await timesOf(tasks.list({ ...newest, filter: ({ at }) => at < 3 })), [2, 1]);
});

test('after examining 1,000 entries a filtered page ends at its next match, and paging misses none', async () => {
  await fill(1_010);
  await withEachReader(async (reader) => {
    for (const [order, matching, expected] of [
      [
        'ascend',
        [3, 1_004, 1_006, 1_009],
        [
          [3, 1_004],
          [1_006, 1_009],
        ],
      ],
      ['descend', [1, 5], [[5], [1]]],
      ['descend', [1_009], [[1_009]]],
      ['ascend', [], [[]]],
    ]) {
      let examined = 0;
      const filter = ({ at }) => ++examined && matching.includes(at);
      const pages = [];
      let cursor = null;
      do {
        const page = await reader.page({ filter, order, cursor });
        pages.push(await timesOf(page.entries));
        cursor = page.cursor;
        if (cursor !== null) assertEndsAt(cursor, page.entries.at(-1));
      } while (cursor !== null);
      assert.deepEqual([pages, examined], [expected, 1_010]);
    }
  });
  assert.equal((await tasks.page({ filter: () => true, limit: 1_005 })).entries.length, 1_005);
  assert.equal(await byTime.deleteMany({ filter: ({ at }) => at % 100 === 0 }), 11);
  assert.equal(await tasks.count(), 999);
});

test('a cursor never points at an entry that fails the schema', async () => {
  await fill(1_010);
  await store.put(`t/${keyOf(999)}`, '{"at":999,"note":1}');
  await withEachReader(async (reader) => {
    const invalid = [];
    const onInvalid = (_, { key }) => invalid.push(key);
    const { entries, cursor } = await reader.page({ filter: ({ at }) => at >= 999, onInvalid });
    assert.deepEqual([await timesOf(entries), invalid], [[1_000], [keyOf(999)]]);
    assertEndsAt(cursor, entries[0]);
  });
});

test('a page with a filter makes progress although each of its snapshots is compacted', async () => {
  await fill(700);
  for (const reader of targets) {
    for (const [order, expected] of [
      ['ascend', [[20], [680]]],
      ['descend', [[680], [20]]],
    ]) {
      const filter = async ({ at }) => {
        if (at % 100 === 50) await store.compact((await store.put('other', 'x')).revision);
        return at === 20 || at === 680;
      };
      const first = await reader.page({ filter, order });
      assertEndsAt(first.cursor, first.entries.at(-1));
      const second = await reader.page({ filter, order, cursor: first.cursor });
      assert.deepEqual([await timesOf(first.entries), await timesOf(second.entries)], expected);
    }
  }
});

test('a page gives up if its filter always reads a compacted revision', async () => {
  await fill(1);
  const { revision } = await store.put('other', 'x');
  await store.compact((await store.put('other', 'y')).revision);
  await assert.rejects(tasks.page({ filter: () => store.get('other', { revision }) }), { code: 'compacted' });
});

test('an abort stops a filtered page that finds no match', async () => {
  await fill(1_010);
  for (const reader of targets) {
    const controller = new AbortController();
    const filter = ({ at }) => void (at === 1_002 && controller.abort());
    await assert.rejects(reader.page({ filter, signal: controller.signal }), { name: 'AbortError' });
  }
});

test('a transaction conflicts with a change to an entry that its filter has excluded', async () => {
  for (const readerIn of [(tx) => tasks.in(tx), (tx) => tasks.in(tx).index('at')]) {
    await fill(3);
    const counts = [];
    const { promise: hasRead, resolve } = Promise.withResolvers();
    const written = hasRead.then(() => tasks.put(keyOf(1), { at: 1, note: 'new' }));
    await store.transact(async (tx) => {
      counts.push(await readerIn(tx).count({ filter: ({ note }) => note === 'new' }));
      resolve();
      await written;
      tx.put('result', 'x');
    });
    assert.deepEqual(counts, [0, 1]);
  }
});

test('a count with a filter gives up if each of its snapshots is compacted', async () => {
  await fill(200);
  const filter = async ({ at }) => at === 0 && store.compact((await store.put('other', 'x')).revision);
  await assert.rejects(byTime.count({ filter }), { code: 'compacted' });
});

test('a query rejects a filter that it cannot apply', async () => {
  await fill(2);
  for (const reader of targets) {
    await assert.rejects(reader.count({ filter: isEven, verify: false }), refused(/verify: false/));
    for (const filter of [{ at: 1 }, 'at = 1', true, [], {}, null, false]) {
      await assert.rejects(reader.page({ filter }), refused(/must be a function/));
      await assert.rejects(reader.count({ filter }), refused(/must be a function/));
      await assert.rejects(timesOf(reader.list({ filter })), refused(/must be a function/));
    }
  }
  await assert.rejects(timesOf(tasks.list({ filter: isEven, keysOnly: true, onInvalid() {} })), refused(/keysOnly/));
  await assert.rejects(timesOf(tasks.watch({ filter: isEven, initial: true })), refused(/no option "filter"/));
});

test('store-level deletes and namespace clear() reject a filter option', async () => {
  await fill(2);
  const filter = () => false;
  for (const call of [
    () => store.delete({ prefix: 't/', filter }),
    () => store.delete({ prefix: 't/' }, { filter }),
    () => store.delete({ from: 't/', to: 'u', filter }),
    () => store.commit({ success: [op.delete({ prefix: 't/' }, { filter })] }),
    () => store.namespace('n/').clear({ filter }),
  ])
    await assert.rejects(async () => call(), refused(/filter/));
  assert.equal(await tasks.count(), 2);
});

test('a bulk call changes nothing if its filter is undefined, not a function, throws, or returns a non-boolean', async () => {
  await fill(3);
  const before = await stored();
  await withEachBulkCall(async (call) => {
    for (const filter of [undefined, null, {}, { at: 1 }, true, false, 'at'])
      await assert.rejects(call({ all: true, filter }), refused(/"filter"/));
    for (const result of ['closed', -1, [], {}, Promise.resolve([]), isEven])
      await assert.rejects(call({ filter: () => result }), refused(/must return true or false: got .* for 't\/10000'/));
    for (const result of [false, undefined, null, 0, '', Promise.resolve(false)])
      assert.equal(await call({ filter: () => result }), 0);
    await assert.rejects(call({ filter: () => Promise.reject(new Error('no answer')) }), /no answer/);
    await assert.rejects(call({ prefix: '', filter: isEven }), refused(/bounds are empty/));
  });
  assert.deepEqual(await stored(), before);
});

test('a bulk call re-evaluates its filter for an entry changed after the scan or during its batch', async () => {
  await withEachBulkCall(async (call) => {
    for (const changingCall of [1, 2]) {
      await fill(1);
      let calls = 0;
      const filter = async ({ note }) => {
        calls += 1;
        if (calls === changingCall) await tasks.put(keyOf(0), { at: 0, note: 'keep' });
        return note !== 'keep';
      };
      assert.equal(await call({ filter }), 0);
      assert.equal((await tasks.get(keyOf(0))).value.note, 'keep');
    }
  });
});

test("a bulk call does not store its filter's mutations, and leaves no stale index row", async () => {
  await fill(2);
  const filter = (task) => {
    task.at += 100;
    return task.at === 100;
  };
  assert.equal(await byTime.updateMany({ filter }, annotate), 1);
  assert.deepEqual(await timesOf(byTime.list()), [0, 1]);
  assert.equal(await byTime.deleteMany({ filter }), 1);
  assert.equal(await byTime.count({ verify: false }), 1);
});

test('updateMany leaves alone the entries that its filter excludes', async () => {
  const indexes = { name: { fields: ['name'] } };
  const users = store.collection('u/', z.object({ name: z.string().toLowerCase() }), { indexes });
  for (const name of ['Ada', 'Bob']) await store.put(`u/${name}`, JSON.stringify({ name }));
  assert.equal(await users.updateMany({ filter: ({ name }) => name === 'ada' }, () => ({ name: 'Eve' })), 1);
  assert.equal((await store.get('u/Bob')).valueText, '{"name":"Bob"}');
});

test('an invalid entry never matches a filter, and is reported just as without a filter', async () => {
  await fill(2);
  await store.put(`t/${keyOf(1)}`, '{"at":1,"note":7}');
  const filter = () => true;
  await withEachReader(async (reader) => {
    assert.equal(await reader.count({ filter }), 1);
    await assert.rejects(timesOf(reader.list({ filter })), { code: 'invalidValue' });
    assert.deepEqual(await timesOf((await reader.page({ filter, onInvalid() {} })).entries), [0]);
  });
  await assert.rejects(tasks.updateMany({ filter }, annotate), { code: 'invalidValue' });
  const reports = [];
  const callbacks = { onInvalid: (_, { key }) => reports.push(key), onProgress: (soFar) => reports.push(soFar) };
  await tasks.updateMany({ filter, ...callbacks }, annotate);
  assert.deepEqual(reports, [keyOf(1), { matched: 1, changed: 1 }]);
  assert.equal(await tasks.deleteMany({ filter }), 1);
  assert.equal(await byTime.deleteMany({ filter }), 0);
  assert.equal(await tasks.count(), 1);
});

test('the filter of updateMany sees a repaired entry, which is stored only if it matches', async () => {
  for (const at of [0, 1]) await store.put(`t/${at}`, String(at));
  assert.equal(await tasks.updateMany({ filter: isEven, repair: (at) => ({ at }) }, (task) => task), 1);
  assert.deepEqual([(await store.get('t/0')).valueText, (await store.get('t/1')).valueText], ['{"at":0}', '1']);
});

test('an invalidValue error thrown by the filter fails the call, and is not passed to onInvalid', async () => {
  await fill(1);
  await store.put('other/a', '[]');
  const query = { filter: () => store.collection('other/', Task).get('a'), onInvalid: assert.fail };
  await assert.rejects(tasks.updateMany(query, annotate), { code: 'invalidValue' });
  await assert.rejects(tasks.page(query), { code: 'invalidValue' });
});
