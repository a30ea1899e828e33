/** Writes by a role that has access only to its collection's prefix. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { connect } from '../../../../exports/coterie.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import { prefixEnd } from '../../../client/kv/bytes.ts';
import { LONG_TIMEOUT, serveMember } from '../../../server/served.fixture.ts';
import { hashPassword } from '../../../server/services/auth/passwords.ts';

const Item = z.object({ n: z.number() });
const served = await serveMember();
const hash = await hashPassword('password', '');
const grant = (prefix: string) => {
  const permission = { type: 'readWrite', key: Buffer.from(prefix), end: prefixEnd(Buffer.from(prefix)) };
  return { action: 'grantPermission', role: 'app', permission };
};
for (const request of [
  { action: 'addUser', user: 'root', hash },
  { action: 'grantRole', user: 'root', role: 'root' },
  { action: 'addUser', user: 'app', hash },
  { action: 'addRole', role: 'app' },
  { action: 'grantRole', user: 'app', role: 'app' },
  ...['narrow/', 'full/', '_coterie/index/full%2F/'].map(grant),
  { action: 'enable' },
])
  assert.notEqual((await served.member.call(AuthRequest.of(request as never))).type, 'refused');
const store = connect(served.address, { ...LONG_TIMEOUT, user: 'app', password: 'password' });
after(async () => {
  await store.close();
  await served[Symbol.asyncDispose]();
});

const writesOf = (items) => [
  () => items.put('k', { n: 1 }),
  () => items.put('k', { n: 1 }, { ifAbsent: true }),
  () => items.update('k', () => ({ n: 2 })),
  () => store.transact((tx) => items.in(tx).put('k', { n: 3 })),
  () => items.updateMany({ all: true }, () => ({ n: 4 })),
  () => items.deleteMany({ all: true }),
  () => items.delete('k'),
];

test('a role that cannot read the index definitions gets an error that names both remedies', async () => {
  await store.put('narrow/k', '{"n":0}');
  const message = /permission denied.*'_coterie\/index\/narrow%2F\/': grant [^.]*\{ indexes: false \}$/;
  for (const write of writesOf(store.collection('narrow/', Item)))
    await assert.rejects(write, { code: 'permissionDenied', message });
});

test('a prefix-only role can write once granted the index keys, or with indexes: false', async () => {
  for (const items of [store.collection('narrow/', Item, { indexes: false }), store.collection('full/', Item)])
    for (const write of writesOf(items)) await write();
});

test('a collection whose prefix cannot have indexes never reads index definitions', async () => {
  await store.collection('', Item).put('narrow/k', { n: 1 });
  await store.collection('', Item).update('narrow/k', () => ({ n: 2 }));
});
