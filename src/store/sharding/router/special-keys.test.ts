import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString } from '../../api/byte-string.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { toPrincipal } from '../../machine/auth/principal.ts';
import { EVERYTHING, range } from '../../machine/requests.ts';
import { PlacedCluster } from '../placement/placed.fixture.ts';

test("the core's state is exposed as special keys for root, which wider ranges omit and which shadow no user key", () => {
  const cluster = new PlacedCluster(['a']).growBy({ bounds: ['\xff'] });
  const state = cluster.read('__coterie/', '__coterie0');
  assert.deepEqual(
    [...state.keys()].map((key) => key.slice('__coterie/'.length)),
    ['groups/1', 'groups/2', 'groups/3', 'map', 'nodes/a', 'settings'],
  );
  assert.partialDeepStrictEqual(JSON.parse(state.get('__coterie/groups/3') ?? ''), {
    shard: { from: '\xff', to: null },
    replicas: ['a'],
  });
  assert.equal(cluster.read('__coterie/', '\0').size, 0);
  cluster.put('__coterie/map', 'mine');
  assert.deepEqual(cluster.read('__coterie/', '__coterie0'), cluster.written);

  for (const name of ['root', 'ann'])
    for (const action of ['addUser', 'addRole', 'grantRole'] as const)
      cluster.call(AuthRequest.of({ action, user: name, role: name }));
  cluster.call(AuthRequest.of({ action: 'grantPermission', role: 'ann', permission: { ...EVERYTHING, type: 'read' } }));
  cluster.call(AuthRequest.of({ action: 'enable' }));
  const readBy = (name: string) => cluster.call(range(fromByteString('__coterie/settings')), 'a', toPrincipal(name));
  assert.partialDeepStrictEqual(readBy('root'), { count: 1 });
  assert.partialDeepStrictEqual(readBy('ann'), { count: 0 });
});
