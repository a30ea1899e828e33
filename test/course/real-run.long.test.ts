/** `lab run` with real processes. `src/lab/course/real-run/driver.test.ts` tests its phases and verdicts without them. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { readHistory } from '../../src/lab/histories/index.ts';
import { MAIN } from '../support/paths.ts';
import { Subprocess, signalGroup } from '../support/subprocess.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';
import { skeleton, skipFor, solution } from './grading.ts';

/** A busy machine must not turn a step into a hang, or a reply into a timeout. */
const PATIENT = { '--exec-timeout': `${PATIENCE_MS}ms`, '--reply-timeout': `${PATIENCE_MS}ms`, '--seconds': '1' };

/** Starts `lab run` in a process group, with a temporary directory that also marks its descendants. */
function start(t, directory, flags = {}) {
  const TMPDIR = temporaryDirectory(t);
  const words = Object.entries({ ...PATIENT, ...flags }).map(([flag, value]) => `${flag}=${value}`);
  const options = { env: { ...process.env, TMPDIR }, detached: true };
  const command = new Subprocess('lab run').spawn(process.execPath, [MAIN, 'lab', 'run', directory, ...words], options);
  t.after(() => command.kill());
  const leftovers = () => [
    ...readdirSync(TMPDIR).filter((name) => name !== 'node-compile-cache'),
    ...readdirSync('/proc').filter((pid) => /^\d+$/.test(pid) && environmentOf(pid).includes(`TMPDIR=${TMPDIR}`)),
  ];
  return { command, leftovers };
}

function environmentOf(pid) {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1');
  } catch {
    return ''; // the process has ended, or belongs to another user
  }
}

async function run(t, directory, flags = {}) {
  const { command, leftovers } = start(t, directory, flags);
  const code = await command.ended;
  assert.deepEqual(leftovers(), []);
  return { code, output: command.stdout + command.complaints };
}

async function assertPasses(t, directory, kills, flags = {}) {
  const { code, output } = await run(t, directory, { '--kills': kills, ...flags });
  assert.equal(code, 0, output);
  assert.match(output, new RegExp(`passed; [\\d,]+ operations completed, with ${kills} kill`));
  assert.match(output, /throughput +[\d.,]+ operations a second.*\nlatency +median [\d.,]+ ms/);
  assert.match(output, /depends on the size of the state/);
}

test('Raft runs for real through a failover, and through a restart of all servers', async (t) => {
  const directory = await solution(t, 'consensus', 'raft');
  // Each further client would cost two processes.
  const lab = join(directory, 'one-client.mjs');
  writeFileSync(
    lab,
    `import { consensusLab } from '${new URL('../exports/course.ts', pathToFileURL(MAIN))}';
     const { s1, s2, s3, c1 } = consensusLab.realRun.nodes;
     export const lab = { ...consensusLab, realRun: { ...consensusLab.realRun, nodes: { s1, s2, s3, c1 }, clients: ['c1'] } };`,
  );
  await assertPasses(t, directory, 2, { '--lab': lab, '--seconds': '0.3' });
});

for (const [lab, name, kills] of [
  ['rpc', 'typescript', 0],
  ['primary-backup', 'typescript', 3],
  ['primary-backup', 'python', 1],
  ['consensus', 'paxos', 2],
  ['consensus', 'go', 2],
  ['consensus', 'java', 2],
  ['sharding', 'typescript', 2],
]) {
  const skip = name !== 'paxos' && skipFor(name);
  test(`the ${name} solution of ${lab} passes a real run with --kills ${kills}`, { skip }, async (t) => {
    await assertPasses(t, await solution(t, lab, name), kills);
  });
}

for (const [lab, name, kills, what, edit] of [
  ['primary-backup', 'typescript', 1, 'does not execute at the backup', ['execute(state.store, body.call);', '']],
  ['consensus', 'raft', 2, 'ignores its records', ['for (const record of records)', 'for (const record of [])']],
  ['sharding', 'typescript', 1, 'moves a shard without its values', ['] = shard;', '] = { ...shard, values: {} };']],
]) {
  test(`${lab}: a solution that ${what} is caught in a real run, and its history is kept`, async (t) => {
    const directory = await solution(t, lab, name, [edit]);
    // In lab 4, shards move every 3 seconds.
    const { code, output } = await run(t, directory, { '--kills': kills, '--seconds': '10' });
    assert.equal(code, 1, output);
    assert.match(output, /^linearizability: not linearizable .*\nlongest linearizable prefix/m);
    assert(readHistory(readFileSync(join(directory, 'failures', 'run.jsonl'), 'utf8')).length > 0);
    assert.match(readFileSync(join(directory, 'failures', 'run.html'), 'utf8'), /not linearizable/);
  });
}

for (const [what, flags, expectedCode, expected] of [
  ['a skeleton', { '--reply-timeout': '1' }, 1, /^progress: c\d did not reply/m],
  ['a program that crashes', { '--exec': 'echo broken >&2; exit 3' }, 1, /exited with code 3.*\nbroken/],
  ['a program that prints garbage', { '--exec': 'while read line; do echo hello; done' }, 1, /^program: .*hello/m],
  ['a program that hangs', { '--exec': 'sleep 1000', '--exec-timeout': '1' }, 1, /did not reply within 3 s/],
  ['a missing program', { '--exec': './missing' }, 2, /cannot start '\.\/missing'/],
]) {
  test(`${what} does not pass a real run`, async (t) => {
    const { code, output } = await run(t, await skeleton(t, 'rpc'), flags);
    assert.equal(code, expectedCode, output);
    assert.match(output, expected);
    assert.doesNotMatch(output, /passed|throughput/);
  });
}

test('Ctrl-C ends a real run without a verdict, and leaves nothing behind', async (t) => {
  const { command, leftovers } = start(t, await solution(t, 'rpc', 'typescript'), { '--seconds': '300' });
  await command.line(/all clients reply/);
  signalGroup(command.child, 'SIGINT');
  assert.equal(await command.ended, 3, command.complaints);
  assert.match(command.stdout, /interrupted, so there is no verdict/);
  assert.deepEqual(leftovers(), []);
});

test('a real run that is killed leaves nothing behind', async (t) => {
  const { command, leftovers } = start(t, await solution(t, 'rpc', 'typescript'), { '--seconds': '300' });
  await command.line(/all clients reply/);
  assert.notDeepEqual(leftovers(), []);
  await command.kill();
  await eventually(() => leftovers().length === 0);
});
