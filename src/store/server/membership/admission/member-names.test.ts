import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REMOVED_MAX } from '../../../../replication/membership.ts';
import { clusterService } from '../../../api/cluster_pb.ts';
import { namesakeOf } from '../../../api/instance-names.ts';
import { startServices } from '../../services/services.fixture.ts';

const { memberAdd, memberRemove } = clusterService;

test('no name is given out twice, also after the membership has forgotten its removal', async (t) => {
  const { member, client } = await startServices(t);
  member.node.isolate();
  async function addAndRemove(name: string): Promise<string> {
    const request = memberAdd.request.of({ name, peerUrls: ['http://127.0.0.1:1'], learner: true });
    const added = (await client.request(memberAdd, request).read())?.member ?? assert.fail(`${name} was not added`);
    await client.request(memberRemove, { id: added.id }).read();
    return added.reserved;
  }
  const names = [await addAndRemove('rare')];
  for (let count = 0; count < REMOVED_MAX + 5; count += 1) names.push(await addAndRemove('c'));
  assert(!member.status().removed?.includes('rare'));
  const again = await addAndRemove('rare');
  assert.deepEqual(names.slice(0, 3), ['rare', 'c', 'c.2']);
  assert.equal(new Set([...names, again]).size, names.length + 1);
  assert.equal(namesakeOf(again, new Map([['rare', null]])), 'rare');
});
