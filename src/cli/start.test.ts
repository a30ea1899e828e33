import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allCommands } from './commands/index.ts';
import { SERVERS } from './start.ts';

test('the commands that start as servers are those whose output is a log', async () => {
  const logging = (await allCommands()).filter(({ output }) => output === 'log').map(({ name }) => name);
  assert.deepEqual(SERVERS.toSorted(), logging.toSorted());
});
