/** Opens the directories of a service whose hosts all died while `c` and its successor shared a vote. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { withOfflineMember } from '../../../src/store/admin/offline-store.ts';
import { type Commit, extract } from '../../releases/archives.ts';
import { describeKeys } from '../../releases/contents.ts';
import { verifyContents06 } from '../../releases/contents-0.6.ts';
import { holdFixedPorts } from '../../support/ports.ts';
import { sample } from '../../support/seeds.ts';
import { until } from '../../support/until.ts';
import { hosts } from '../instances/hosts.ts';
import { RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_0_10, readJson } from './released-data.ts';

const RELEASES = [RELEASE_0_6, RELEASE_0_7, RELEASE_0_8, RELEASE_0_9, RELEASE_0_10];

await holdFixedPorts();

async function interruptedDeploy(t: TestContext, commit: Commit) {
  const service = await hosts(t);
  extract(commit, 'mid-deploy', service.path(''));
  const members = await withOfflineMember(service.path('a'), async (member) => member.status().members);
  assert.partialDeepStrictEqual(members, [{ name: 'c.2', learner: true, predecessor: 'c' }]);
  return { service, ...(await readJson(service.path('expected.json'))) };
}

for (const { version, commit } of sample(RELEASES, (release) => release !== RELEASE_0_7))
  test(`a deploy that ${version} began is finished: the successor gets the vote`, async (t) => {
    const { service, before, after, keys } = await interruptedDeploy(t, commit);
    await service.start(before, 'a', 'b', 'c');
    await service.start(after, 'c-new');
    await service.stop('c');
    await until(
      async () => (await service.voters('c-new')).join() === 'a,b,c.2' || undefined,
      () => 'the successor does not get the vote',
    );
    assert.deepEqual(await describeKeys(service.store('c-new')), keys);
    await verifyContents06(service.store('c-new'));
  });

for (const { version, commit } of sample(RELEASES, (release) => release !== RELEASE_0_6))
  test(`a deploy that ${version} began is rolled back: the predecessor keeps the vote`, async (t) => {
    const { service, before, keys } = await interruptedDeploy(t, commit);
    await service.start(before, 'a', 'b', 'c');
    assert.deepEqual(await describeKeys(service.store('c')), keys);
    await verifyContents06(service.store('c'));
    assert.deepEqual(await service.voters('c'), ['a', 'b', 'c']);
  });
