/** What `purge` does to the store, and to the programs that use it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { calm, calmCluster } from '../../../src/store/client/calm.fixture.ts';
import { MODES } from '../../../src/store/embedded/directory.fixture.ts';
import { enableSharding, serveMember } from '../../../src/store/server/served.fixture.ts';
import { CALM, simulateTwice, temporaryProject, texts } from '../../../src/store/simulated/programs.fixture.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';
import { findSecrets, PATIENT, secret } from './secrets.ts';

const { file } = temporaryProject();

test('a purge keeps later history, and can be repeated', async () => {
  await using store = await open(':memory:');
  const first = await store.put('key', '1');
  const second = await store.put('key', '2');
  const third = await store.put('key', '3');
  await store.put('key', '4');
  for (const revision of [second.revision, second.revision, first.revision])
    assert.deepEqual(await store.purge(revision), { revision, boundaries: [] });
  await assert.rejects(store.get('key', { revision: second.revision }), { code: 'compacted' });
  assert.equal((await store.get('key', { revision: third.revision }))?.valueText, '3');
});

test('a purge writes no key, and does not interrupt a watch', async () => {
  await using store = await open(':memory:');
  await store.purge('all');
  const { revision } = await store.put('key', '1');
  const changes = store.watch({ prefix: '' }, { revision })[Symbol.asyncIterator]();
  await changes.next();
  const next = changes.next();
  assert.equal((await store.purge('all')).revision, revision);
  await store.purge('all');
  await store.put('later', '');
  assert.equal((await next).value.kv.keyText, 'later');
  assert.equal(await store.count({ prefix: '' }), 2);
});

test('a purge refuses a future revision, a missing one and a namespace', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, PATIENT);
  const { revision } = await store.put('key', '1');
  await assert.rejects(store.purge(revision + 1), { name: 'RefusedError', code: 'futureRevision' });
  for (const bad of [undefined, 0, -1, 1.5, '2', 'ALL'])
    await assert.rejects(store.purge(bad), { code: 'invalidArgument', message: /a positive integer or 'all'/ });
  await assert.rejects(store.namespace('a/').purge('all'), { code: 'invalidArgument', message: /whole store/ });
  const { code, stderr } = await runRecorded(['purge', `--endpoints=${served.address}`]);
  assert.equal(code, 2);
  assert.match(stderr, /pass --all/);
  assert.equal(await store.get('key', { revision: 1 }), null);
});

test('only root may purge', async () => {
  await using served = await serveMember();
  for (const line of ['user add root', 'user grant root root', 'user add ada', 'auth enable']) {
    const words = [...line.split(' '), `--endpoints=${served.address}`];
    const { code, stderr } = await runRecorded(words, { input: async () => 'password\n' });
    assert.equal(code, 0, stderr);
  }
  await using anonymous = connect(served.address, PATIENT);
  await using ada = connect(served.address, { ...PATIENT, user: 'ada', password: 'password' });
  await using root = connect(served.address, { ...PATIENT, user: 'root', password: 'password' });
  await assert.rejects(anonymous.purge('all'), { code: 'noUser' });
  await assert.rejects(ada.purge('all'), { code: 'permissionDenied' });
  await root.purge('all');
});

for (const isSharded of [false, true]) {
  test(`a purge works while the quota is exceeded${isSharded ? ', on hash partitions' : ''}`, async (t) => {
    const directory = temporaryDirectory(t);
    await using served = await serveMember({ directory, quotaBytes: 100_000 });
    if (isSharded) await enableSharding([served], 2);
    await using store = connect(served.address, PATIENT);
    await eventually(() =>
      store.put('key', secret(1).repeat(3_000)).then(
        () => false,
        ({ code }) => code === 'noSpace',
      ),
    );
    await store.delete('key');
    assert.deepEqual((await store.purge('all')).boundaries, []);
    assert.deepEqual(findSecrets(directory), {});
  });
}

test('concurrent purges all succeed', async (t) => {
  const directory = temporaryDirectory(t);
  await using store = await open(directory, PATIENT);
  await store.put(secret(1), '');
  await store.delete(secret(1));
  await Promise.all([store.purge('all'), store.purge(2), store.purge('all')]);
  assert.deepEqual(findSecrets(directory), {});
});

test('a purge waits for the continuous backup, whose copy of the history is kept', async (t) => {
  const [directory, to, restored] = ['data', 'backup', 'restored'].map((name) => join(temporaryDirectory(t), name));
  let revision: number;
  {
    await using store = await open(directory, { backup: { to, intervalMs: 600_000 } });
    await eventually(async () => (await store.status()).backup?.revision);
    for (const value of ['1', '2', '3']) ({ revision } = await store.put('key', value));
    await store.purge('all');
    assert.equal((await store.status()).backup.revision, revision);
    await store.purge('all');
    await store.put('key', '4');
  }
  const { code, stderr } = await runRecorded(['restore', to, '--data', restored, '--at', `${revision - 1}`]);
  assert.equal(code, 0, stderr);
  await using store = await open(restored);
  assert.equal((await store.get('key'))?.valueText, '2');
});

for (const [mode, optionsOf] of Object.entries(MODES)) {
  test(`a store can be closed during a purge: ${mode}`, async (t) => {
    const [directory, options] = [temporaryDirectory(t), { ...(await optionsOf()), ...PATIENT }];
    for (const delayMs of [0, 40, 120]) {
      const store = await open(directory, options);
      await store.put(secret(1), '');
      await store.delete(secret(1));
      const purge = store.purge('all').catch(({ code }) => assert.equal(code, 'unknownOutcome'));
      await setTimeout(delayMs);
      await store.close();
      await purge;
    }
    await using store = await open(directory, options);
    await store.purge('all');
    assert.deepEqual(findSecrets(directory), {});
  });
}

test('a purge works under fake timers', async (t) => {
  await using store = await open(temporaryDirectory(t), { shared: true });
  await using inMemory = await open(':memory:');
  t.mock.timers.enable();
  await store.purge('all');
  await inMemory.purge('all');
  t.mock.timers.reset();
});

for (const [name, simulate] of Object.entries({ store: calm, cluster: calmCluster })) {
  test(`a purge discards the history of a simulated ${name}`, () =>
    simulate(async ({ store }) => {
      const { revision } = await store.put('key', '1');
      assert.deepEqual(await store.purge('all'), { revision, boundaries: [] });
      await assert.rejects(store.get('key', { revision }), { code: 'compacted' });
    }));
}

test('a simulated program can purge its embedded store', async () => {
  const path = file(`import { open } from 'coterie';
    await using store = await open('data');
    await store.put('key', '1');
    console.log((await store.purge('all')).revision);`);
  await simulateTwice(CALM, async (cluster) => {
    await (await cluster.start('app', path)).exited;
    assert.deepEqual(texts(cluster, 'app'), ['2']);
  });
});
