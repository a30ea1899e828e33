// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { connect, type OpenOptions, open, type Store } from '../../../exports/coterie.ts';
import { simulate } from '../../../exports/testing.ts';
import { DAY_MS } from '../../../kernel/duration.ts';
import { withOfflineStore } from '../../admin/offline-store.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { openForCommand } from '../../embedded/shared/open-shared.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../served.fixture.ts';
import { ageSamples, directoryWithoutRetention } from './retention.fixture.ts';
import { RetentionFile } from './retention-file.ts';
import { RetentionSetting } from './retention-setting.ts';

const DEFAULT = { seconds: 86_400, revisionsMin: 10_000 };
const OVER_A_DAY_MS = 86_401_000;
const LONGER_THAN_A_CHECK_MS = 500;

async function statusOf(directory: string, options?: OpenOptions) {
  await using store = await open(directory, options);
  return await store.status();
}

async function run(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Returns the revision of each write, in order. */
async function writeMany(store: Store, count: number): Promise<number[]> {
  const revisions: number[] = [];
  while (revisions.length < count) {
    const puts = Array.from({ length: 500 }, (_, at) => store.put(`${'az'[at % 2]}/${at}`, ''));
    revisions.push(...(await Promise.all(puts)).map(({ revision }) => revision));
  }
  return revisions.sort((a, b) => a - b);
}

const formatOf = (directory: string) => JSON.parse(readFileSync(join(directory, 'identity.json'), 'utf8')).format;

test('a new store persists its retention setting, and only an explicit option changes it', async (t) => {
  const directory = temporaryDirectory(t);
  for (const [options, keepHistory] of [
    [{}, DEFAULT],
    [{ keepHistory: '30d' }, { seconds: 2_592_000 }],
    [{}, { seconds: 2_592_000 }],
    [{ keepHistory: 'all', shared: true }, 'all'],
    [{ shared: true }, 'all'],
  ]) {
    const status = await statusOf(directory, options);
    assert.deepEqual([status.keepHistory, status.hasRetentionSetting, status.revision], [keepHistory, true, 1]);
  }
  assert.equal(formatOf(directory), 12);
});

test("by default, day-old history is compacted to 10,000 revisions, but not by a CLI command or with keepHistory 'all'", async (t) => {
  const parent = temporaryDirectory(t);
  const directory = join(parent, 'data');
  {
    await using store = await open(directory);
    await writeMany(store, 12_000);
  }
  assert.equal((await statusOf(directory)).compactRevision, -1);
  ageSamples(directory, OVER_A_DAY_MS);
  await withOfflineStore(directory, () => setTimeout(LONGER_THAN_A_CHECK_MS));
  const backend = await openForCommand(directory, { needsOwner: false });
  await setTimeout(LONGER_THAN_A_CHECK_MS);
  await backend.close();
  const copy = join(parent, 'copy');
  cpSync(directory, copy, { recursive: true });
  assert.equal((await statusOf(directory, { keepHistory: 'all' })).compactRevision, -1);
  assert.equal((await statusOf(directory)).compactRevision, -1);
  const { revision, compactRevision } = await statusOf(copy);
  assert.equal(compactRevision, revision - 10_000);
});

test('the default retention counts written revisions after the store is sharded', async (t) => {
  const directory = temporaryDirectory(t);
  let revisions: number[];
  {
    await using served = await serveMember({ directory });
    await enableSharding([served], ['m']);
    await using store = connect(served.address, LONG_TIMEOUT);
    revisions = await writeMany(store, 12_000);
    await store.status();
  }
  ageSamples(directory, OVER_A_DAY_MS);
  await using served = await serveMember({ directory });
  await eventually(() => served.member.status().compactRevision > 1);
  const { compactRevision, keepHistory } = served.member.status();
  assert.deepEqual(keepHistory, DEFAULT);
  assert(revisions.filter((revision) => revision > compactRevision).length >= 10_000);
});

for (const kind of ['store', 'sharded store']) {
  test(`a ${kind} whose first leader stopped before storing the retention setting gets the default`, async (t) => {
    const directory = temporaryDirectory(t);
    const { mock } = t.mock.method(RetentionSetting.prototype, 'update', () => {});
    {
      await using served = await serveMember({ directory });
      await eventually(() => served.member.status().clusterId !== 0n);
      if (kind === 'sharded store') await enableSharding([served], ['m']);
      await using store = connect(served.address, LONG_TIMEOUT);
      await store.put('k', 'v');
      assert.equal(served.member.core.machine.retention, null);
    }
    mock.restore();
    await using served = await serveMember({ directory });
    assert.deepEqual(await eventually(() => served.member.core.machine.retention), DEFAULT);
  });
}

test('an unsharded store without a retention setting gets none when raised to format 12', async (t) => {
  const directory = await directoryWithoutRetention(t);
  {
    await using served = await serveMember({ directory });
    const upgrade = { type: 'upgrade', node: served.member.name, format: 12 } as const;
    await eventually(async () => (await served.member.changeMembers(upgrade)) === null);
  }
  assert.equal((await statusOf(directory, { keepHistory: '1h' })).hasRetentionSetting, undefined);
  assert.equal((await statusOf(directory)).keepHistory, undefined);
  assert.equal(formatOf(directory), 12);
});

test('a run with the clock set back does not make history expire early', async (t) => {
  const directory = temporaryDirectory(t);
  let offsetMs = 0;
  t.mock.method(RetentionFile.prototype, 'wallClockMs', () => Date.now() + offsetMs);
  const runAt = async (days: number): Promise<number | undefined> => {
    offsetMs = days * DAY_MS;
    await using store = await open(directory, { keepHistory: '30d' });
    await store.put('k', '');
    return (await store.status()).compactRevision;
  };
  for (const days of [0, -365, -364, 1, 2]) assert.equal(await runAt(days), -1, `day ${days}`);
  assert.equal(await runAt(33), 6);

  // If the clock stays back, it must have been ahead before, so history ages by the new clock.
  await runAt(-365);
  assert.equal(await runAt(-334), 8);
});

test('a store without a stored retention setting does not acquire one through the keepHistory option, sharding or a restore', async (t) => {
  const directory = await directoryWithoutRetention(t);
  const [file, restored] = ['backup', 'restored'].map((name) => join(temporaryDirectory(t), name));
  const withOption = await statusOf(directory, { keepHistory: '1h' });
  assert.deepEqual([withOption.keepHistory, withOption.hasRetentionSetting], [{ seconds: 3_600 }, undefined]);
  assert.equal(formatOf(directory), 11);
  {
    await using served = await serveMember({ directory, keepHistory: { seconds: 3_600 } });
    await enableSharding([served], ['m']);
    await eventually(() => served.member.clusterFormat === 12);
    await run('backup', file, '--endpoints', served.address);
  }
  await run('restore', file, '--data', restored);
  assert.equal(formatOf(restored), 11);
  for (const each of [directory, restored]) assert.equal((await statusOf(each)).keepHistory, undefined);
});

test('a new three-member cluster stores the default retention, and status shows it', async (t) => {
  const members = await serveMembers(['a', 'b', 'c'], {}, temporaryDirectory(t));
  await using stack = new AsyncDisposableStack();
  for (const served of members) stack.use(served);
  for (const { member } of members) assert.deepEqual(await eventually(() => member.core.machine.retention), DEFAULT);
  await eventually(async () =>
    /^history: keeps 1d, at least 10000 revisions$/m.test(
      (await runRecorded(['status', '--endpoints', members[0].address])).stdout,
    ),
  );
});

test('backups include the retention setting, but a copy and an etcd snapshot do not', async (t) => {
  const parent = temporaryDirectory(t);
  const at = (name: string): string => join(parent, name);
  const keepHistory = { revisions: 500 };
  collectWarnings(t);
  {
    await using store = await open(at('data'), { keepHistory, backup: { to: at('continuous') } });
    for (const value of 'ab') await store.put('k', value);
    await store.backup(at('file'));
  }
  await run('snapshot', 'convert', at('file'), at('etcd'));
  for (const [name, words, expected] of [
    ['whole', ['restore', at('file'), '--data'], keepHistory],
    ['earlier', ['restore', at('file'), '--at', '2', '--data'], keepHistory],
    ['latest', ['restore', at('continuous'), '--data'], keepHistory],
    ['converted', ['restore', at('etcd'), '--data'], undefined],
    ['copied', ['copy', at('data')], undefined],
  ]) {
    await run(...words, at(name));
    assert.equal(formatOf(at(name)), expected === undefined ? 11 : 12, name);
    assert.deepEqual((await statusOf(at(name))).keepHistory, expected, name);
  }
});

test('the backup of a sharded store includes the retention setting', async (t) => {
  const [file, restored] = ['backup', 'restored'].map((name) => join(temporaryDirectory(t), name));
  await using served = await serveMember({ keepHistory: 'all' });
  await enableSharding([served], ['m']);
  await run('backup', file, '--endpoints', served.address);
  await run('restore', file, '--data', restored);
  assert.equal((await statusOf(restored)).keepHistory, 'all');
});

test("a restore into a running store replaces its retention setting, but the leader's option still wins", async (t) => {
  const [withSetting, without] = ['with', 'without'].map((name) => join(temporaryDirectory(t), name));
  const [week, month] = [{ seconds: 604_800 }, { seconds: 2_592_000 }];
  for (const [file, directory] of [
    [withSetting, temporaryDirectory(t)],
    [without, await directoryWithoutRetention(t)],
  ]) {
    await using store = await open(directory, { keepHistory: month });
    await store.put('k', 'v');
    await store.backup(file);
  }
  for (const [file, options, expected] of [
    [withSetting, {}, month],
    [without, {}, 'all'],
    [withSetting, { keepHistory: week }, week],
    [withSetting, { directory: await directoryWithoutRetention(t) }, null],
  ]) {
    await using served = await serveMember(options);
    await enableSharding([served], ['m']);
    await run('restore', file, '--into', served.address);
    assert.deepEqual(served.member.status().keepHistory, expected ?? undefined);
    await eventually(() => isDeepStrictEqual(served.member.core.machine.retention, expected));
  }
});

test('simulated stores have the default retention as soon as they are open', () =>
  simulate({ seeds: 1 }, ({ run }) =>
    run('app', async () => {
      for (const directory of ['data', ':memory:']) assert.deepEqual((await statusOf(directory)).keepHistory, DEFAULT);
    }),
  ));
