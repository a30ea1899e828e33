import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd, etcdctl, isEtcdMissing } from '../../../../test/support/servers/etcd.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { open } from '../../../exports/coterie.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('compact --all compacts at the latest revision, and is idempotent', async (t) => {
  const directory = temporaryDirectory(t);
  {
    await using store = await open(directory);
    for (const value of ['one', 'two']) await store.put('k', value);
  }
  const compact = (...flags) => runRecorded(['compact', '--all', '--data', directory, ...flags]);
  assert.deepEqual(await compact(), { code: 0, stdout: 'compacted before 3\n', stderr: '' });
  assert.deepEqual(JSON.parse((await compact('--json')).stdout), { compacted: 3 });
  await using store = await open(directory);
  await assert.rejects(store.get('k', { revision: 2 }), { code: 'compacted' });
  assert.equal((await store.get('k')).valueText, 'two');
});

test('compact needs either a revision or --all', async (t) => {
  for (const [words, message] of [
    [[], /REVISION.*; to discard all history, pass --all/],
    [[''], /REVISION/],
    [['2', '--all'], /--all cannot be combined with REVISION/],
  ]) {
    const { code, stderr } = await runRecorded(['compact', ...words, '--data', temporaryDirectory(t)]);
    assert.equal(code, 2);
    assert.match(stderr, message);
  }
});

test('compact --all needs no permission to read', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start(undefined, '--bcrypt-cost', '4');
  t.after(() => etcd.stop());
  for (const line of ['put k v', 'user add root:pw', 'user grant-role root root', 'user add ann:pw', 'auth enable'])
    await etcdctl(etcd.address, ...line.split(' '));
  const compact = (what) => runRecorded(['compact', what, '--endpoints', etcd.address, '--user', 'ann:pw']);
  const { code } = await compact('1'); // later versions of etcd let only root compact
  assert.equal((await compact('--all')).code, code);
});
