// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithout } from '../../../../test/support/tools.ts';
import { parseTrace } from '../../../exports/kernel.ts';
import { openTrace } from '../../../studio/open.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const skip = skipWithout('sh');
const LOCK = 'examples/external/lock.ts';
/** Shell programs for two external nodes: a lock server that grants every request, and a server that does nothing. */
const GENEROUS = `while read -r line; do case $line in *'"src":"ann"'*) to=ann;; *) to=bob;; esac; printf '{"state":{"last":"%s"},"send":[{"dest":"%s","body":{"type":"granted"}}]}\\n' $to $to; done`;
const SILENT = `while read -r line; do echo '{"state":0}'; done`;

const directory = temporaryDirectory();

test('a counterexample of an external node is shown without its program, and executed only with --exec', {
  skip,
}, async () => {
  const file = join(directory, 'lock.trace');
  assert.equal((await runRecorded(['check', LOCK, '--exec', GENEROUS, '--trace', file])).code, 1);
  const text = readFileSync(file, 'utf8');
  assert.doesNotMatch(text, /while read/);
  assert.match((await runRecorded(['replay', file, '--exec', GENEROUS])).stdout, /replay matches/);
  assert.match((await runRecorded(['replay', file, '--exec', SILENT])).stdout, /replay diverges/);
  assert.equal((await runRecorded(['check', LOCK, '--exec', GENEROUS, '--from', file, '--step', '1'])).code, 1);

  writeFileSync(file, text.replace(LOCK, 'lab:rpc/lossy-network'));
  const shown = await runRecorded(['replay', file]);
  assert.equal(shown.code, 0);
  assert.match(shown.stdout, /server: state.last was "bob", is now "ann"[\s\S]*Nothing is executed/);

  const load = (): never => assert.fail('nothing may be loaded');
  const run = await openTrace(parseTrace(readFileSync(file, 'utf8')), { module: load, text: load });
  const { nodes, properties } = run.moment(run.branch.length);
  assert.deepEqual({ ...nodes.find(({ node }) => node === 'ann')?.processes[0]?.state }, { phase: 'holding' });
  assert.deepEqual(
    properties.map(({ reason }) => reason),
    ['ann and bob hold the lock'],
  );
  assert.deepEqual(run.choices(), []);
});

test('follow-up commands repeat --exec, quoted', { skip }, async () => {
  const { stdout } = await runRecorded(['check', LOCK, '--exec', GENEROUS]);
  assert.ok(stdout.includes(`studio ${LOCK} --exec '${GENEROUS.replaceAll("'", "'\\''")}' --edits`), stdout);
});

test('a wrong use of --exec says what to do', { skip }, async () => {
  const naive = 'examples/lock/naive.ts';
  for (const [typed, message] of [
    [['check', LOCK], /has external nodes \(server\): name their program with --exec/],
    [['sim', LOCK], /name their program with --exec/],
    [['run', LOCK], /name their program with --exec/],
    [['check', naive, '--exec', SILENT], /has none: declare one .* --exec-nodes with some of: server, ann, bob/],
    [['check', naive, '--exec-nodes', 'ann'], /--exec-nodes requires --exec/],
    [['check', naive, '--exec', SILENT, '--exec-nodes', 'eve'], /unknown node 'eve'/],
    [['check', naive, '--exec', SILENT, '--exec-nodes', 'server,ann,bob'], /no property can see any node/],
    [['sim', 'leader-crash', '--exec', SILENT], /remove --exec/],
    [['check', LOCK, '--exec', ' '], /must be a command/],
    [['sim', LOCK, '--exec', './no-such-program'], /cannot start/],
    [['check', LOCK, '--exec', 'echo no such file >&2; exit 2'], /exited with code 2.*no such file/],
  ] as const) {
    const { code, stderr } = await runRecorded(typed);
    assert.match(stderr, message);
    assert.equal(code, 2, stderr);
  }
});

test('--exec-nodes says that properties no longer see the replaced node', { skip }, async () => {
  const { stdout, stderr } = await runRecorded([
    'check',
    'examples/lock/naive.ts',
    '--exec',
    GENEROUS,
    '--exec-nodes',
    'server',
    '--depth',
    '6',
  ]);
  assert.match(stderr, /replaces server \(Server\): properties .* no longer see/);
  assert.match(stdout, /ann and bob hold the lock at once/);
});
