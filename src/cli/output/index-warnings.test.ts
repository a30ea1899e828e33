import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../../store/server/served.fixture.ts';
import { cliAt, entries, servedCollections, usersOf } from '../commands/collections/served-collections.fixture.ts';

const { store, cli } = await servedCollections();
const script = (text) => ({ input: async () => text });
const WARNING =
  "coterie: warning: this write bypasses the indexes of the collection 'users/' (email, team). " +
  'To bring them up to date, run: coterie collection repair users/\n';

test('each raw write to an indexed collection warns once, and one that changes no entry does not', async () => {
  for (const [line, stderr, changes] of [
    ['put users/u2 {}', WARNING],
    ['put 75736572732fff 31 --hex', WARNING],
    ['incr users/n', WARNING],
    ['del users/u1', WARNING],
    ['del us --prefix', WARNING],
    ['del t --range v', WARNING],
    ['txn', WARNING, script('then put users/a 1\nthen del users/u --prefix')],
    ['txn', '', script('if version x = 0\nthen del users/none\nelse put users/a 1')],
    ['put users/u1 {} --if-absent', ''],
    ['del users/none', ''],
    ['put users0 1', ''],
    ['del --all', ''],
  ] as const) {
    await usersOf(store).put('u1', { email: 'a' });
    assert.equal((await cli(line, changes)).stderr, stderr, line);
  }
});

test('the warning names the namespace, is JSON with --json, and covers the keys of indexes', async () => {
  await usersOf(store.namespace('t1/')).put('u1', { email: 'a' });
  for (const line of ['put t1/users/u1 {} --json', 'put users/u1 {} --json --namespace t1/']) {
    const { code, stdout, stderr } = await cli(line);
    assert.match(JSON.parse(stderr).warning, /run: coterie collection repair users\/ --namespace t1\/$/);
    assert.deepEqual([code, Object.keys(JSON.parse(stdout))], [0, ['revision']]);
  }
  assert.match((await cli('del t1/_coterie/index/users%2F/v1/ --prefix')).stderr, /belong to indexes/);
});

test('a user who cannot read index keys writes without a warning, and needs --assume-unindexed to import', async () => {
  await using served = await serveMember();
  await using admin = connect(served.address, LONG_TIMEOUT);
  await usersOf(admin).put('u1', { email: 'a' });
  const run = cliAt(served.address);
  const setUp = ['user add root', 'user grant root root', 'user add app', 'role add app', 'user grant app app'];
  for (const line of [...setUp, 'role grant app readwrite users/ --prefix', 'auth enable'])
    assert.equal((await run(line, script('secret\n'))).code, 0, line);
  const asApp = (line, changes?) => run(`${line} --user app:secret`, changes);
  assert.deepEqual(await asApp('del users/u1'), { code: 0, stdout: 'deleted 1\n', stderr: '' });
  assert.match(
    (await asApp('collection import users/', entries(['n', 1]))).stderr,
    /prefix '_coterie\/index\/users%2F\/'/,
  );
  assert.equal((await asApp('collection import users/ --assume-unindexed', entries(['n', 1]))).code, 0);
  assert.equal((await asApp('collection export users/')).stdout, '{"key":"n","value":1}\n');
  await run('role grant app read _coterie/index/users%2F/ --prefix --user root:secret');
  assert.match((await asApp('put users/u1 {}')).stderr, /bypasses the indexes/);
});
