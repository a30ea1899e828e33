import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allCommands } from './commands/index.ts';
import { runRecorded } from './recorded-terminal.fixture.ts';
import { COMMAND_SYNONYMS } from './unknown-command.ts';

for (const [typed, hint] of [
  ['set', "did you mean 'put'?"],
  ['SET', "did you mean 'put'?"],
  ['GET', "did you mean 'get'?"],
  ['rm', "did you mean 'del'?"],
  ['keys', "did you mean 'get PREFIX --prefix --keys-only'?"],
  ['setnx', "did you mean 'put KEY VALUE --if-absent'?"],
  ['endpoint', "did you mean 'status'?"],
  ['members', "did you mean 'member'?"],
  ['grant', "did you mean 'lease grant', 'user grant' or 'role grant'?"],
  ['defrag', "it is never needed, but 'etcdctl defrag' works"],
  ['pop', "see 'coterie --help'"],
  ['constructor', "see 'coterie --help'"],
  ['call set', "did you mean 'call put'?"],
  ['lease timetolive', "did you mean 'lease ttl'?"],
  ['lease keepalive', "did you mean 'lease keep-alive'?"],
  ['role grant-permission', "did you mean 'role grant'?"],
  ['member rm', "did you mean 'member remove'?"],
  ['shards list', "did you mean 'shards'?"],
]) {
  test(`'${typed}' is answered with: ${hint}`, async () => {
    assert.deepEqual(await runRecorded(typed.split(' ')), {
      code: 2,
      stdout: '',
      stderr: `coterie: unknown command '${typed}': ${hint}\n`,
    });
  });
}

test('every suggested command exists with its flags, and no synonym is a command', async () => {
  const commands = await allCommands();
  const named = (words) => commands.filter(({ name }) => `${name} `.startsWith(`${words} `));
  for (const [line, synonyms] of Object.entries(COMMAND_SYNONYMS)) {
    assert.deepEqual(synonyms.flatMap(named), [], line);
    if (line === '--version') continue;
    const [command] = named(line.replace(/ [A-Z].*/, ''));
    assert.ok(command, line);
    for (const flag of line.match(/(?<=--)[a-z-]+/g) ?? []) assert.ok(flag in command.flags, line);
  }
});
