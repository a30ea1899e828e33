import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { type OpenOptions, op, open, type Store } from '../../../exports/coterie.ts';
import { collectWarnings } from '../kv/warnings.fixture.ts';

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
    [{ hours: 1 }, /neither field/],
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

test('many small old revisions beside a few large values are not most of the store', async () => {
  await using store = await open(':memory:');
  for (let count = 0; count < 12; count += 1) await store.put(`large/${count}`, LARGE);
  for (let round = 0; round < 4; round += 1) await putSmallKeys(store, 1_000);
  const { historyBytes = 0, isMostlyHistory } = await store.status();
  assert.equal(isMostlyHistory, false);
  assert(historyBytes > 50_000 && historyBytes < 200_000, `estimated ${historyBytes} bytes`);
});

test('there is no warning about history while a client compacts regularly', async (t) => {
  collectWarnings(t);
  await using store = await open(':memory:');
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
