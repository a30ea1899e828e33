import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { type OpenOptions, op, open, type Store } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { KeyIndex } from '../../machine/mvcc/key-index.ts';
import { directoryWithoutRetention } from '../../server/maintenance/retention.fixture.ts';

const LARGE = new Uint8Array(1_000_000);

async function putSmallKeys(store: Store, count: number): Promise<void> {
  for (let first = 0; first < count; first += 100) {
    const puts = Array.from({ length: 100 }, (_, at) => op.put(`small/${first + at}`, 'x'));
    await store
      .txn()
      .then(...puts)
      .commit();
  }
}

test('keepHistory takes a duration or an object, and refuses what is ambiguous', async () => {
  for (const [keepHistory, policy] of [
    [undefined, { seconds: 86_400, revisionsMin: 10_000 }],
    ['all', 'all'],
    ['1h30m', { seconds: 5_400 }],
    [{ seconds: 5 }, { seconds: 5 }],
    [{ revisions: 7 }, { revisions: 7 }],
  ] as const) {
    await using store = await open(':memory:', { keepHistory });
    assert.deepEqual((await store.status()).keepHistory, policy);
  }
  for (const [keepHistory, message] of [
    ['1000', /with a unit.*revisions: N/],
    [3600, /with a unit.*got number 3600/],
    ['1M', /'M' is ambiguous/],
    ['0s', /minimum is 1ms/],
    ['-1h', /without a sign/],
    [{ hours: 1 }, /no option "hours"/],
    [{}, /neither field/],
    [{ revisions: 0 }, /positive integer/],
  ] as const) {
    await assert.rejects(open(':memory:', { keepHistory } as OpenOptions), { name: 'InvalidArgumentError', message });
  }
});

test('a store in memory discards history that is older than the duration', async () => {
  await using store = await open(':memory:', { keepHistory: '20ms' });
  await store.put('k', 'old');
  const { revision } = await store.put('k', 'new');
  await until(
    async () => (await store.status()).compactRevision === revision || undefined,
    () => 'a compaction',
  );
  assert.equal((await store.get('k'))?.valueText, 'new');
});

test('many small old revisions beside a few large values do not count as mostly history', async (t) => {
  await using store = await open(await directoryWithoutRetention(t));
  for (let count = 0; count < 12; count += 1) await store.put(`large/${count}`, LARGE);
  for (let round = 0; round < 4; round += 1) await putSmallKeys(store, 1_000);
  const { historyBytes = 0, isMostlyHistory } = await store.status();
  assert.equal(isMostlyHistory, false);
  assert(historyBytes > 50_000 && historyBytes < 200_000, `estimated ${historyBytes} bytes`);
});

test('open() samples no live keys of a large store with little history, but status() does', async (t) => {
  const directory = await directoryWithoutRetention(t);
  {
    await using store = await open(directory);
    for (let count = 0; count < 11; count += 1) await store.put(`large/${count}`, LARGE);
    await putSmallKeys(store, 2_000);
    await putSmallKeys(store, 100);
  }
  const [sampled, found] = [t.mock.method(KeyIndex.prototype, 'at'), t.mock.method(KeyIndex.prototype, 'find')];
  await using store = await open(directory);
  assert.equal(sampled.mock.callCount(), 0);
  assert(found.mock.callCount() <= 8, `looked up ${found.mock.callCount()} keys`);
  const { historyBytes = 0 } = await store.status();
  assert(sampled.mock.callCount() > 0);
  assert(historyBytes < 10_000, `estimated ${historyBytes} bytes`);
});

for (const keys of [0, 1_000]) {
  test(`open() warns of a history of large values beside ${keys} small keys`, async (t) => {
    const directory = await directoryWithoutRetention(t);
    const warnings = collectWarnings(t);
    {
      await using store = await open(directory, { keepHistory: '1h' });
      await putSmallKeys(store, keys);
      for (let count = 0; count < 30; count += 1) await store.put('k', LARGE);
    }
    await using _store = await open(directory);
    assert.deepEqual(
      warnings.map(({ code }) => code),
      ['mostlyHistory'],
    );
  });
}

test('a store with a few large keys gets no history warning, and its status shows the history size', async (t) => {
  await using store = await open(await directoryWithoutRetention(t));
  for (const key of [...'abcdefghijkl', 'a']) await store.put(key, LARGE);
  const { historyBytes = 0, isMostlyHistory } = await store.status();
  assert.deepEqual([isMostlyHistory, Math.round(historyBytes / LARGE.length)], [false, 1]);
});

test('there is no warning about history while a client compacts regularly', async (t) => {
  collectWarnings(t);
  await using store = await open(await directoryWithoutRetention(t));
  for (let count = 0; count < 13; count += 1) await store.put('k', LARGE);
  assert.equal((await store.status()).isMostlyHistory, true);
  await store.compact(2);
  await until(
    async () => (await store.status()).isMostlyHistory || undefined,
    () => 'the warning to return after a single compaction',
  );
  await store.compact(3);
  await store.put('k', LARGE);
  assert.equal((await store.status()).isMostlyHistory, false);
});
