/** Backend-independent tests of `deleteMany` and `updateMany`. `collection.suite.ts` has the rest. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { outliving } from '../embedded.fixture.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const other = new BackedStore(backend);
const writes = (request) => ['put', 'delete'].includes(request.type) || (request.success?.some(writes) ?? false);
/** Runs before each write of `store`. */
let onWrite = () => {};
const store = new BackedStore({
  ...outliving(backend),
  async call(request, signal) {
    if (writes(request)) await onWrite();
    return backend.call(request, signal);
  },
});
after(() => other.close());
beforeEach(() => {
  onWrite = () => {};
  return other.delete({ all: true });
});

const Task = z.object({ at: z.number(), visits: z.number().default(0), text: z.string().optional() });
const indexes = { at: { fields: ['at'] } };
const tasks = store.collection('t/', Task, { indexes });
const otherTasks = other.collection('t/', Task, { indexes });
const byTime = tasks.index('at');
const keyOf = (at) => String(1_000 + at);
const visit = (task) => ({ ...task, visits: task.visits + 1 });
const visitCounts = async () => new Set(await Array.fromAsync(tasks.list(), ({ value }) => value.visits));
const fill = (length, text) => Promise.all(Array.from({ length }, (_, at) => otherTasks.put(keyOf(at), { at, text })));

function beforeFirstWrite(work) {
  onWrite = () => {
    onWrite = () => {};
    return work();
  };
}

test('a query that could accidentally select too many entries is rejected, and changes nothing', async () => {
  await fill(3);
  const common = [undefined, null, 'a', {}, { all: false }, { all: 'yes' }, { prefix: '' }, { from: '' }];
  const unknown = ['limit', 'filter', 'dryRun', 'cursor', 'revision'].map((name) => ({ all: true, [name]: 1 }));
  const byKey = [{ where: { at: 1 } }, { from: '1', to: undefined }, { to: null }, { to: 2_000 }, { to: new Date() }];
  const byIndex = [
    ...[{ where: {} }, { where: undefined, from: 0 }, { where: { at: undefined } }, { from: 0, to: undefined }],
    ...[{ to: new Date() }, { to: '5' }, { from: 0, to: new Date() }, { from: true }, { to: new Date('never') }],
  ];
  for (const [target, queries] of [
    [tasks, byKey],
    [byTime, byIndex],
  ]) {
    for (const query of [...common, ...unknown, { all: true, onProgress: 1 }, ...queries]) {
      await assert.rejects(target.deleteMany(query), { code: 'invalidArgument' }, JSON.stringify(query));
      await assert.rejects(target.updateMany(query, visit), { code: 'invalidArgument' }, JSON.stringify(query));
    }
    await assert.rejects(target.updateMany({ all: true }, { visits: 1 }), /a function/);
  }
  assert.deepEqual([await tasks.count(), await visitCounts()], [3, new Set([0])]);
});

test("the type check of a query's bounds ignores the value types of stale index rows", async () => {
  await fill(3);
  await other.collection('t/', z.any(), { indexes }).put('old', { at: '2020' });
  await other.delete('t/old');
  await assert.rejects(byTime.deleteMany({ from: 0, to: new Date() }), /"to" must be a number/);
  await other.delete({ prefix: 't/', to: `t/${keyOf(2)}` });
  assert.equal(await byTime.deleteMany({ to: 5 }), 1);
});

test('bulk calls select by array element or missing field, and maintain all index rows', async () => {
  const Post = z.object({ tags: z.array(z.string()), closedAt: z.number().optional() });
  const posts = store.namespace('blog/').collection('posts/', Post, {
    indexes: {
      tag: { fields: ['tags', 'closedAt'], arrayField: 'tags', includeMissing: true },
      closed: { fields: ['closedAt'], includeMissing: true },
    },
  });
  // Eight entries have more rows than one transaction can move.
  const tags = Array.from({ length: 80 }, (_, at) => `tag${at}`);
  for (let at = 0; at < 9; at += 1) await posts.put(keyOf(at), { tags });
  const [byTag, byClosed] = [posts.index('tag'), posts.index('closed')];
  assert.equal(await byClosed.deleteMany({ to: 5 }), 0);
  await assert.rejects(byTag.deleteMany({ all: true }), /one element of the array/);
  const close = (post, key) => (key === keyOf(0) ? post : { ...post, closedAt: 1 });
  assert.equal(await byTag.updateMany({ where: { tags: 'tag7', closedAt: null } }, close), 8);
  assert.equal(await byTag.deleteMany({ where: { tags: 'tag3' }, to: 5 }), 8);
  assert.equal(await byClosed.deleteMany({ where: { closedAt: null } }), 1);
  assert.equal(await store.count({ prefix: 'blog/_coterie/index/posts%2F/v2/' }), 0);
});

test('a bulk call on an unbuilt index is rejected, unless the collection is empty', async () => {
  assert.equal(await byTime.deleteMany({ to: new Date() }), 0);
  await other.put('t/raw', '{"at":1}');
  await assert.rejects(byTime.deleteMany({ to: 5 }), { code: 'indexNotReady' });
});

test('updateMany visits each entry once, even if it moves entries ahead and history is compacted', async () => {
  await fill(60);
  onWrite = async () => other.compact((await other.put('x', '')).revision);
  assert.equal(await byTime.updateMany({ from: 0 }, (task) => visit({ ...task, at: task.at + 1_000 })), 60);
  assert.deepEqual(await visitCounts(), new Set([1]));
  assert.equal(await byTime.count({ from: 1_000, verify: false }), 60);
});

test('a concurrently modified entry is deleted only if it still matches the query', async () => {
  await fill(60);
  beforeFirstWrite(async () => {
    for (const at of [0, 40]) await otherTasks.put(keyOf(at), { at: 500 });
    await otherTasks.put(keyOf(41), { at: -1 });
    await otherTasks.delete(keyOf(42));
  });
  assert.equal(await byTime.deleteMany({ to: 100 }), 57);
  assert.deepEqual(await Array.fromAsync(tasks.list(), ({ key }) => key), [keyOf(0), keyOf(40)]);
});

test('deleteMany terminates even if entries are added faster than it deletes them', async () => {
  await fill(20);
  let added = 20;
  onWrite = () => Promise.all(Array.from({ length: 20 }, () => otherTasks.put(keyOf(added++), { at: added })));
  assert.equal(await tasks.deleteMany({ all: true }), 20);
});

test('each conflict halves the batch that is retried', async () => {
  await fill(8);
  const runs = [];
  let conflicts = 3;
  onWrite = () => conflicts-- > 0 && otherTasks.put(keyOf(0), { at: 0 });
  await tasks.updateMany({ all: true }, (task, key) => runs.push(key) && visit(task));
  assert.deepEqual([runs.length, await visitCounts()], [8 + 4 + 2 + 8, new Set([1])]);
});

test('large values are split across requests, and a single oversized value fails the call', async () => {
  await fill(10, 'x'.repeat(400_000));
  assert.equal(await tasks.updateMany({ all: true }, visit), 10);
  const grow = (task) => ({ ...task, text: 'x'.repeat(2_000_000) });
  await assert.rejects(tasks.updateMany({ all: true }, grow), { code: 'requestTooLarge' });
});

test('progress is reported per batch, an abort keeps committed batches, and a rerun skips them', async () => {
  await fill(40);
  const cancel = new AbortController();
  const markDone = (task) => ({ ...task, visits: 1 });
  const interrupted = tasks.updateMany(
    { all: true, signal: cancel.signal, onProgress: () => cancel.abort() },
    markDone,
  );
  await assert.rejects(interrupted, { name: 'AbortError' });
  const reports = [];
  assert.equal(await tasks.updateMany({ all: true, onProgress: (report) => reports.push(report) }, markDone), 32);
  assert.deepEqual(
    [reports[0], reports.at(-1)],
    [
      { matched: 8, changed: 0 },
      { matched: 40, changed: 32 },
    ],
  );
});

test('updateMany rejects, reports or repairs an invalid entry, and deleteMany deletes it', async () => {
  await fill(2);
  await other.put('t/old', '{"time":7}');
  await other.put('t/text', 'no JSON');
  await assert.rejects(tasks.updateMany({ all: true }, visit), { code: 'invalidValue' });
  const invalid = [];
  const query = { all: true, onInvalid: (_, { key }) => invalid.push(key) };
  assert.equal(await tasks.updateMany(query, visit), 2);
  assert.equal(await tasks.updateMany({ ...query, repair: ({ time }) => ({ at: time }) }, (task) => task), 1);
  assert.deepEqual([invalid, await byTime.count({ where: { at: 7 } })], [['old', 'text', 'text'], 1]);
  await assert.rejects(
    tasks.updateMany(query, () => ({ at: 'never' })),
    { code: 'invalidValue' },
  );
  assert.equal(await tasks.deleteMany({ from: 'a' }), 2);
});

test('an entry whose lease expires during its batch is not recreated', async () => {
  await fill(2);
  const lease = await other.lease(600);
  await otherTasks.put('leased', { at: 5 }, { lease });
  beforeFirstWrite(() => lease[Symbol.asyncDispose]());
  assert.equal(await byTime.updateMany({ all: true }, visit), 2);
  assert.equal(await tasks.get('leased'), null);
});

test('options passed as an argument after the query are rejected, not ignored', async () => {
  await fill(3);
  const refusal = { code: 'invalidArgument', message: /takes its options in the query/ };
  for (const target of [tasks, byTime]) {
    await assert.rejects(target.deleteMany({ all: true }, { dryRun: true }), refusal);
    await assert.rejects(target.updateMany({ all: true }, visit, { signal: AbortSignal.abort() }), refusal);
  }
  assert.deepEqual([await tasks.count(), await visitCounts()], [3, new Set([0])]);
});

test('if the updateMany callback returns nothing, the error names the entry and what to return', async () => {
  await fill(1);
  const refusal = { code: 'invalidArgument', message: new RegExp(`must return the new value of 't/${keyOf(0)}'`) };
  await assert.rejects(
    tasks.updateMany({ all: true }, () => {}),
    refusal,
  );
});

test('a bulk call inside a transaction is rejected with advice', async () => {
  const refusal = { code: 'invalidArgument', message: /cannot be part of a transaction/ };
  await store.transact((tx) => {
    for (const target of [tasks.in(tx), tasks.in(tx).index('at')]) {
      assert.throws(() => target.deleteMany({ all: true }), refusal);
      assert.throws(() => target.updateMany({ all: true }, visit), refusal);
    }
  });
});

test("updateMany skips the write if an entry's JSON value is unchanged", async () => {
  const documents = store.collection('d/', z.any());
  const texts = [
    '{ "b": [1.0, 1e2], "a": "\\u00e9" }\n',
    '\ufeff{"b":{"z":1,"2":2,"1":3},"a":null}',
    '{"b": 9007199254740993, "a": 0.10000000000000000001}',
  ];
  for (const [at, text] of texts.entries()) await store.put(`d/${at}`, text);
  onWrite = () => assert.fail('nothing has changed');
  assert.equal(await documents.updateMany({ all: true }, ({ a, b }) => ({ a, b })), 0);
});

test('updateMany writes a change that only reorders elements, or alters digits that JavaScript rounds', async () => {
  await store.put('d/short', '[1,2]');
  await store.put('d/long', '[{"id":9007199254740993},{"id":9007199254740992}]');
  assert.equal(await store.collection('d/', z.any()).updateMany({ all: true }, (ids) => ids.toReversed()), 2);
  assert.equal((await store.get('d/long')).valueText, '[{"id":9007199254740992},{"id":9007199254740993}]');
});
