import assert from 'node:assert/strict';
import { test } from 'node:test';
import { serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('on a terminal, a password is asked for twice, and a user is added only if both are the same', async () => {
  await using served = await serveMember();
  const flags = ['--endpoints', served.address];
  const add = (...lines: string[]) => runRecorded(['user', 'add', 'ann', ...flags], { askHidden: async () => lines });
  assert.match((await add('secret', 'secert')).stderr, /the two passwords differ/);
  assert.match((await add('secret')).stderr, /the two passwords differ/);
  assert.match((await add('', '')).stderr, /no password was typed/);
  assert.match((await add()).stderr, /no password was typed/);
  assert.match((await add('\ufffd', '\ufffd')).stderr, /not valid UTF-8/);
  const { code, stderr } = await add('secret', 'secret');
  assert.equal(code, 0, stderr);
});
