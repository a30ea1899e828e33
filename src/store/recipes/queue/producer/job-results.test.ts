// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../../exports/coterie.ts';
import { calm } from '../../../client/calm.fixture.ts';

const QUIET = { onError: () => {} };

/** Awaits `onChange(change, range)` before a watch of the store yields a change. */
function tapWatches(t, store, onChange) {
  const watch = store.watch.bind(store);
  return t.mock.method(store, 'watch', async function* (range, options) {
    for await (const change of watch(range, options)) {
      await onChange(change, range);
      yield change;
    }
  }).mock;
}

for (const [options, watchCount] of [
  [{}, 1],
  [{ onProgress: () => {} }, 3],
]) {
  test(`result() calls with { ${Object.keys(options)} } share their watches, and receive no values or results of other jobs`, (t) =>
    calm(async ({ store, connect }) => {
      let bytes = 0;
      const watches = tapWatches(t, store, ({ kv }) => {
        bytes += kv?.value.length ?? 0;
      });
      const [queue, other] = [store.queue('q'), connect('other').queue('q')];
      const values = Array.from({ length: 20 }, (_, value) => value);
      const ids = await queue.addMany(values.map((value) => ({ value, delayMs: 5_000 })));
      const results = Promise.all(ids.map((id) => queue.result(id, options)));
      await store.clock.wait(1_000);
      const commits = t.mock.method(store, 'commit').mock;
      await using _worker = other.work((job) => job.value);
      await other.add('x'.repeat(50_000));
      assert.deepEqual(await results, values);
      assert.ok(bytes < 50_000, `${bytes} bytes`);
      assert.deepEqual([watches.callCount(), commits.callCount()], [watchCount, ids.length]);
    }));
}

for (const late of ['progress', 'deletions']) {
  test(`all progress is reported in order if the watch on the ${late} lags`, (t) =>
    calm(async ({ store, connect }) => {
      tapWatches(t, store, (_, range) => 'prefix' in range === (late === 'progress') && store.clock.wait(1_000));
      for (const group of [undefined, 'g']) {
        const [queue, seen] = [store.queue('q'), []];
        const result = queue.result(await queue.add(1, { group }), { onProgress: (each) => seen.push(each) });
        await store.clock.wait(500);
        const handler = async (job) => {
          for (const step of 'abc') await job.progress(job.attempt + step);
          assert.equal(job.attempt, 2);
        };
        await using _worker = connect(`worker-${group}`).queue('q', { backoffMs: 0 }).work(handler, QUIET);
        await result;
        assert.equal(seen.join(' '), '1a 1b 1c 2a 2b 2c');
      }
    }));
}

test("result() with a lagging watch reports its own job's outcome, even if the id is reused or none is stored", (t) =>
  calm(async ({ store, connect }) => {
    tapWatches(t, store, () => store.clock.wait(5_000));
    const other = connect('other');
    const [queue, unkept] = [other.queue('q', { attempts: 1 }), other.queue('q', { keepResultsMs: 0 })];
    await queue.cancel(await queue.add(0, { id: 'deleted' }));
    const ids = await queue.addMany(['deleted', 'reused', 'retried'].map((id) => ({ value: 0, id })));
    ids.push(await unkept.add(0, { id: 'unkept' }), await unkept.add(0));
    const reader = store.queue('q');
    const ends = Promise.all(ids.map((id) => reader.result(id).catch(({ code }) => code)));
    await store.clock.wait(500);
    await other.commit({ success: [op.delete('queue/q/body/deleted')] });
    await queue.cancel('reused');
    await queue.add(0, { id: 'reused' });
    let failing = 'retried';
    await using _worker = queue.work((job) => (job.id === failing ? assert.fail() : 'done'), QUIET);
    await store.clock.wait(1_000);
    failing = '';
    assert.equal(await queue.retry(), 1);
    assert.deepEqual(await ends, ['jobNotFound', 'jobCancelled', 'jobFailed', undefined, 'jobNotFound']);
  }));
