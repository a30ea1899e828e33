import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../../exports/coterie.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { SharedWatches } from './shared-watch.ts';

const range = { from: 'k/', to: 'k0' };
const WATCHED = { range, reads: [op.get(range)], addedKeysMax: 100, parse: (_key, kv) => kv.valueText };

/** Records each call as a line. */
function subscribe(watches, store, watched = WATCHED, overrides = {}) {
  const calls = [];
  const describe = (entries) => Array.from(entries, ([key, value]) => `${key}=${value}`).join(' ');
  const stop = watches.subscribe(store, watched, {
    onCopy: ({ entries }) => calls.push(`copy ${describe(entries)}`),
    onChanges: (changes) => calls.push(describe(changes)),
    onError: () => calls.push('error'),
    onOverflow: () => calls.push('overflow'),
    ...overrides,
  });
  return { calls, stop };
}

const putAll = (store, ...keys) => store.commit({ success: keys.map((key) => op.put(key, '1')) });

test('a subscriber that joins in the middle of a revision gets all of it at once, and sends no request', (t) =>
  calm(async ({ store, connect }) => {
    const [watches, own] = [new SharedWatches(), connect('own')];
    const watch = own.watch.bind(own);
    let second: ReturnType<typeof subscribe>;
    const watching = t.mock.method(own, 'watch', async function* (keys, options) {
      for await (const change of watch(keys, options)) {
        if (change.keyText === 'k/c') second = subscribe(watches, own);
        yield change;
      }
    });
    const commit = t.mock.method(own, 'commit');
    await putAll(store, 'k/a');
    const first = subscribe(watches, own);
    await store.clock.wait(100);
    await putAll(store, 'k/b', 'k/c', 'k/d');
    await store.clock.wait(100);
    assert.deepEqual(first.calls, ['copy k/a=1', 'k/b=1 k/c=1 k/d=1']);
    assert.deepEqual(second.calls, first.calls);
    assert.deepEqual([commit.mock.callCount(), watching.mock.callCount()], [1, 1]);
  }));

test('the watch outlasts its first subscriber, ends with its last, and starts again for the next', (t) =>
  calm(async ({ store }) => {
    const watches = new SharedWatches();
    const { mock } = t.mock.method(store, 'watch');
    const first = subscribe(watches, store, WATCHED, { onChanges: () => first.stop() });
    const second = subscribe(watches, store);
    for (const key of ['k/a', 'k/b']) await store.clock.wait(100).then(() => putAll(store, key));
    await store.clock.wait(100);
    second.stop();
    const third = subscribe(watches, store);
    second.stop();
    await store.clock.wait(100);
    assert.deepEqual([second.calls, third.calls], [['copy ', 'k/a=1', 'k/b=1'], ['copy k/a=1 k/b=1']]);
    assert.deepEqual(
      mock.calls.map(({ arguments: [, { signal }] }) => signal.aborted),
      [true, false],
    );
  }));

test('namespaces share no watch', () =>
  calm(async ({ store }) => {
    const watches = new SharedWatches();
    const stores = [store, store.namespace('a/'), store.namespace('b/')];
    const subscribers = stores.map((each) => subscribe(watches, each));
    await store.clock.wait(100);
    await putAll(store, 'k/0', 'a/k/1', 'b/k/2');
    await store.clock.wait(100);
    assert.deepEqual(
      subscribers.map(({ calls }) => calls),
      [0, 1, 2].map((index) => ['copy ', `k/${index}=1`]),
    );
  }));

test('after a compaction all subscribers get a new copy, and one that joins meanwhile gets no old copy', (t) =>
  calm(async ({ store }) => {
    const watches = new SharedWatches();
    const watch = store.watch.bind(store);
    async function* late(keys, options) {
      await putAll(store, 'k/a');
      await store.compact((await putAll(store, 'other')).revision);
      yield* watch(keys, options);
    }
    t.mock.method(store, 'watch', late, { times: 1 });
    const first = subscribe(watches, store);
    await store.clock.wait(500);
    const second = subscribe(watches, store);
    await store.clock.wait(1_000);
    assert.deepEqual([first.calls, second.calls], [['copy ', 'error', 'copy k/a=1'], ['copy k/a=1']]);
  }));

test('a restart gives all subscribers a new copy, and no further change of the old watch', (t) =>
  calm(async ({ store }) => {
    const watches = new SharedWatches();
    const watch = store.watch.bind(store);
    async function* late(keys, options) {
      for await (const change of watch(keys, options)) yield store.clock.wait(500).then(() => change);
    }
    const { mock } = t.mock.method(store, 'watch');
    mock.mockImplementationOnce(late);
    const { calls } = subscribe(watches, store);
    await store.clock.wait(100);
    await putAll(store, 'k/a');
    await store.clock.wait(100);
    await store.delete('k/a');
    watches.restart(store, range);
    watches.restart(store, range);
    await store.clock.wait(100);
    await putAll(store, 'k/b');
    await store.clock.wait(2_000);
    assert.deepEqual(calls, ['copy ', 'error', 'copy ', 'k/b=1']);
    assert.deepEqual(
      mock.calls.map(({ arguments: [, { signal }] }) => signal.aborted),
      [true, false],
    );
  }));

test('a subscriber that throws hides no change from the others', () =>
  calm(async ({ store }) => {
    const watches = new SharedWatches();
    subscribe(watches, store, WATCHED, { onChanges: () => assert.fail('planted') });
    const { calls } = subscribe(watches, store);
    await store.clock.wait(100);
    await putAll(store, 'k/a');
    await store.clock.wait(1_500);
    assert.deepEqual(calls, ['copy ', 'error', 'copy k/a=1']);
  }));

const OVERFLOWS = {
  'has too many new keys': (store) => putAll(store, 'k/x', 'k/y', 'k/z'),
  'loses the last key of a read that has reached its limit': (store) => store.delete('k/b'),
};

for (const [what, change] of Object.entries(OVERFLOWS)) {
  test(`a copy that ${what} ends all subscriptions`, () =>
    calm(async ({ store }) => {
      const watches = new SharedWatches();
      const watched = { ...WATCHED, reads: [op.get(range, { limit: 2 })], addedKeysMax: 2 };
      await putAll(store, 'k/a', 'k/b', 'k/c');
      const first = subscribe(watches, store, watched);
      await store.clock.wait(100);
      const second = subscribe(watches, store, watched);
      await change(store);
      await store.delete('k/a');
      await store.clock.wait(100);
      for (const { calls } of [first, second]) assert.deepEqual(calls, ['copy k/a=1 k/b=1', 'overflow']);
    }));
}
