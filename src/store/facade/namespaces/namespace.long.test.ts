/** Runs the suites in a namespace of a sharded store, as a user whose only permission is on its prefix. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { sample } from '../../../../test/support/seeds.ts';
import { connect } from '../../../exports/coterie.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { prefixEnd } from '../../client/kv/bytes.ts';
import { lockSuite } from '../../recipes/lock/lock.suite.ts';
import { queueSuite } from '../../recipes/queue/queue.suite.ts';
import { recipesSuite } from '../../recipes/recipes.suite.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../../server/served.fixture.ts';
import { hashPassword } from '../../server/services/auth/passwords.ts';
import { storeSuite } from '../store.suite.ts';
import { clientsInNamespace, ODD_PREFIX, storeInNamespace } from './namespace.fixture.ts';

let served: Served;
after(() => served[Symbol.asyncDispose]());
before(async () => {
  served = await serveMember();
  await enableSharding([served], 3);
  const hash = await hashPassword('password', '');
  const permission = { type: 'readWrite', key: ODD_PREFIX, end: prefixEnd(ODD_PREFIX) } as const;
  for (const request of [
    { action: 'addUser', user: 'root', hash },
    { action: 'grantRole', user: 'root', role: 'root' },
    { action: 'addUser', user: 'tenant', hash },
    { action: 'addRole', role: 'tenant' },
    { action: 'grantPermission', role: 'tenant', permission },
    { action: 'grantRole', user: 'tenant', role: 'tenant' },
    { action: 'enable' },
  ] as const)
    assert.notEqual((await served.member.call(AuthRequest.of(request), LONG_TIMEOUT)).type, 'refused');
});

const connectAs = (user: string) => connect(served.address, { ...LONG_TIMEOUT, user, password: 'password' });
const NAME = 'a namespace with one permission';

storeSuite(NAME, () => storeInNamespace(connectAs('root'), connectAs('tenant'), true));
// sharded.test.ts runs the suite of locks on shards.
for (const suite of sample([lockSuite, queueSuite, recipesSuite], (each) => each !== lockSuite))
  suite(NAME, () => clientsInNamespace(connectAs('root'), () => connectAs('tenant')));

test('the permission on one prefix covers no other namespace', async () => {
  await using store = connectAs('tenant');
  await assert.rejects(store.namespace('other/').put('k', ''), { code: 'permissionDenied' });
});
