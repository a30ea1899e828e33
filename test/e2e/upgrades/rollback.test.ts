/**
 * Rolls a directory of this version back to the previous release, and forward again: once after kills, and once after closes.
 * `test/releases/rollback-contents.ts` lists what each deploy writes.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { sample } from '../../support/seeds.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { RELEASE_0_10, readJson } from './released-data.ts';

const DEPLOY = join(import.meta.dirname, '../../releases/rollback-deploy.ts');
const { version, commit } = RELEASE_0_10;

/**
 * Creates a store with the previous release, because one created by this version has format 12 and cannot be rolled
 * back.
 */
async function found(directory: string, options = {}): Promise<void> {
  const release = await unpackRelease(commit);
  await (await release.open(directory, options)).close();
}

const formatOf = async (directory: string) => (await readJson(directory, 'identity.json')).format;

/**
 * The kinds of store that can be rolled back. A new or sharded store cannot be. `create` runs before the first deploy.
 */
const KINDS = {
  embedded: {},
  shared: { options: { shared: true } },
  restored: {
    async create(directory: string) {
      const file = `${directory}.backup`;
      await found(`${directory}.original`);
      await using store = await open(`${directory}.original`);
      await store.backup(file);
      const { code, stderr } = await runRecorded(['restore', file, '--data', directory]);
      assert.equal(code, 0, stderr);
    },
  },
};

for (const kind of sample(Object.keys(KINDS), (each) => each === 'embedded')) {
  test(`${version} and this version open each other's ${kind} store, also after a kill`, async (t) => {
    const { create = found, options = {} } = KINDS[kind];
    const { checkout: released } = await unpackRelease(commit);
    const parent = temporaryDirectory(t);
    const [directory, ledger] = [join(parent, 'data'), join(parent, 'ledger.json')];
    const deploy = async (checkout: string, ending: 'kill' | 'close' | 'verify'): Promise<void> => {
      const settings = JSON.stringify({ checkout, directory, ledger, options, ending });
      const { code, stderr } = await execute(process.execPath, [DEPLOY, settings]);
      assert.equal(code, ending === 'kill' ? null : 0, `${settings}: ${stderr}`);
    };

    await create(directory, options);
    await deploy(ROOT, 'kill');
    assert.equal(await formatOf(directory), BASE_FORMAT);
    await deploy(released, 'kill');
    await deploy(ROOT, 'close');
    await deploy(released, 'close');
    await deploy(ROOT, 'verify');
    assert.equal(await formatOf(directory), BASE_FORMAT);
    assert.partialDeepStrictEqual(await readJson(ledger), { deploys: 5 });
    assert.deepEqual((await readJson(ledger)).unverified, []);
  });
}

test(`${version} restores a backup of this version, and this version opens the result`, async (t) => {
  const parent = temporaryDirectory(t);
  const [file, directory] = [join(parent, 'store.backup'), join(parent, 'data')];
  await using original = await open(':memory:');
  await original.put('saved', 'yes');
  await original.backup(file);
  const { main } = await unpackRelease(commit);
  const { code, stderr } = await execute(process.execPath, [main, 'restore', file, '--data', directory]);
  assert.equal(code, 0, stderr);
  await using restored = await open(directory);
  assert.equal((await restored.get('saved'))?.valueText, 'yes');
});

test(`${version} refuses a sharded directory of this version, and restores its backup`, async (t) => {
  const parent = temporaryDirectory(t);
  const [directory, file, restored] = ['data', 'store.backup', 'restored'].map((name) => join(parent, name));
  {
    await using served = await serveMember({ directory });
    await enableSharding([served], ['m']);
    await using store = connect(served.address, LONG_TIMEOUT);
    await store.transact((tx) => {
      for (let at = 0; at < 5_000; at += 1) tx.put(`${'az'[at % 2]}/${at}`, '');
    });
    const { code, stderr } = await runRecorded(['backup', file, '--endpoints', served.address]);
    assert.equal(code, 0, stderr);
  }
  const release = await unpackRelease(commit);
  await assert.rejects(release.open(directory), /a later version of coterie wrote .*format 12/);
  const { code, stderr } = await execute(process.execPath, [release.main, 'restore', file, '--data', restored]);
  assert.equal(code, 0, stderr);
  await using store = await release.open(restored);
  assert.equal(await store.count({ prefix: 'z/' }), 2_500);
});
