/** A backup is the first step of an upgrade, so no offline command may keep the old release from opening its data. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { withOfflineMember } from '../../../src/store/admin/offline-store.ts';
import { startMember } from '../../../src/store/server/member/start-member.ts';
import { unpack, unpackRelease } from '../../releases/archives.ts';
import { sample } from '../../support/seeds.ts';
import { RELEASE_0_5, readJson, WRITERS } from './released-data.ts';

/** Many times the interval at which a member considers an upgrade. */
const COMMAND_MS = 3_000;

async function run(words: string[], terminal = {}): Promise<void> {
  const { code, stderr } = await runRecorded(words, terminal);
  assert.equal(code, 0, stderr);
}

async function assertFormat(directory: string, format: number): Promise<void> {
  assert.equal(await withOfflineMember(directory, async (member) => member.clusterFormat), format);
  assert.equal((await readJson(directory, 'identity.json')).format, format);
}

for (const { version, commit, format } of sample(WRITERS, (writer) => writer === RELEASE_0_5)) {
  test(`after a slow backup and copies in both directions, a directory of ${version} opens in its release`, async (t) => {
    const data = await unpack(t, commit, 'one-member');
    const [old, copied] = [join(data, 'a'), join(data, 'copied')];
    let slowReader: Promise<void> | undefined;
    await run(['backup', '-', '--from', old], { writeChecked: () => (slowReader ??= sleep(COMMAND_MS)) });
    assert(slowReader !== undefined);
    await run(['copy', old, copied]);
    {
      await using store = await open(copied);
      await store.put('added', 'later', { ttlMs: 3_600_000 });
    }
    await run(['copy', copied, old]);
    await assertFormat(old, format);

    await using store = await (await unpackRelease(commit)).open(old);
    assert.equal((await store.get('added'))?.valueText, 'later');
  });

  test(`a new cluster that is forced from a directory of ${version} keeps its format`, async (t) => {
    const directory = join(await unpack(t, commit, 'three-members'), 'a');
    const member = await startMember({ name: 'a', directory, cluster: null, isOffline: true, forceNewCluster: true });
    await sleep(COMMAND_MS);
    await member.close();
    await assertFormat(directory, format);
  });
}
