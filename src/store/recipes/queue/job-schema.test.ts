import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { eventually } from '../../../../test/support/until.ts';
import { forever } from '../../../../test/support/values.ts';
import { open } from '../../../exports/coterie.ts';

const Mail = z.object({ to: z.string().trim(), language: z.string().default('en') });
const valuesIn = (queue, state = 'waiting') => Array.fromAsync(queue.list(state), ({ value }) => value);
const schemaOf = (validate) => ({ '~standard': { version: 1, vendor: 'test', validate } });

const WAITING_ADDS = {
  add: (_store, queue, value) => queue.add(value),
  addMany: (_store, queue, value) => queue.addMany([{ value }]),
  'a debounced add': (_store, queue, value) => queue.add(value, { debounceKey: 'k' }),
  'a debounced addMany': (_store, queue, value) => queue.addMany([{ value, debounceKey: 'k' }]),
  'a debounced in(tx).add': (store, queue, value) =>
    store.transact((tx) => void queue.in(tx).add(value, { debounceKey: 'k' })),
  'a debounced in(tx).addMany': (store, queue, value) =>
    store.transact((tx) => queue.in(tx).addMany([{ value, debounceKey: 'k' }])),
};
const SYNCHRONOUS_ADDS = {
  adds: async (store, queue, value) => store.commit({ success: [queue.adds(value)] }),
  'in(tx).add': (store, queue, value) => store.transact((tx) => assert.match(queue.in(tx).add(value), /./)),
  'in(tx).addMany': (store, queue, value) =>
    store.transact((tx) => assert.equal(queue.in(tx).addMany([{ value }]).length, 1)),
};

const STORED_AS_IN_COLLECTIONS = [
  [Mail, { to: ' ada ', unknown: 1 }],
  [Mail.transform((mail) => ({ ...mail, initial: mail.to[0] })), { to: 'ada' }],
  [z.object({ at: z.coerce.date(), cents: z.string().transform(BigInt) }), { at: new Date(0), cents: '12' }],
  [z.array(z.string()).transform((tags) => new Set(tags)), ['a']],
  [z.string().transform((text) => text || null), ''],
  // This schema throws for trial values that lack the field.
  [z.preprocess((mail) => ({ ...mail, to: mail.to.toLowerCase() }), Mail), { to: 'ADA' }],
  [v.object({ size: v.optional(v.number(), 3) }), {}],
  [type({ size: 'string.numeric.parse' }), { size: '3' }],
];

for (const [how, add] of Object.entries({ ...WAITING_ADDS, ...SYNCHRONOUS_ADDS })) {
  test(`${how} stores the schema's output as a collection does, and the handler gets the parsed value`, async () => {
    await using store = await open(':memory:');
    for (const [index, [schema, value]] of STORED_AS_IN_COLLECTIONS.entries()) {
      const [queue, entries] = [store.queue(`q${index}`, { schema }), store.collection(`c${index}/`, schema)];
      await add(store, queue, value);
      await entries.put('k', value);
      assert.deepEqual(await valuesIn(queue), [(await store.get(`c${index}/k`)).json()]);
      const handled = Promise.withResolvers();
      await using _worker = queue.work((job) => handled.resolve(job.value), { onError: handled.reject });
      assert.deepEqual(await handled.promise, (await entries.get('k')).value);
    }
  });

  test(`${how} rejects an invalid value, and a schema output that would not round-trip`, async () => {
    await using store = await open(':memory:');
    const adding = (schema, value) => add(store, store.queue('q', { schema }), value);
    await assert.rejects(adding(Mail, { to: 1 }), { code: 'invalidValue', message: /of queue "q": to: / });
    await assert.rejects(adding(z.date(), new Date()), { code: 'invalidValue', message: /stored as JSON/ });
    const hashed = z.string().transform((text) => `hash of ${text}`);
    await assert.rejects(adding(hashed, 'secret'), { code: 'invalidValue', message: /change it again/ });
    await assert.rejects(adding(z.string().transform(BigInt), 'ten'), { name: 'SyntaxError' });
    await assert.rejects(adding(z.any(), new Map()), { code: 'invalidArgument', message: /a Map/ });
    assert.equal(await store.count({ prefix: 'queue/' }), 0);
  });

  const canWait = how in WAITING_ADDS;
  test(`${how} ${canWait ? 'waits for' : 'refuses'} an asynchronous schema`, async () => {
    await using store = await open(':memory:');
    const queue = store.queue('q', { schema: Mail.refine(async ({ to }) => to !== 'nobody') });
    const refusal = canWait ? { code: 'invalidValue' } : { code: 'invalidArgument', message: /asynchronous schema/ };
    await assert.rejects(add(store, queue, { to: 'nobody' }), refusal);
    if (canWait) await add(store, queue, { to: 'ada' });
    else await assert.rejects(add(store, queue, { to: 'ada' }), refusal);
    assert.deepEqual(await valuesIn(queue), canWait ? [{ to: 'ada', language: 'en' }] : []);
  });
}

test('addMany names its first invalid job, and adds none', async () => {
  await using store = await open(':memory:');
  for (const schema of [Mail, Mail.refine(async () => true)]) {
    const queue = store.queue('q', { schema });
    const jobs = [{ value: { to: 'ada' } }, { value: {} }, { value: 1 }];
    await assert.rejects(queue.addMany(jobs), { code: 'invalidValue', jobIndex: 1, message: /^jobs\[1\] of/ });
    await assert.rejects(queue.addMany([jobs[0], { data: {} }]), { jobIndex: 1, message: /no option "data"/ });
    await assert.rejects(queue.addMany([null]), { code: 'invalidArgument' });
    await assert.rejects(queue.addMany(jobs[0]), { code: 'invalidArgument' });
    assert.deepEqual(await valuesIn(queue), []);
  }
});

for (const [kind, options, expected] of [
  ['plain', {}, [30, 20, 10, 0]],
  ['grouped', { group: 'g' }, [30, 20, 10, 0]],
  ['debounced', { debounceKey: 'k' }, [0]],
]) {
  test(`${kind} adds that are not awaited keep their order, however long the schema takes`, async () => {
    await using store = await open(':memory:');
    const schema = schemaOf((ms) => {
      if (ms < 0) return Promise.resolve({ issues: [{ message: 'negative' }] });
      return ms === 0 ? { value: ms } : store.clock.wait(ms).then(() => ({ value: ms }));
    });
    const queue = () => store.queue('q', { schema });
    await Promise.allSettled([30, -1, 20, 10, 0].map((value) => queue().add(value, options)));
    assert.deepEqual(await valuesIn(queue()), expected);
  });
}

test('an add waiting for async validation can be aborted, and a queued add ignores later mutations of its arguments', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q', { schema: schemaOf(async (value) => (value === 'hangs' ? forever() : { value })) });
  const abort = new AbortController();
  const hanging = queue.add('hangs', { signal: abort.signal });
  const [value, options] = [{ to: 'ada' }, { id: 'first' }];
  const next = queue.add(value, options);
  value.to = 'changed';
  options.id = 'changed';
  abort.abort();
  await assert.rejects(hanging, { name: 'AbortError' });
  assert.deepEqual([await next, await valuesIn(queue)], ['first', [{ to: 'ada' }]]);
});

test('an add that bypasses its enclosing transaction is rejected, also with an asynchronous schema', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q', { schema: z.number().refine(async () => true) });
  const adding = store.transact(() => queue.add(1));
  await assert.rejects(adding, { message: /not part of its transaction/ });
});

test('a stored job that fails the schema fails without calling the handler, and keeps its value', async () => {
  await using store = await open(':memory:');
  const stripping = schemaOf((value) => {
    delete value.to;
    return { issues: [{ message: 'outdated' }] };
  });
  const options = { attempts: 2, backoffMs: 0, deadLetter: 'dead' };
  const [old, queue] = [store.queue('q', options), store.queue('q', { ...options, schema: stripping })];
  const [id, cancelled] = [await old.add({ to: 1 }), await old.add({ to: 2 })];
  assert.equal(await queue.cancel(cancelled), true);
  const errors = [];
  await using worker = queue.work(assert.fail, { onError: (error, job) => errors.push([error.code, job.value]) });
  await assert.rejects(queue.result(id), { code: 'jobFailed', message: /attempt 2: job ".*" of queue "q": outdated/ });
  await worker.close();
  assert.deepEqual(errors, Array(2).fill(['invalidValue', { to: 1 }]));
  assert.deepEqual((await queue.get(id)).value, { to: 1 });
  assert.deepEqual(await valuesIn(queue, 'failed'), [{ to: 1 }]);
  assert.deepEqual(await valuesIn(store.queue('dead', { schema: Mail })), [{ to: 1 }]);

  await queue.retry();
  await using _fixed = store.queue('q', { schema: z.object({ to: z.coerce.string() }) }).work((job) => job.value);
  assert.deepEqual(await queue.result(id), { to: '1' });
});

test('the handler does not start if the attempt times out during schema validation', async () => {
  await using store = await open(':memory:');
  const checked = Promise.withResolvers();
  const queue = store.queue('q', { schema: schemaOf(() => checked.promise), timeoutMs: 10, attempts: 1 });
  await store.queue('q').add(1);
  let calls = 0;
  await using _worker = queue.work(() => void calls++, { onError() {} });
  await eventually(async () => (await queue.counts()).failed === 1, 'the timeout');
  checked.resolve({ value: 1 });
  await store.clock.wait(5);
  assert.equal(calls, 0);
});
