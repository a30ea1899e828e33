import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../index.ts';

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
