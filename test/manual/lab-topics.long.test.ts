import assert from 'node:assert/strict';
import { access } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../support/command.ts';
import { MAIN, ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Subprocess } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { labTopics } from './lab-topics.ts';

const directory = temporaryDirectory();
const topics = labTopics();
const wordsOf = (command) => [MAIN, ...command.split(' ').slice(1)];

test("the lab's start page has the topics of a course, and their folders exist", async () => {
  const names = topics.map(({ name }) => name).join();
  for (const topic of ['Two generals', 'VMware FT', 'Protocol Buffers', 'Quizzes', 'Byzantine', 'MapReduce'])
    assert.ok(names.includes(topic), topic);
  for (const folder of topics.flatMap(({ folders }) => folders)) await access(join(ROOT, 'src', folder));
});

for (const { name, commands, exitCode } of topics.filter(({ commands }) => commands.length === 1)) {
  test(`the start page's command for '${name}' works outside the checkout`, async () => {
    const { code, stdout, stderr } = await execute(process.execPath, wordsOf(commands[0]), { cwd: directory });
    assert.deepEqual({ code, stderr }, { code: exitCode, stderr: '' });
    assert.match(stdout, exitCode === 0 ? /\S/ : /Violation found/);
  });
}

test("the start page's request-reply client reaches its server", async () => {
  const [[serve, call], ...others] = topics.map(({ commands }) => commands).filter(({ length }) => length > 1);
  assert.deepEqual(others, []);
  const [client, udp] = await freePorts(2);
  const serving = [...wordsOf(serve.replace('4600', udp)), `--client=127.0.0.1:${client}`];
  await using server = new Subprocess('serve').spawn(process.execPath, serving, { cwd: directory });
  await server.line(/request-reply on/);
  const { code, stdout } = await execute(process.execPath, [...wordsOf(call), `--server=127.0.0.1:${udp}`]);
  assert.deepEqual({ code, stdout }, { code: 0, stdout: 'revision 2\n' });
});
