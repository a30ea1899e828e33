import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { savedForms } from '../runtimes/host/encodings.fixture.ts';
import { shellLine } from '../runtimes/host/shell/words.ts';
import { type Arguments, parse } from './arguments.ts';
import type { Command } from './command.ts';
import { copy } from './commands/backup/copy.ts';
import { del } from './commands/keys/del.ts';
import { serve } from './commands/run/serve.ts';
import { up } from './commands/run/up.ts';
import { runRecorded } from './recorded-terminal.fixture.ts';
import { runWithSettings } from './settings.ts';
import { processTerminal, type Terminal } from './terminal.ts';

const directory = temporaryDirectory();
const file = join(directory, 'coterie.json');

/** Resolves with the flags that a command is given. */
async function flagsOf(command: Command, typed: string[], env: Terminal['env']): Promise<object> {
  let flags = {};
  const run = async (given: Arguments): Promise<number> => {
    const names = Object.keys(command.flags).filter((name) => name !== 'config' && given.has(name));
    flags = Object.fromEntries(names.map((name) => [name, given.text(name)]));
    assert.equal(
      given.commandLine({}),
      shellLine(typed),
      'a command line that is printed shows no settings, which may be secrets',
    );
    return 0;
  };
  await runWithSettings({ ...command, run }, parse(command, typed), { ...processTerminal, env, warn: assert.fail });
  return flags;
}

test('a flag overrides the environment, and the environment overrides the config file', async () => {
  writeFileSync(file, '{ "name": "file", "data": "file", "record": true, /* two */ "cluster": ["a=a:1", "b=b:1"] }');
  const env = { COTERIE_NAME: 'env', COTERIE_DATA: 'env', COTERIE_RECORD_TO: 'env', COTERIE_CLUSTER: '' };
  const cluster = 'a=a:1,b=b:1';
  assert.deepEqual(await flagsOf(serve, ['--name', 'flag', '--config', file], env), {
    name: 'flag',
    data: 'env',
    cluster,
    record: '',
    'record-to': 'env',
  });
  assert.deepEqual(await flagsOf(serve, [], { COTERIE_CONFIG: file, COTERIE_RECORD: 'false' }), {
    name: 'file',
    data: 'file',
    cluster,
  });
});

test("a client reads endpoints from a member's settings, but never flags that change the operation", async () => {
  writeFileSync(file, '{ "name": "a", "endpoints": "a:1" }');
  assert.deepEqual(await flagsOf(del, ['k'], { COTERIE_CONFIG: file, COTERIE_PREFIX: 'true' }), { endpoints: 'a:1' });
});

test("the file of --from-config holds the settings of a copy's source", async () => {
  writeFileSync(file, '{ "endpoints": "a:1", "ca": "source.pem", "user": "ann" }');
  assert.deepEqual(await flagsOf(copy, ['a:1', '--from-config', file], {}), {
    'from-ca': 'source.pem',
    'from-user': 'ann',
    'from-config': file,
  });
});

test('Kubernetes variables for services named coterie and coterie-client are not read as settings', async () => {
  const link = 'tcp://10.0.0.1:2379';
  const env = {
    COTERIE_PORT: link,
    COTERIE_CLIENT_PORT: link,
    COTERIE_SERVICE_HOST: '10.0.0.1',
    COTERIE_SERVICE_PORT: '2379',
    COTERIE_PORT_2379_TCP_PORT: '2379',
  };
  for (const command of [serve, up]) assert.deepEqual(await flagsOf(command, [], env), {});
});

test('a wrong setting is reported with its source', async () => {
  for (const [text, env, told] of [
    ['{\n"record-byts": 1 }', {}, /json:2: unknown setting 'record-byts': did you mean 'record-bytes'/],
    ['name: a', {}, /json:1: .*the config file must be a JSON object/],
    ['{ "data": false }', {}, /json:1: data must be DIR: got false/],
    ['{ "data": "" }', {}, /json:1: data must not be empty/],
    ['{\n\n"client": "nowhere" }', {}, /--client is set by .*json:3/],
    ['{}', { COTERIE_RECORD: 'maybe' }, /COTERIE_RECORD: record must be true or false/],
    ['{}', { COTERIE_CLUSTR: 'a', COTERIE_NAME: '/' }, /mean \$COTERIE_CLUSTER.*--name is set by \$COTERIE_NAME/s],
  ] as const) {
    writeFileSync(file, text);
    const { code, stderr } = await runRecorded(['serve', '--config', file], { env });
    assert.match(stderr, told);
    assert.equal(code, 2);
  }
});

test('a boolean flag takes a value, and turning it off overrides the environment', async () => {
  assert.deepEqual(await flagsOf(serve, [], { COTERIE_RECORD: 'Yes', COTERIE_INSECURE: 'OFF' }), { record: '' });
  assert.deepEqual(await flagsOf(serve, ['--record=false'], { COTERIE_RECORD: 'true' }), {});
  assert.equal(parse(del, ['k', '--prefix=True']).has('prefix'), true);
  assert.equal(parse(del, ['k', '--prefix=no']).has('prefix'), false);
  assert.equal(JSON.parse((await runRecorded(['del', '--json=yes'])).stderr).code, 'wrongUse');
});

test('a file may have $schema and cluster as an object, however it is saved', async () => {
  const text =
    '{\n"$schema": "./schema.json", // for editors\n"data": "é",\n"cluster": { "a": "a:1", "b": "b:1" }\n}\n';
  for (const [name, bytes] of savedForms(text)) {
    writeFileSync(file, bytes);
    assert.deepEqual(await flagsOf(serve, [], { COTERIE_CONFIG: file }), { data: 'é', cluster: 'a=a:1,b=b:1' }, name);
  }
});
