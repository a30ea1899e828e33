import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { WatchCompactedError } from '../../client/kv/watch-position.ts';

test('no gap is reported if the compacted revisions leave no room for a lost message', async () => {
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

test('a gap is reported if the compacted revisions leave just enough room for a lost message', async () => {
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
