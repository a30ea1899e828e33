import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { WatchCompactedError } from '../../client/kv/watch-position.ts';

test('onPossibleGap is not called if the stored messages account for all compacted revisions that could hold one', async () => {
  await using store = await open(':memory:');
  const topic = store.topic<number>('news');
  const after = await topic.publish(1);
  await topic.publish(2);
  await topic.publish(3);
  await store.compact((await store.put('unrelated', '')).revision);
  for await (const { value } of topic.subscribe({ after, onPossibleGap: () => assert.fail('nothing is lost') })) {
    if (value === 3) break;
  }
});

test("onPossibleGap is called if a message was published, deleted and compacted after the subscriber's position", async () => {
  await using store = await open(':memory:');
  const topic = store.topic<number>('news');
  const after = await topic.publish(1);
  await topic.publish(2);
  await store.compact((await store.delete({ prefix: 'topic/news/' })).revision);
  await topic.publish(3);
  const messages = topic.subscribe({ after, onPossibleGap: () => Promise.reject(new Error('gap')) });
  await assert.rejects(messages[Symbol.asyncIterator]().next(), /gap/);
});

test('each message is delivered once if a compaction ends the watch within a revision', async (t) => {
  await using store = await open(':memory:');
  const topic = store.topic<number>('news');
  const after = await topic.publish(0);
  await store.transact(async (tx) => {
    for (const value of [1, 2, 3]) topic.in(tx).publish(value);
  });
  const last = await topic.publish(4);
  const watch = t.mock.method(store, 'watch').mock;
  watch.mockImplementationOnce(async function* (keys, options) {
    for await (const change of store.watch(keys, options)) {
      yield change;
      throw new WatchCompactedError(change.revision, last);
    }
  });
  const values: number[] = [];
  for await (const { value } of topic.subscribe({ after })) if (values.push(value) && value === 4) break;
  assert.deepEqual([values, watch.callCount()], [[1, 2, 3, 4], 2]);
});

async function firstItem(items) {
  for await (const item of items) return item;
}

test('progress reports where a subscription without "after" has started, also on an idle store', async () => {
  await using store = await open(':memory:');
  const topic = store.topic('news');
  const revision = await topic.publish('earlier');
  assert.deepEqual(await firstItem(topic.subscribe({ progressIntervalMs: 1 })), { type: 'progress', revision });
});

test('progress reports the position after a gap, and resuming there does not report the gap again', async () => {
  await using store = await open(':memory:');
  const topic = store.topic('news');
  const after = await topic.publish('seen');
  await topic.publish('lost');
  const { revision } = await store.delete({ prefix: 'topic/news/' });
  await store.compact(revision);
  const progress = await firstItem(topic.subscribe({ after, progressIntervalMs: 1, onPossibleGap: () => {} }));
  assert.deepEqual(progress, { type: 'progress', revision });
  await topic.publish('new');
  assert.equal((await firstItem(topic.subscribe({ after: progress.revision }))).value, 'new');
});

test('no progress is reported until the store has passed "after"', async () => {
  await using store = await open(':memory:');
  const topic = store.topic('news');
  const latest = await topic.publish('seen');
  for (const after of [latest, latest + 10]) {
    const items = topic.subscribe({ after, progressIntervalMs: 1, signal: AbortSignal.timeout(50) });
    await assert.rejects(firstItem(items), { name: 'TimeoutError' });
  }
});
