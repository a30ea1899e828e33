// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { revisionClock } from '../../../store/admin/start-revision.ts';
import { listChains } from '../../../store/backup/continuous/layout.ts';
import { DirectoryDestination } from '../../../store/backup/destinations/directory.ts';
import { ChainWriter, START_MS } from '../../../store/backup/restore/continuous/chain.fixture.ts';
import { enableSharding, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

/** A store that gets two keys at 14:00, and loses one at 14:05. */
async function damagedShop(t) {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'backup');
  const destination = new DirectoryDestination({ kind: 'directory', path, name: path });
  const writer = await ChainWriter.start(destination);
  await writer.backUp();
  writer.commit({ session: 'ada' }, 7n);
  await writer.follow({ user: 'ada' });
  writer.nowMs = START_MS + 300_000;
  await writer.upload();
  await writer.follow({ user: null });
  const restore = (...words) => runRecorded(['restore', path, ...words]);
  const owners = async () => {
    const folders = await listChains(destination, t.signal);
    return Promise.all(folders.map(async (folder) => (await folder.open()).start.storeId));
  };
  return { directory, path, writer, restore, owners };
}

test('a point-in-time restore prints the time reached, keeps keys of unknown leases, and can take over the backup', async (t) => {
  const { directory, restore, owners } = await damagedShop(t);
  const data = join(directory, 'data');
  const { stdout, stderr } = await restore('--at', '2026-03-01T15:05+01:00', '--data', data);
  assert.match(
    stdout,
    /^restored revision 3 of 2026-03-01T14:00:01.000Z as cluster .*\n1 unknown lease got 60 s/,
    stderr,
  );
  assert.match(
    stdout,
    /cannot back up to .*\n.* only to replace that store.*\n {2}.* backup \S+ --take-over --data \S+data\n$/,
  );
  assert.deepEqual(await owners(), ['a1']);
  await using store = await open(data);
  assert.equal((await store.get('user')).valueText, 'ada');
  assert.equal((await store.get('session')).lease, 7n);

  assert.match((await restore('--data', data, '--take-over')).stderr, /is not empty/);
  assert.deepEqual(await owners(), ['a1']);
  const taken = JSON.parse((await restore('--data', join(directory, 'new'), '--take-over', '--json')).stdout);
  assert.deepEqual(taken.reached, { chain: 1, revision: 4, time: '2026-03-01T14:05:01.000Z' });
  assert.deepEqual(await owners(), ['a1', BigInt(taken.clusterId).toString(16)]);
});

test('a restored store starts above every backed-up revision, not only the restore target', async (t) => {
  const { directory, writer, restore } = await damagedShop(t);
  writer.revision = 2 * revisionClock(0, Date.now());
  await writer.follow({ ahead: '' });
  const flags = ['--at', '3', '--data', join(directory, 'data'), '--json'];
  assert.match((await restore(...flags, '--revision', '1000')).stderr, /--revision must be an integer/);
  assert(JSON.parse((await restore(...flags)).stdout).revision > writer.revision);
});

test('members restored separately form one cluster while the old store keeps writing', async (t) => {
  const { directory, writer, restore, owners } = await damagedShop(t);
  const cluster = ['--cluster', 'a=127.0.0.1:1,b=127.0.0.1:2', '--json'];
  const member = (name, ...more) => restore(...cluster, '--name', name, '--data', join(directory, name), ...more);
  const [, at, revision] = /add --at (\d+) --revision (\d+) here/.exec((await member('a')).stderr);
  const whole = await restore(...cluster.slice(0, 2), '--data', join(directory, 'all'));
  assert.match(whole.stdout, /--take-over --endpoints HOST:PORT\n$/);
  const first = await member('a', '--revision', revision, '--take-over');
  assert.match(first.stderr, /restore the other members with --at 4"/);
  writer.segments += 1; // the takeover has written a segment
  await writer.backUp();
  await writer.follow({ later: '' });
  const second = await member('b', '--revision', revision, '--at', at, '--take-over');
  assert.equal(JSON.parse(second.stdout).clusterId, JSON.parse(first.stdout).clusterId);
  assert.equal((await owners()).length, 2);
});

test('restore --into loads a continuous backup into a sharded cluster, which takes the backup over', async (t) => {
  const { restore, owners } = await damagedShop(t);
  await using target = await serveMember();
  await enableSharding([target], ['t']);
  const { stdout, stderr } = await restore('--at', '3', '--into', target.address, '--take-over');
  assert.match(
    stdout,
    /^restored revision 3 of .* into .*\n1 unknown lease .*\nThe retention setting is now: all.*\n.* now belongs to/,
    stderr,
  );
  await using store = connect([target.address]);
  assert.deepEqual([(await store.get('user')).valueText, (await store.get('session')).lease], ['ada', 7n]);
  assert.equal((await owners()).at(-1), (await store.status()).clusterId.toString(16));
});

test('--list shows the changes of each minute, and --check fails once a segment is missing', async (t) => {
  const { directory, path, writer, restore } = await damagedShop(t);
  t.mock.method(Date, 'now', () => START_MS + 3 * 86_400_000);
  const listing = `Chain 1 of store a1, the first in this destination
  From: 2026-03-01T14:00:00.000Z (revision 1)
  To:   2026-03-01T14:05:01.000Z (revision 4), 3 days old
  1 full backup, the latest with 0 keys

  MINUTE (UTC)      CHANGES  DELETIONS  REVISION BEFORE
  2026-03-01 14:00  2        0          1
  2026-03-01 14:05  1        1          3
`;
  assert.deepEqual(await restore('--list'), { code: 0, stdout: listing, stderr: '' });
  const { chains } = JSON.parse((await restore('--list', '--since', '2026-03-01T14:04Z', '--json')).stdout);
  assert.deepEqual(chains[0].minutes, [
    { minute: '2026-03-01T14:05:00.000Z', revisionBefore: 3, changes: 1, deletions: 1 },
  ]);
  assert.match((await restore('--check')).stdout, / is intact\n$/);

  await rm(join(path, writer.chain.folder.segmentPath(3)));
  const checked = await restore('--check');
  assert.equal(checked.code, 1);
  assert.match(checked.stdout, /Gap after 2026-03-01T14:00:01.000Z \(revision 3\): a segment is missing/);
  const data = join(directory, 'data');
  assert.match((await restore('--data', data)).stderr, /is missing\. The nearest .* --at 2026-03-01T14:00:01.000Z/);
  assert(!existsSync(data));
});

test('every restore and check prints the age of its restore point', async (t) => {
  const { directory, writer, restore } = await damagedShop(t);
  const nowMs = writer.nowMs + 3 * 3_600_000;
  const now = t.mock.method(Date, 'now', () => nowMs);
  let count = 0;
  const data = () => ['--data', join(directory, `data-${++count}`)];
  assert.match((await restore(...data())).stdout, /^restored .*\. That moment is 3 h old\n/);
  assert.equal(JSON.parse((await restore(...data(), '--at', '3', '--json')).stdout).ageMs, nowMs - START_MS - 1_000);
  assert.match((await restore('--check')).stdout, /To: .*, 3 h old\n/);
  assert.equal(JSON.parse((await restore('--list', '--json')).stdout).chains[0].ageMs, 3 * 3_600_000);

  writer.nowMs += 3_600_000;
  writer.commit({ late: '' });
  await writer.upload({ completeAtMs: writer.completeAtMs });
  assert.match((await restore(...data())).stdout, /^restored revision 5 as .* That moment is at most 3 h old\n/);
  assert.match((await restore('--list')).stdout, /To: +revision 5, at least 2 h old\n/);

  const file = join(directory, 'file');
  const saved = await runRecorded(['backup', file, '--data', join(directory, 'data-1'), '--json']);
  now.mock.mockImplementation(() => Date.parse(JSON.parse(saved.stdout).takenAt) + 2 * 86_400_000);
  assert.match((await runRecorded(['restore', file, '--check'])).stdout, /, which is 2 days old\n$/);
  assert.match((await runRecorded(['restore', file, ...data()])).stdout, /^restored .* That moment is 2 days old\n/);
});

test("if a chain's start object is missing, every command suggests --chain, which restores and takes over", async (t) => {
  const { directory, path, writer, restore } = await damagedShop(t);
  await rm(join(path, writer.chain.folder.startPath));
  const data = join(directory, 'data');
  for (const flags of [['--list'], ['--check'], ['--max-age', '5m'], ['--data', data]]) {
    const { stdout, stderr } = await restore(...flags);
    assert.match(stdout + stderr, /start in .* is missing \(with --chain 1, a restore does without it\)/);
  }
  const checked = await restore('--check', '--chain', '1');
  assert.match(checked.stdout, /^Chain 1 of an unknown store\n.*To: .*\(revision 4\).*Problem: .*start in/s);
  assert.match(checked.stderr, /--take-over/);
  assert.equal((await restore('--max-age', '9999d', '--chain', '1')).code, 1);
  assert.match(
    (await restore('--chain', '1', '--data', data, '--take-over')).stdout,
    /^restored revision 4 .*now belongs/s,
  );
  await (await open(data, { backup: { to: path } })).close();
  assert.equal((await restore('--max-age', '1h')).code, 0);
});

test('restore suggests no takeover while the old store may be running, and open() for an embedded store', async (t) => {
  const { directory, writer, restore } = await damagedShop(t);
  t.mock.method(Date, 'now', () => writer.nowMs + 61_000);
  const { stdout } = await restore('--at', '3', '--data', join(directory, 'old'));
  assert.match(stdout, /An embedded store is ready for open\(\) in \S+old\.\nTo run a server instead/);
  assert.match(stdout, /may still be running: its last upload is 61 s old/);
  assert.doesNotMatch(stdout, /--take-over/);
});

test('--check fails if only an older backup chain can be restored', async (t) => {
  const { path, writer, restore } = await damagedShop(t);
  const { destination } = writer.chain.folder;
  const next = await ChainWriter.start(destination, { cause: 'gap', revision: 9, startedAtMs: writer.nowMs });
  const { backup } = await next.backUp();
  assert.equal((await restore('--check')).code, 0);
  await rm(join(path, next.chain.folder.manifestPath(backup)));
  const { code, stderr } = await restore('--check');
  assert.match(stderr, /latest moment cannot be restored: chain 2, the newest, has no complete full backup/);
  assert.equal(code, 1);
});

test('wrong flags and sources are refused, and change nothing', async (t) => {
  const { directory, path } = await damagedShop(t);
  const data = ['--data', join(directory, 'data')];
  for (const [words, message] of [
    [[path, ...data, '--at', '2026-03-01T14:05:00'], /needs a time zone: write 2026-03-01T14:05:00Z for UTC/],
    [[path, ...data, '--at', '2026-02-30T14:05:00Z'], /must be a revision, or a time such as/],
    [[path, ...data, '--at', '14:05'], /must be a revision, or a time such as/],
    [[path, ...data, '--at', ''], /--at/],
    [[path, ...data, '--at', '0'], /--at must be an integer/],
    [[path, ...data, '--at', '2026-03-01T14:05+25:00'], /offset/],
    [[path, ...data, '--chain', '2'], /has no chain 2/],
    [[path, ...data, '--list'], /--list restores nothing/],
    [[path, '--since', '1h'], /--since needs --list/],
    [[directory, ...data], /holds no continuous backup/],
    [[join(directory, 'absent'), '--list'], /needs an existing directory or s3:/],
    [[join(directory, 'file'), ...data, '--at', '2026-03-01T14:05:00Z'], /cannot be a time for a backup file/],
  ]) {
    const { code, stderr } = await runRecorded(['restore', ...words]);
    assert.match(stderr, message);
    assert.notEqual(code, 0);
  }
  assert.deepEqual(await readdir(directory), ['backup']);
});
