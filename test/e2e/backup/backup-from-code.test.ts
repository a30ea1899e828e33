import assert from 'node:assert/strict';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const root = temporaryDirectory();
const path = (name: string) => join(root, name);

for (const [kind, directory] of Object.entries({ disk: path('data'), memory: ':memory:' })) {
  test(`a backup of a store in ${kind} is consistent at one revision, despite concurrent writes`, async () => {
    await using store = await open(directory);
    const first = await store.put('count', '0');
    let isSaved = false;
    const saved = store.backup(path(`${kind}.backup`)).finally(() => {
      isSaved = true;
    });
    while (!isSaved) await store.increment('count');
    const { file, revision } = await saved;
    assert.equal((await runRecorded(['restore', file, '--data', path(kind)])).stderr, '');
    await using restored = await open(path(kind));
    assert.equal((await restored.get('count'))?.valueText, String(revision - first.revision));
  });
}

test('concurrent backups with "keep" retain the newest backup and unrelated files', async () => {
  await using store = await open(':memory:');
  await mkdir(path('kept'));
  await writeFile(path('kept/mine.backup'), '');
  const take = () => store.backup(path('kept'), { keep: 1 });
  const [, , { file }] = await Promise.all([take(), take(), take()]);
  assert.deepEqual((await readdir(path('kept'))).sort(), [basename(file), 'mine.backup']);
});

test('closing the store during a backup leaves no partial file', async () => {
  const store = await open(path('closing'));
  await mkdir(path('partial'));
  const saved = store.backup(path('partial')).catch(({ code }) => assert.equal(code, 'closed'));
  while ((await readdir(path('partial'))).length === 0);
  await store.close();
  assert.doesNotMatch((await readdir(path('partial'))).join(), /\.part/);
  await saved;
  await assert.rejects(store.backup(path('partial')), { code: 'closed' });
});

test('the error for a failed backup gives the remedy', async () => {
  await using store = await open(':memory:');
  await assert.rejects(store.backup(''), { code: 'invalidArgument' });
  await assert.rejects(store.backup(root, { keep: 0 }), { code: 'invalidArgument' });
  await assert.rejects(store.backup(root, { signal: AbortSignal.abort() }), { name: 'AbortError' });
  await assert.rejects(store.backup(path('no/file')), {
    code: 'directoryUnusable',
    message: /a directory that exists/,
  });
  await using client = connect(`127.0.0.1:${await freePorts(1)}`);
  await assert.rejects(client.backup(root), { code: 'invalidArgument', message: /coterie backup.*etcdctl snapshot/ });
});
