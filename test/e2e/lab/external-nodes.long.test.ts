import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { startProgram } from '../../../src/lab/external/child/index.ts';
import { blocksOf, patternOf } from '../../support/page.ts';
import { isAlive } from '../../support/process-usage.ts';
import { sample } from '../../support/seeds.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { until } from '../../support/until.ts';

const LOCK = 'examples/external/lock.ts';
const SERVER = 'python3 examples/external/server.py';
const python = { skip: skipWithout('python3') };

const directory = temporaryDirectory();

test('the Python example passes, and its injected bug is found', python, async () => {
  for (const command of sample(['check', 'sim'], (each) => each === 'check')) {
    assert.equal((await runRecorded([command, LOCK, '--exec', SERVER])).code, 0);
    const { code, stdout } = await runRecorded([command, LOCK, '--exec', `${SERVER} --forgetful`]);
    assert.equal(code, 1);
    assert.match(stdout, /ann and bob hold the lock/);
  }
});

test('the Python example runs on real sockets', python, async () => {
  const finished = Promise.withResolvers<void>();
  const { code } = await runRecorded(['run', LOCK, '--exec', SERVER], {
    write: async (text) => {
      if (String(text).includes("'both clients finish' is reached")) finished.resolve();
    },
    interrupted: () => finished.promise,
  });
  assert.equal(code, 0);
});

test("the manual's Perl node passes the manual's module", { skip: skipWithout('perl') }, async () => {
  const page = readFileSync('docs/lab/external-nodes.md', 'utf8');
  const save = (language: string): string => {
    const file = join(directory, `adder.${language}`);
    writeFileSync(file, page.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? '');
    return file;
  };
  const { code, stdout, stderr } = await runRecorded([
    'check',
    save('ts'),
    '--exec',
    `perl ${save('perl')}`,
    '--faults',
    'crashes=1',
  ]);
  assert.equal(code, 0, stdout + stderr);
  assert.match(
    stdout.replace(`${directory}/`, ''),
    patternOf(blocksOf(page).find(({ language }) => language === 'text').text),
  );
  assert.match(stdout, /'the sum is 3' is reached/);
});

test('a dependence on the order of a Python set is found', python, () => {
  using program = startProgram([
    'python3',
    '-c',
    'import json, sys\nfor _ in sys.stdin: print(json.dumps({"state": list(set("abcdefghijkl"))}))',
  ]);
  assert.throws(() => program.call('1'), { code: 'nondeterministic', message: /sort a set/ });
});

test('a process that leaves the process group and keeps stdout open does not block the caller', {
  skip: skipWithout('setsid'),
}, () => {
  const file = join(directory, 'escaped');
  using program = startProgram(`setsid sh -c 'echo $$ > ${file}; exec sleep 1000' & until [ -s ${file} ]; do :; done`);
  try {
    assert.throws(() => program.call('1'), { code: 'exited' });
  } finally {
    process.kill(Number(readFileSync(file, 'utf8')));
  }
});

for (const signal of sample(['SIGINT', 'SIGKILL'] as const, (each) => each === 'SIGKILL')) {
  test(`${signal} during a step leaves no process behind`, {
    skip: process.platform !== 'linux' && 'needs Linux',
  }, async () => {
    const file = join(directory, signal);
    writeFileSync(file, '');
    // The step has begun once the request arrives. Before that, the process that cleans up may not have started.
    const command = `read request; sleep 1000 & echo $$ $! > ${file}; wait`;
    const cli = spawn(process.execPath, ['src/cli/main.ts', 'check', LOCK, '--exec', command, '--exec-timeout', '1h']);
    await until(
      () => readFileSync(file, 'utf8') || undefined,
      () => 'the step does not begin',
    );
    cli.kill(signal);
    await once(cli, 'exit');
    for (const pid of readFileSync(file, 'utf8').trim().split(' '))
      await until(
        () => !isAlive(Number(pid)) || undefined,
        () => `process ${pid} is left behind`,
      );
  });
}
