import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../exports/coterie.ts';
import { take } from '../../client/kv/take.fixture.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { outliving } from '../embedded.fixture.ts';
import { sortableTimestamp } from '../names.ts';

const numbers = (count) => Array.from({ length: count }, (_, index) => index);
const valuesOf = (messages) => messages.map(({ value }) => value);

/** Publisher clocks to test. Each gives the timestamp in the key of each message. */
const CLOCKS = {
  'one clock': (index) => index,
  'five clocks that disagree': (index) => index + (index % 5) * 1_500,
  'a clock that runs backwards': (index) => 1_000_000 - index,
  'random times': (index) => (index * 7_919) % 10_007,
};

/** Publishes the numbers below `count`, and compacts the history. Returns the position before them. */
async function fill(store, count, microsOf = CLOCKS['one clock']): Promise<number> {
  const { revision } = await store.put('unrelated', '');
  const put = (index) => store.put(`topic/news/${sortableTimestamp(microsOf(index))}/k${index}`, String(index));
  for (let first = 0; first < count; first += 500) await Promise.all(numbers(500).map((index) => put(first + index)));
  await store.compact((await store.put('unrelated', '')).revision);
  return revision;
}

for (const [name, microsOf] of Object.entries(CLOCKS)) {
  test(`a catch-up with ${name} keeps the order, and scans each key a few times`, async () => {
    const count = 9_000;
    const backend = await EmbeddedBackend.start(null, 'a');
    const reads = [];
    const call = (request, signal) => {
      reads.push(...(request.type === 'txn' ? request.success : [request]).filter(({ type }) => type === 'range'));
      return backend.call(request, signal);
    };
    await using store = new BackedStore({ ...outliving(backend), call, close: () => backend.close() });
    const after = await fill(store, count, microsOf);
    assert.deepEqual(valuesOf(await take(store.topic('news').subscribe({ after }), count)), numbers(count));
    let scanned = 0;
    for (const { key, end, limit, sortBy, uncounted } of reads.splice(0)) {
      const inRange = end.length === 0 ? 1 : await store.count({ from: key, to: end });
      scanned += limit > 0 && sortBy === 'key' && uncounted ? Math.min(limit, inRange) : inRange;
    }
    assert.ok(scanned < 6 * count, `${scanned} keys`);
  });
}

test('a catch-up continues through further compactions, and reports a message that expired meanwhile', async () => {
  await using store = await open(':memory:');
  const after = await fill(store, 5_000);
  const [values, gaps] = [[], []];
  for await (const { value, revision } of store
    .topic('news')
    .subscribe({ after, onPossibleGap: (gap) => gaps.push(gap) })) {
    values.push(value);
    if (value === 4_999) break;
    if (value === 100) await store.delete({ prefix: `topic/news/${sortableTimestamp(4_990)}` });
    if (value % 100 === 0) await store.compact((await store.put('unrelated', '')).revision);
    if (value === 4_989) assert.ok(gaps.length === 1 && gaps[0].after < revision);
  }
  assert.deepEqual(values, numbers(5_000).toSpliced(4_990, 1));
});

test('a catch-up reports a single message that expires after it has begun', async () => {
  await using store = await open(':memory:');
  const topic = store.topic('news');
  const after = await topic.publish('seen');
  for (const value of numbers(200)) await topic.publish(value);
  const last = await store.put('topic/news/z/last', '"lost"');
  await store.compact(last.revision);
  const messages = topic.subscribe({ after })[Symbol.asyncIterator]();
  await messages.next();
  await store.compact((await store.commit({ success: [op.delete('topic/news/z/last')] })).revision);
  await assert.rejects(take({ [Symbol.asyncIterator]: () => messages }, 199), { code: 'compacted' });
});
