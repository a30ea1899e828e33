import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { serveMember } from '../../../store/server/served.fixture.ts';
import { EXIT } from '../../command.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const served = await serveMember();
after(() => served[Symbol.asyncDispose]());

const role = (...words) => runRecorded(['role', ...words], { env: { COTERIE_ENDPOINTS: served.address } });

test('an empty KEY grants nothing', async () => {
  await role('add', 'shop');
  for (const flags of [['--prefix'], ['--range', 'z'], ['--prefix', '--hex'], []]) {
    const { code, stderr } = await role('grant', 'shop', 'readwrite', '', ...flags);
    assert.match(stderr, /KEY must not be empty; to grant access to every key, pass --all/);
    assert.equal(code, EXIT.wrongUse);
  }
  assert.equal((await role('get', 'shop')).stdout, '');
});

test('--all grants every key, and either --all or the empty prefix revokes that', async () => {
  await role('add', 'audit');
  for (const keys of [['--all'], ['', '--prefix']]) {
    assert.equal((await role('grant', 'audit', 'read', '--all')).code, EXIT.ok);
    assert.equal((await role('get', 'audit')).stdout, 'read --all\n');
    assert.equal((await role('revoke', 'audit', ...keys)).code, EXIT.ok);
    assert.equal((await role('get', 'audit')).stdout, '');
  }
});
