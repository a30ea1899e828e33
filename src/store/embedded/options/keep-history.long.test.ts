import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { ageSamples, directoryWithoutRetention } from '../../server/maintenance/retention.fixture.ts';
import { enableSharding, serveMember } from '../../server/served.fixture.ts';

const LARGE = new Uint8Array(1_000_000);
const OVER_AN_HOUR_MS = 3_601_000;

async function firstOf(changes) {
  for await (const change of changes) return change;
}

test('the age of a revision survives a restart, and a damaged record of it is ignored', async (t) => {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'retention.json');
  const run = async (): Promise<{ compactRevision: number | undefined; revision: number }> => {
    await using store = await open(directory, { keepHistory: '1h' });
    const { compactRevision } = await store.status();
    return { compactRevision, revision: (await store.put('k', 'v')).revision };
  };
  await run();
  const { compactRevision, revision } = await run();
  assert.equal(compactRevision, -1);
  ageSamples(directory, OVER_AN_HOUR_MS);
  assert.equal((await run()).compactRevision, revision);
  writeFileSync(file, '{"unit":"time","samples":[7]}');
  assert.equal((await run()).compactRevision, revision);
});

test('a watch whose history aged out while the store was closed fails with advice to keep revisions, which fixes it', async (t) => {
  /** Returns the first change after the night, for a watch from a cursor and for one from a revision. */
  const resumeAfterNight = async (keepHistory) => {
    const directory = temporaryDirectory(t);
    let last: { cursor: string; revision: number };
    {
      await using store = await open(directory, { keepHistory });
      await store.put('orders/1', '');
      last = await firstOf(store.watch({ prefix: 'orders/' }, { initial: true }));
      for (const key of ['cursor', 'other']) await store.put(key, last.cursor);
    }
    if (existsSync(join(directory, 'retention.json'))) ageSamples(directory, OVER_AN_HOUR_MS);
    await using store = await open(directory, { keepHistory });
    await store.put('orders/2', '');
    const starts = [{ after: last.cursor }, { revision: last.revision + 1 }];
    return await Promise.allSettled(starts.map((start) => firstOf(store.watch({ prefix: 'orders/' }, start))));
  };
  for (const { reason } of await resumeAfterNight('1h')) {
    assert.equal(reason?.code, 'compacted');
    assert.match(reason.message, /ages while an embedded store is closed.*keepHistory: \{ revisions \}/);
  }
  for (const { value } of await resumeAfterNight({ revisions: 10 })) assert.equal(value?.keyText, 'orders/2');
});

test('a store that is mostly history says so in its status and in one warning, until it is compacted', async (t) => {
  const warnings = collectWarnings(t);
  const directory = await directoryWithoutRetention(t);
  {
    await using store = await open(directory);
    for (let count = 0; count < 5; count += 1) await store.put('k', LARGE);
    assert.equal((await store.status()).isMostlyHistory, false, 'the store is small');
    for (let count = 0; count < 8; count += 1) await store.put('k', LARGE);
    assert.equal((await store.status()).isMostlyHistory, true);
  }
  warnings.length = 0;
  {
    await using store = await open(directory, { keepHistory: '1h' });
    assert.equal((await store.status()).isMostlyHistory, false, 'retention is set');
  }
  await using store = await open(directory);
  const { revision } = await store.status();
  await store.compact(revision);
  assert.equal((await store.status()).isMostlyHistory, false);
  assert.deepEqual(
    warnings.map(({ code }) => code),
    ['mostlyHistory'],
  );
  assert.match(warnings[0]?.message ?? '', /about 1[12] MB.*keepHistory: '1d'/);
});

test('a program that exits at once, without closing its store, compacts what its earlier runs wrote', async (t) => {
  const program = `import { open } from ${JSON.stringify(join(import.meta.dirname, '../../../exports/coterie.ts'))};
    const store = await open(${JSON.stringify(temporaryDirectory(t))}, { keepHistory: '1ms' });
    console.log((await store.status()).compactRevision);
    await store.put('k', 'v');
    process.exit();`;
  const run = async (): Promise<number> =>
    Number((await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program])).stdout);
  await run();
  await run();
  assert((await run()) >= 2);
});

test('an instance warns of a large history, and compacts it once keepHistory is set', async (t) => {
  const warnings = collectWarnings(t);
  const directory = await directoryWithoutRetention(t);
  const [port] = await freePorts(1);
  const options = { name: 'a', cluster: { a: `127.0.0.1:${port}` } };
  {
    await using store = await open(directory, options);
    for (let count = 0; count < 13; count += 1) await store.put('k', LARGE);
    await until(
      () => warnings.find(({ code }) => code === 'mostlyHistory'),
      () => 'the warning',
    );
  }
  await using store = await open(directory, { ...options, keepHistory: '100ms' });
  await store.get('k');
  await until(
    async () => (await store.status()).storageBytesInUse < 2 * LARGE.length || undefined,
    () => 'a compaction',
  );
  assert.equal(warnings.filter(({ code }) => code === 'mostlyHistory').length, 1);
});

test('a sharded store remembers the age of its revisions after a restart', async (t) => {
  const options = { directory: temporaryDirectory(t), keepHistory: { seconds: 3_600 } };
  let revision = 0;
  {
    await using served = await serveMember(options);
    await enableSharding([served], ['m']);
    await using store = connect(served.address);
    for (const key of 'azaz') ({ revision } = await store.put(key, 'v'));
    await store.status();
  }
  ageSamples(options.directory, OVER_AN_HOUR_MS);
  await using served = await serveMember(options);
  await until(
    () => served.member.keyspace.stats().compactRevision >= revision || undefined,
    () => `a compaction at revision ${revision}`,
  );
});
