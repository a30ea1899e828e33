/**
 * Rolls a directory of this version back to a release, and forward again: once after kills, and once after closes.
 * `test/releases/rollback-contents.ts` lists what each deploy writes.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT, FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { enableSharding, serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { sample } from '../../support/seeds.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_0_10, readJson } from './released-data.ts';

const DEPLOY = join(import.meta.dirname, '../../releases/rollback-deploy.ts');
const RELEASES = [RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_0_10];

const formatOf = async (directory: string) => (await readJson(directory, 'identity.json')).format;

/** The kinds of store. `create` runs in this version, before the first deploy. */
const KINDS = {
  embedded: { format: BASE_FORMAT },
  shared: { format: BASE_FORMAT, isShared: true },
  restored: {
    format: BASE_FORMAT,
    async create(directory: string) {
      const file = `${directory}.backup`;
      await using store = await open(':memory:');
      await store.backup(file);
      const { code, stderr } = await runRecorded(['restore', file, '--data', directory]);
      assert.equal(code, 0, stderr);
    },
  },
  sharded: {
    format: FORMAT,
    async create(directory: string) {
      await using served = await serveMember({ directory });
      await enableSharding([served], ['indexes-1/', 'leases-2/']);
      await until(
        async () => (await formatOf(directory)) === FORMAT || undefined,
        () => 'the sharded store keeps its format',
      );
    },
  },
};

const CASES = RELEASES.flatMap((release) =>
  Object.keys(KINDS).flatMap((kind) => (KINDS[kind].format <= release.shardedFormat ? { kind, release } : [])),
);
const USUAL = {
  '0.6': ['embedded'],
  '0.7': ['shared'],
  '0.8': ['embedded'],
  '0.9': ['embedded'],
  '0.10': ['embedded', 'sharded'],
};
const isUsual = ({ kind, release }) => USUAL[release.version].includes(kind);

for (const { kind, release } of sample(CASES, isUsual)) {
  test(`${release.version} and this version open each other's ${kind} store, also after a kill`, async (t) => {
    const { format, create, isShared = false } = KINDS[kind];
    const { checkout: released } = await unpackRelease(release.commit);
    const parent = temporaryDirectory(t);
    const [directory, ledger] = [join(parent, 'data'), join(parent, 'ledger.json')];
    const deploy = async (checkout: string, ending: 'kill' | 'close' | 'verify'): Promise<void> => {
      const options = isShared && (checkout === ROOT || release !== RELEASE_0_6) ? { shared: true } : {};
      const settings = JSON.stringify({ checkout, directory, ledger, options, ending });
      const { code, stderr } = await execute(process.execPath, [DEPLOY, settings]);
      assert.equal(code, ending === 'kill' ? null : 0, `${settings}: ${stderr}`);
    };

    await create?.(directory);
    await deploy(ROOT, 'kill');
    assert.equal(await formatOf(directory), format);
    await deploy(released, 'kill');
    await deploy(ROOT, 'close');
    await deploy(released, 'close');
    const formatOfRelease = await formatOf(directory);
    await deploy(ROOT, 'verify');
    assert.equal(await formatOf(directory), formatOfRelease);
    assert.partialDeepStrictEqual(await readJson(ledger), { deploys: 5 });
    assert.deepEqual((await readJson(ledger)).unverified, []);
  });
}

for (const { version, commit } of sample(RELEASES, (release) => release === RELEASE_0_6)) {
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
}

/** Counts its turn, and closes the store once that has been uploaded. */
const BACKED_UP_TURN = `
  const [library, directory, to] = process.argv.slice(1);
  const { open } = await import(library);
  await using store = await open(directory, { backup: { to }, timeoutMs: ${PATIENCE_MS} });
  const { revision } = await store.put('turn', String(await store.increment('turns')));
  while (!((await store.status()).backup.revision >= revision)) await new Promise((resolve) => setTimeout(resolve, 20));
`;

test('0.9 and this version take turns at one chain of a backup, and each keeps its own record of it', async (t) => {
  const parent = temporaryDirectory(t);
  const [directory, to, restored] = ['data', 'backup', 'restored'].map((name) => join(parent, name));
  const { checkout: released } = await unpackRelease(RELEASE_0_9.commit);
  for (const checkout of [ROOT, released, ROOT, released, ROOT]) {
    const library = pathToFileURL(join(checkout, 'src/exports/coterie.ts')).href;
    const words = ['--input-type=module', '-e', BACKED_UP_TURN, library, directory, to];
    const { code, stderr } = await execute(process.execPath, words);
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stderr, /backupFailing/);
  }
  const records = await Promise.all(
    ['backup.json', 'coterie-backup-state.json'].map((name) => readJson(directory, name)),
  );
  assert.partialDeepStrictEqual(records, [{ revision: 9 }, { revision: 11 }]);
  const { stdout } = await runRecorded(['restore', to, '--data', restored, '--json']);
  assert.equal(JSON.parse(stdout).reached.chain, 1);
  await using store = await open(restored);
  assert.equal((await store.get('turn'))?.valueText, '5');
});
