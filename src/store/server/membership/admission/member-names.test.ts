import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REMOVED_MAX } from '../../../../replication/membership/membership.ts';
import { clusterService } from '../../../api/cluster_pb.ts';
import { startServices } from '../../services/services.fixture.ts';
import { stoppedCluster, write } from './stopped-cluster.fixture.ts';

const { memberAdd, memberRemove } = clusterService;

test("after the list of removed members is truncated, a new member's name gets a suffix only if it may have been used before", async (t) => {
  const { member, client } = await startServices(t);
  member.node.isolate();
  member.node.startsOf = (name) => (name === 'met' ? 1 : 0);
  async function addAndRemove(name: string, instance = ''): Promise<string> {
    const request = memberAdd.request.of({ name, instance, peerUrls: ['http://127.0.0.1:1'], learner: true });
    const added = (await client.request(memberAdd, request).read())?.member ?? assert.fail(`${name} was not added`);
    await client.request(memberRemove, { id: added.id }).read();
    return added.reserved;
  }
  const names = [await addAndRemove('rare', 'rare')];
  for (let count = 0; count < REMOVED_MAX + 5; count += 1) names.push(await addAndRemove('c'));
  assert(!member.status().removed?.includes('rare'));
  assert.deepEqual(names.slice(0, 3), ['rare', 'c', 'c.2']);
  assert.equal(new Set(names).size, names.length);
  assert.match(await addAndRemove('rare', 'rare'), /^rare\.\d+$/);
  assert.match(await addAndRemove('met'), /^met\.\d+$/);
  assert.equal(await addAndRemove('new-host'), 'new-host', 'a script removes the member by the name that it gave');
});

test('a member remembers the names of peers it has connected to, across a restart', async (t) => {
  const { start } = await stoppedCluster(t);
  const members = await Promise.all([start('a'), start('b')]);
  await write(members[0]);
  await Promise.all(members.map((member) => member.close()));
  const a = await start('a');
  assert.deepEqual([a.hasMet('b'), a.hasMet('d')], [true, false]);
});
