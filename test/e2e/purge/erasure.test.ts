/** After a purge, no file of a member has a deleted key or value. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { MODES } from '../../../src/store/embedded/directory.fixture.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import {
  assertRestIsKept,
  deleteSecrets,
  findSecrets,
  PATIENT,
  secret,
  whileWriting,
  writeSecrets,
} from './secrets.ts';

for (const [mode, optionsOf] of Object.entries(MODES)) {
  test(`a purge erases deleted data from the files of an embedded store: ${mode}`, async (t) => {
    const directory = temporaryDirectory(t);
    const options = { ...(await optionsOf()), ...PATIENT };
    {
      await using store = await open(directory, options);
      await writeSecrets(store);
    }
    {
      await using store = await open(directory, options);
      const revision = await deleteSecrets(store);
      await store.compact(revision);
      assert.notDeepEqual(findSecrets(directory), {});
      assert.deepEqual(await store.purge(revision), { revision, boundaries: [] });
      assert.deepEqual(findSecrets(directory), {});
    }
    await using store = await open(directory, options);
    await assertRestIsKept(store);
    assert.deepEqual(findSecrets(directory), {});
  });
}

test('a purge under load erases deleted data from recycled log segments', async (t) => {
  const directory = temporaryDirectory(t);
  await using store = await open(directory, PATIENT);
  for (let count = 0; count < 100; count += 1) await store.put('key', secret(count).repeat(40_000));
  const { revision } = await store.put('key', 'plain');
  await whileWriting(store, () => store.purge(revision));
  assert.deepEqual(findSecrets(directory), {});
});

test('coterie purge --data erases deleted data from a directory, and from a recording left in it', async (t) => {
  const cluster = await TestCluster.start(1, ['--record']);
  t.after(() => cluster.close());
  const [node] = cluster.nodes;
  {
    await using store = connect(node.client, PATIENT);
    await store.put(secret(1), secret(2));
    await store.delete(secret(1));
  }
  await node.stop();
  assert.ok(Object.keys(findSecrets(node.directory)).some((file) => file.startsWith('recording')));
  const printed = await runRecorded(['purge', '--all', '--data', node.directory]);
  assert.deepEqual(printed, { code: 0, stdout: 'purged through 3\n', stderr: '' });
  assert.deepEqual(findSecrets(node.directory), {});
});

test('a purge through a follower erases deleted data from the files and recordings of three members', async (t) => {
  const cluster = await TestCluster.start(3, ['--record']);
  t.after(() => cluster.close());
  // Unlike native writes, those over gRPC pass through a process that is recorded.
  await using store = new BackedStore(connectBackend(cluster.endpoints, PATIENT));
  await writeSecrets(store);
  const revision = await deleteSecrets(store);
  const { leader } = await store.status();
  const follower = cluster.nodes.find(({ name }) => name !== leader);
  await using atFollower = connect(follower.client, { ...PATIENT, discover: false });
  await whileWriting(store, () => atFollower.purge(revision));
  for (const { directory } of cluster.nodes) assert.deepEqual(findSecrets(directory), {});
  await assertRestIsKept(store);
  const replayed = await runRecorded(['replay', join(follower.directory, 'recording')]);
  assert.equal(replayed.code, 0, replayed.stderr);
});

test('a purge erases deleted data from shards after a split, and reports their boundary keys', async (t) => {
  const cluster = await TestCluster.start(3, ['--record']);
  t.after(() => cluster.close());
  const coterie = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runRecorded([...words, `--endpoints=${cluster.endpoints}`]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  await using store = connect(cluster.endpoints, PATIENT);
  await writeSecrets(store);
  await coterie('shards', 'grow', '--at', 'l');
  await writeSecrets(store);
  const boundary = `k/${secret(3)}`;
  await coterie('shards', 'split', boundary);
  await eventually(async () => (await store.status()).groups === 4);
  const watch = store.watch({ prefix: 'k/' })[Symbol.asyncIterator]();
  const [revision] = await Promise.all([deleteSecrets(store), watch.next()]);
  await watch.return();

  const printed = await coterie('purge', `${revision}`);
  assert.equal(printed, `purged through ${revision}\nThese keys stay as shard boundaries:\n  ${boundary}\n  l\n`);
  for (const { directory } of cluster.nodes) assert.deepEqual(findSecrets(directory, [boundary]), {});
  await assertRestIsKept(store);

  await store.put(`z/${secret(4)}`, secret(4));
  await store.delete(`z/${secret(4)}`);
  const { boundaries } = await whileWriting(store, () => store.purge('all'));
  assert.deepEqual(boundaries, [boundary, 'l']);
  for (const { directory } of cluster.nodes) assert.deepEqual(findSecrets(directory, boundaries), {});
});
