import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Message, Store, SubscribeOptions, Topic } from '../../../exports/coterie.ts';
import { watchUntilRefused } from '../../client/kv/compaction.fixture.ts';

async function first<T>(count: number, topic: Topic<T>, options: SubscribeOptions): Promise<Message<T>[]> {
  const messages: Message<T>[] = [];
  for await (const message of topic.subscribe(options)) if (messages.push(message) === count) break;
  return messages;
}

function values<T>(messages: readonly Message<T>[]): T[] {
  return messages.map(({ value }) => value);
}

export function topicTests(current: () => Store): void {
  const compact = async (): Promise<number> => {
    const { revision: older } = await current().put('unrelated', '');
    const { revision } = await current().put('unrelated', '');
    await current().compact(revision);
    await assert.rejects(watchUntilRefused(current(), 'unrelated', older), { code: 'compacted' });
    return revision;
  };

  it('a subscriber is told that it may have missed a deleted message, even if an older message remains', async () => {
    const store = current();
    const topic = store.topic<string>('gaps');
    const after = await topic.publish('seen');
    await topic.publish('lost');
    await topic.publish('kept');
    for await (const kv of store.range({ prefix: 'topic/gaps/' })) if (kv.json() === 'lost') await store.delete(kv.key);
    const through = await compact();
    const gaps: unknown[] = [];
    assert.deepEqual(values(await first(1, topic, { after, onPossibleGap: (gap) => gaps.push(gap) })), ['kept']);
    assert.deepEqual(gaps, [{ after, through, hasOlderMessage: true }]);
    await assert.rejects(first(1, topic, { after, onPossibleGap: () => Promise.reject(new Error('stop')) }), /stop/);
    const message = /topic "gaps".* may have missed messages.*"onPossibleGap".*"progressIntervalMs"/;
    await assert.rejects(first(1, topic, { after }), { code: 'compacted', message });
  });

  it('a subscriber of a quiet topic resumes from its progress after a compaction', async (t) => {
    const store = current();
    if ((await store.status()).version === undefined) return t.skip('etcd reports progress only every ten minutes');
    const topic = store.topic<string>('quiet');
    const start = await topic.publish('seen');
    await topic.publish('last');
    await store.put('unrelated', '');
    const { revision } = await store.put('unrelated', '');
    const received: string[] = [];
    let after = start;
    for await (const item of topic.subscribe({ after, progressIntervalMs: 1 })) {
      if (item.type !== 'progress') received.push(item.value);
      after = item.revision;
      if (after >= revision) break;
    }
    assert.deepEqual(received, ['last']);
    await store.compact(revision);
    await topic.publish('new');
    assert.deepEqual(values(await first(1, topic, { after })), ['new']);
  });

  it('a subscriber behind a compaction still receives a message that was deleted after that compaction', async () => {
    const store = current();
    const topic = store.topic<number>('late');
    const after = await topic.publish(1);
    await topic.publish(2);
    await compact();
    await store.delete({ prefix: 'topic/late/' });
    await topic.publish(3);
    assert.deepEqual(values(await first(2, topic, { after, onPossibleGap: () => {} })), [2, 3]);
  });

  it('a subscriber resumes between the messages of a transaction, also across pages', async () => {
    const store = current();
    const topic = store.topic<number>('batches');
    const after = await topic.publish(-1);
    const all = Array.from({ length: 150 }, (_, index) => index);
    const failing = store.transact((tx) => {
      topic.in(tx).publish(-2);
      throw new Error('undone');
    });
    await assert.rejects(failing, /undone/);
    for (const start of [0, 50, 100]) {
      await store.transact((tx) => {
        for (const value of all.slice(start, start + 50)) topic.in(tx).publish(value);
      });
    }
    const live = await first(150, topic, { after });
    assert.deepEqual(values(live), all);
    const resume = async (): Promise<void> => {
      for (const index of [0, 48, 49, 148]) {
        const options = { after: live[index]?.revision ?? 0, onPossibleGap: () => {} };
        assert.deepEqual(await first(149 - index, topic, options), live.slice(index + 1));
      }
    };
    await resume();
    await compact();
    await resume();
  });
}
