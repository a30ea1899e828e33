// Guard: the quick run includes this file.
import assert from 'node:assert/strict';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { read } from '../../manual/pages.ts';
import { execute } from '../../support/command.ts';
import { blocksOf, patternOf } from '../../support/page.ts';
import { MAIN } from '../../support/paths.ts';
import { portForUp, UP_OFFSETS } from '../../support/ports.ts';
import { Load } from '../../support/servers/load.ts';
import { Subprocess } from '../../support/subprocess.ts';

const skip = process.platform === 'win32' && "the README's transcript is for a POSIX shell";

/** Returns the README's commands for each terminal, and the output that it shows. */
function readmeTerminals() {
  const blocks = blocksOf(read('README.md')).filter(({ language }) => language === 'console');
  return blocks.map(({ text }) => ({
    script: text.match(/(?<=^\$ ).*/gm).join('\n'),
    shown: text.replaceAll(/^\$ .*\n/gm, ''),
  }));
}

function leaderIn(outputOfUp) {
  const [leader] = outputOfUp.match(/(?<=^ready: leader )\w+/m);
  const [pid] = outputOfUp.match(new RegExp(`(?<=^${leader}: pid )\\d+`, 'm'));
  return { name: leader, pid };
}

/** Each run has its own pids and leader, and its members start in any order. */
function assertShown(output, shown, leader) {
  const expected = shown
    .replace('127.0.0.1:2379', '…')
    .replaceAll(/^\w+: pid \d+/gm, '…: pid …')
    .replace(/(?<=ready: leader |no response from )\w+/, leader.name);
  assert.match(output, patternOf(expected));
}

/** Interrupts a shell's process group, as a terminal does, and waits for it to exit. */
function pressCtrlC(shell) {
  process.kill(-shell.pid, 'SIGINT');
  return shell.ended;
}

/** Returns the options for a shell in `directory`, whose `coterie` runs the sources on free ports. */
async function shellIn(directory) {
  await writeFile(join(directory, 'coterie'), `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`, {
    mode: 0o755,
  });
  const port = await portForUp();
  const env = {
    ...process.env,
    PATH: `${directory}${delimiter}${process.env.PATH}`,
    COTERIE_CLIENT_PORT: `${port}`,
    COTERIE_ENDPOINTS: UP_OFFSETS.map((offset) => `127.0.0.1:${port + offset}`).join(),
  };
  return { cwd: directory, env, detached: true };
}

test("the README's cluster loses no write when its leader and then another member die, and can be sharded", {
  skip,
}, async () => {
  const [first, second, sharding] = readmeTerminals();
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-readme-'));
  const shell = await shellIn(directory.path);
  const endpoints = shell.env.COTERIE_ENDPOINTS.split(',');

  await using up = new Subprocess('up').spawn('sh', ['-c', first.script], shell);
  await up.line(/etcdctl/); // the last line that `up` prints
  const leader = leaderIn(up.stdout);
  assertShown(up.stdout, first.shown, leader);
  await using load = new Load(endpoints);
  await load.progress(200);

  const shownLeader = leaderIn(first.shown);
  assert.deepEqual(second.script.match(/^kill .*/gm), [`kill -9 ${shownLeader.pid}`]);
  assert.match(second.shown, new RegExp(`no response from ${shownLeader.name};`));
  const script = second.script.replace(shownLeader.pid, leader.pid);
  const { stdout, stderr } = await execute('sh', ['-c', script], shell);
  assert.equal(stderr, '');
  assertShown(stdout, second.shown, leader);
  assert.match(await up.line(/ exited /), new RegExp(`^${leader.name}: pid ${leader.pid} exited on SIGKILL`));
  await load.progress(200);

  // Once the old leader is back and another member is dead, every write needs the old leader.
  await using restarted = new Subprocess(leader.name).spawn('sh', ['-c', await up.line(/ serve --name /)], shell);
  await restarted.line(/serving clients/);
  const otherPid = await up.printed(new RegExp(`(?<=^[^${leader.name}]: pid )\\d+`, 'm'));
  process.kill(Number(otherPid), 'SIGKILL');
  await load.progress(200);

  await load.stop();
  await Promise.all([up, restarted].map(pressCtrlC));

  await using again = new Subprocess('up again').spawn('sh', ['-c', first.script], shell);
  await again.line(/^ready/);
  const sharded = await execute('sh', ['-c', sharding.script], shell);
  assert.equal(sharded.code, 0, sharded.stderr);
  assert.match(sharded.stdout, patternOf(sharding.shown));
  await load.verify(endpoints);
});
