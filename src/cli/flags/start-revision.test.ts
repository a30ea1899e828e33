// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { pathsIn, temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { open } from '../../exports/coterie.ts';
import { decode, encode } from '../../exports/kernel.ts';
import { FORMAT_0_3 } from '../../runtimes/host/directory/format.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';

const root = temporaryDirectory();
const newPath = pathsIn(root);

const [source, backup] = [newPath(), newPath()];
await (await open(source)).close();
await runRecorded(['backup', backup, '--from', source]);

/** Runs a command that creates the directory given as its last argument. */
async function create(...words) {
  const directory = newPath();
  const { code, stdout, stderr } = await runRecorded([...words, directory, '--json']);
  assert.equal(code, 0, stderr);
  const { revision, startRevision = revision } = JSON.parse(stdout);
  return { directory, start: startRevision, warnings: stderr.match(/^\{"warning".*/gm)?.join('\n') ?? '' };
}

test('each successive restore or copy starts at a higher revision, of at most 14 digits', async () => {
  const first = await create('restore', backup, '--data');
  const copied = await create('copy', first.directory);
  const second = await create('restore', backup, '--data');
  assert(first.start < copied.start && copied.start < second.start && second.start < 1e14);
  assert.equal(first.warnings + copied.warnings + second.warnings, '');
});

test('copy takes the revision flags of restore, but only for a new directory', async () => {
  const { directory, start } = await create('copy', '--revision', '500', source);
  assert.equal(start, 500);
  assert.equal((await create('copy', '--bump-revision', '20', '--mark-compacted', directory)).start, 520);
  const unused = newPath();
  assert.match((await runRecorded(['copy', directory, unused, '--revision', '500'])).stderr, /--revision must .*501/);
  assert.equal(existsSync(unused), false);
  assert.match((await runRecorded(['copy', directory, source, '--revision', '900'])).stderr, /only .* a new directory/);
});

test('a starting revision above the time-based default, or too long for Lua, causes a warning', async () => {
  const restoreAt = async (revision) =>
    (await create('restore', backup, '--revision', `${revision}`, '--data')).warnings;
  assert.match(await restoreAt(9e13), /ahead of the clock/);
  assert.match(await restoreAt(1e15), /more than 14 digits/);
});

test('restore warns of a backup from before 0.4, unless it is given a revision', async () => {
  const bytes = await readFile(backup);
  const headAt = 'coterie backup\n'.length + 4;
  const head = decode(bytes.subarray(headAt, headAt + bytes.readUInt32BE(headAt - 4)));
  bytes.set(encode({ ...head, format: FORMAT_0_3 }), headAt);
  bytes.set(hash('sha256', bytes.subarray(0, -32), 'buffer'), bytes.length - 32);
  const old = newPath();
  await writeFile(old, bytes);
  const { warnings } = await create('restore', old, '--data');
  const [, advised] = /before 0\.4.*--revision (\d{16})/.exec(warnings) ?? assert.fail(warnings);
  assert.equal((await create('restore', old, '--revision', advised, '--data')).warnings, '');
  const oneOfTwo = ['--name', 'a', '--cluster', 'a=127.0.0.1:1,b=127.0.0.1:2', '--data', newPath()];
  assert.match((await runRecorded(['restore', old, ...oneOfTwo])).stderr, /before 0\.4.*must start at the same/s);
});

test('a topic skips no message of a transaction, even at revisions too large for fractional positions', async () => {
  const { directory } = await create('copy', '--revision', '1800000000000000', source);
  await using store = await open(directory);
  const topic = store.topic('news');
  const start = await topic.publish(0);
  await store.transact((tx) => {
    for (const value of [1, 2, 3, 4, 5, 6]) topic.in(tx).publish(value);
  });
  const end = await topic.publish(7);
  const read = async (after) => {
    const messages = [];
    for await (const message of topic.subscribe({ after, onPossibleGap: () => {} })) {
      if (message.value === 7) return messages;
      messages.push(message);
    }
  };
  const check = async () => {
    const positions = [start, ...(await read(start)).map(({ revision }) => revision)];
    const resumed = await Promise.all(positions.map(read));
    assert.deepEqual(
      resumed.map((messages) => messages.map(({ value }) => value).join('')),
      ['123456', '23456', '3456', '456', '456', '456', ''],
    );
  };
  await check();
  await store.compact(end);
  await check();
});
