import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const CHECK = ['check', 'raft', '--nodes', '7'];

test('a search that reaches the memory limit stops early, and reports the limit', async (t) => {
  t.mock.method(process.memoryUsage, 'rss', () => 2 ** 40);
  const { code, stdout, stderr } = await runRecorded(CHECK);
  assert.equal(code, 3);
  assert.match(stdout, /Inconclusive.*--search walk/s);
  assert.doesNotMatch(stdout, /exports a score/, 'a catalogue entry cannot be edited');
  assert.doesNotMatch(stdout, /--states/, 'more states would exhaust the memory');
  assert.match(stderr, /stopped at its default limit of [\d,]+ MiB of memory.*--states/);
});

test('--states replaces the default limits', async (t) => {
  t.mock.method(process.memoryUsage, 'rss', () => 2 ** 40);
  const { stdout, stderr } = await runRecorded([...CHECK, '--states', '20000']);
  assert.match(stdout, /20,000 distinct states/);
  assert.equal(stderr, '');
});
