/** A handler that throws after it has ended its attempt. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../../../../test/support/until.ts';
import { op, open } from '../../../../exports/coterie.ts';
import { collectWarnings } from '../../../client/kv/warnings.fixture.ts';

const COMPLETIONS = {
  'transact()': (job) => job.transact((tx) => tx.put('written', '')),
  'done()': (job) => job.done(op.put('written', '')),
  'a transact() that it does not await': (job) => void job.transact((tx) => tx.put('written', '')),
};

const STARTS = {
  job: async (store, handler) => [store.queue('q').work(handler), () => store.queue('q').add(1)],
  "cron's run": async (store, handler) => [await store.cron('c', '0 0 1 1 *', handler), () => store.triggerCron('c')],
};

for (const [what, start] of Object.entries(STARTS)) {
  for (const [how, complete] of Object.entries(COMPLETIONS)) {
    test(`a ${what} stays completed if its handler throws after ${how}`, async (t) => {
      const warnings = collectWarnings(t);
      await using store = await open(':memory:');
      const [worker, add] = await start(store, async (job) => {
        await complete(job);
        throw new Error('late');
      });
      const events = [];
      for (const event of ['completed', 'failed']) worker.on(event, () => events.push(event));
      await add();
      await eventually(() => warnings.length > 0, 'the warning');
      await worker.close();
      assert.deepEqual([events, warnings.map(({ code }) => code)], [['completed'], ['handlerThrew']]);
      assert.match(warnings[0].message, /^the handler of .* threw after the job had completed: late$/);
      assert.notEqual(await store.get('written'), null);
    });
  }
}

test('a job does not fail if its handler throws after retryAfter()', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  await store.queue('q').add(1);
  await using _worker = store.queue('q').work((job) => job.retryAfter(60_000).then(() => assert.fail('late')));
  await eventually(() => warnings.length > 0, 'the warning');
  assert.match(warnings[0].message, /threw after the job had returned to the queue: late$/);
});
