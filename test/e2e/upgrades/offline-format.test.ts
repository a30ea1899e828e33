/**
 * However a directory is opened, its format is raised just enough to lock out the releases that could not read this
 * version's writes.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { startMember } from '../../../src/store/server/member/start-member.ts';
import { unpack, unpackRelease } from '../../releases/archives.ts';
import { describeKeys } from '../../releases/contents.ts';
import { sample } from '../../support/seeds.ts';
import { BEFORE_0_2, RELEASE_0_5, RELEASE_0_6, RELEASE_0_10, readJson, WRITERS } from './released-data.ts';

async function run(...words: string[]): Promise<void> {
  const { code, stderr } = await runRecorded(words);
  assert.equal(code, 0, stderr);
}

const formatOf = async (directory: string) => (await readJson(directory, 'identity.json')).format;

const OPENERS: Record<string, (directory: string) => Promise<unknown>> = {
  'open()': async (directory) => (await open(directory)).close(),
  'a shared open()': async (directory) => (await open(directory, { shared: true })).close(),
  'get --data': (directory) => run('get', 'shop/', '--prefix', '--data', directory),
  'backup --from': (directory) => run('backup', `${directory}.backup`, '--from', directory),
  copy: (directory) => run('copy', directory, `${directory}.copy`),
};

for (const [name, use] of Object.entries(OPENERS)) {
  test(`${name} raises the format of a directory of ${BEFORE_0_2.version}`, async (t) => {
    const directory = join(await unpack(t, BEFORE_0_2.commit, 'one-member'), 'a');
    await use(directory);
    assert.equal(await formatOf(directory), BASE_FORMAT);
  });
}

test('0.6 refuses its own directory once this version has backed it up', async (t) => {
  const directory = join(await unpack(t, RELEASE_0_6.commit, 'one-member'), 'a');
  await OPENERS['backup --from'](directory);
  const release = await unpackRelease(RELEASE_0_6.commit);
  await assert.rejects(release.open(directory), /a later version of coterie wrote .*format 11/);
});

for (const { version, commit } of sample(WRITERS, (writer) => writer === RELEASE_0_5)) {
  test(`after a backup and copies in both directions, a directory of ${version} opens in the previous release`, async (t) => {
    const data = await unpack(t, commit, 'one-member');
    const [old, copied] = [join(data, 'a'), join(data, 'copied')];
    await OPENERS['backup --from'](old);
    await run('copy', old, copied);
    {
      await using store = await open(copied);
      await store.put('added', 'later', { ttlMs: 3_600_000 });
    }
    await run('copy', copied, old, '--accept-lower-tokens');
    assert.deepEqual([await formatOf(old), await formatOf(copied)], [BASE_FORMAT, BASE_FORMAT]);

    await using store = await (await unpackRelease(RELEASE_0_10.commit)).open(old);
    assert.equal((await store.get('added'))?.valueText, 'later');
  });

  test(`force-new-cluster on a member of ${version} keeps its keys`, async (t) => {
    const data = await unpack(t, commit, 'three-members');
    const directory = join(data, 'a');
    // The command would first dial the other members, at the addresses of another run.
    const member = await startMember({
      name: 'a',
      directory,
      cluster: null,
      kind: { type: 'offline' },
      forceNewCluster: true,
    });
    await member.catchUp();
    await member.close();
    assert.equal(await formatOf(directory), BASE_FORMAT);
    await using store = await open(directory);
    assert.deepEqual(await describeKeys(store), (await readJson(data, 'expected.json')).keys);
  });
}
