import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { servedCollections, usersOf } from './served-collections.fixture.ts';

const { store, cli } = await servedCollections();
const users = usersOf(store);
const revision = async () => (await store.commit({})).revision;

/** Resolves with the exit code, and the index, type and key of each fault. */
async function faultsOf(command) {
  const { code, stdout, stderr } = await cli(`collection ${command} --json`);
  assert.equal(stderr, '');
  const lines = stdout.trimEnd().split('\n');
  const faults = lines.map((line) => JSON.parse(line)).filter(({ type }) => type !== undefined);
  return [
    code,
    ...faults.map(({ index, type, key, isRepaired }) => `${index} ${type} ${key}${isRepaired ? ' repaired' : ''}`),
  ];
}

test('verify finds each kind of fault without writing, and repair fixes index rows but not entries', async () => {
  for (const key of ['a', 'b', 'c', 'd']) await users.put(key, { email: key });
  assert.deepEqual(await faultsOf('verify users/'), [0]);
  await store.delete('users/a');
  await store.put('users/b', '{"email":"new"}');
  await store.put('users/c', '{"email":"c"}', { ttlMs: 3_600_000 });
  await store.put('users/e', '{"email":"d","team":[]}');
  await using _lock = await store.lock('users/a');
  const before = await revision();
  const ofRows = ['email staleRow a', 'email staleRow b', 'email wrongLease c', 'email missingRow b'];
  const ofEntries = ['email duplicate e', 'team notIndexable e'];
  assert.deepEqual(await faultsOf('verify users/'), [1, ...ofRows, ...ofEntries]);
  assert.equal(await revision(), before);
  assert.deepEqual(await faultsOf('repair users/'), [1, ...ofRows.map((fault) => `${fault} repaired`), ...ofEntries]);
  assert.deepEqual(await faultsOf('verify users/ --index team'), [1, 'team notIndexable e']);
  await users.delete('e');
  assert.deepEqual(await faultsOf('verify users/'), [0]);
  assert.equal((await users.index('email').get('new'))?.key, 'b');
});

test('indexes on arrays and on missing values are listed, verified and repaired', async () => {
  const Post = z.object({ tags: z.array(z.string()), due: z.number().optional() });
  const indexes = {
    tag: { fields: ['tags'], arrayField: 'tags' },
    due: { fields: ['due'], includeMissing: true },
  } as const;
  await store
    .namespace('t1/')
    .collection('posts/', Post, { indexes })
    .put('p', { tags: ['a', 'b'], due: 1 });
  await store.put('t1/posts/p', '{"tags":["b","c","d"]}');
  const { stdout } = await cli('collection list --namespace t1/');
  assert.match(stdout, /^posts\/ +tag +tags +array of tags +ready\nposts\/ +due +due +includes missing +ready$/m);
  const faults = ['tag staleRow', 'tag missingRow', 'tag missingRow', 'due staleRow', 'due missingRow'];
  assert.deepEqual(await faultsOf('repair posts/ --namespace t1/'), [
    0,
    ...faults.map((fault) => `${fault} p repaired`),
  ]);
  assert.deepEqual(await faultsOf('verify posts/ --namespace t1/'), [0]);
});

test('repair does not mark an index ready, and rows not yet built are not faults', async () => {
  for (const key of ['old', 'new']) await store.put(`users/${key}`, JSON.stringify({ email: key }));
  // This stores the definitions. A new unique value would also build the index.
  await users.put('new', { email: 'new' });
  assert.deepEqual(await faultsOf('verify users/'), [0]);
  const { code, stdout } = await cli('collection repair users/ --index email');
  assert.deepEqual(
    [code, stdout],
    [0, 'email: 2 entries, no faults. The index is not ready: call its build() in your program\n'],
  );
  await assert.rejects(users.index('email').get('old'), { code: 'indexNotReady' });
  assert.equal(await store.count({ prefix: '_coterie/index/users%2F/progress' }), 0);
});

test('a collection or an index that does not exist is a usage error, and unreadable definitions are a failure', async () => {
  await users.put('a', { email: 'a' });
  await users.dropIndex('team');
  for (const [line, why] of [
    ['verify posts/', /'posts\/' has no indexes: see 'coterie collection list'/],
    ['verify users', /did you mean 'users\/'/],
    ['repair users/ --index team', /which has email: got 'team'/],
  ] as const) {
    const { code, stderr } = await cli(`collection ${line}`);
    assert.match(stderr, why);
    assert.equal(code, 2);
  }
  assert.match((await cli('collection list users')).stderr, /did you mean 'users\/'/);
  await store.put('_coterie/index/users%2F/definitions', 'damaged');
  for (const line of ['list', 'list users/', 'verify users/']) {
    const { code, stderr } = await cli(`collection ${line}`);
    assert.deepEqual([code, /has no index definitions/.test(stderr)], [1, true]);
  }
});

test('verify and repair report an indexed timestamp in a non-canonical format, and name the remedy', async () => {
  const times = store.collection('times/', z.any(), { indexes: { at: { fields: ['at'] } } });
  await store.put('times/old', '{"at":"2030-01-01T14:00:00+02:00"}');
  await times.index('at').build();
  assert.deepEqual(await faultsOf('repair times/'), [1, 'at unsortedTime old']);
  assert.match((await cli('collection verify times/')).stdout, /'old': at: .*toISOString.*migrate/);
});
