import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { simulated } from '../platform.fixture.ts';

const PROGRAM = `
  class Named extends BroadcastChannel {}
  const [sender, receiver, closed, other] = ['a', 'a', 'a', 'b'].map((name) => new Named(name));
  for (const channel of [sender, closed, other]) channel.unref().onmessage = () => console.log('unexpected');
  receiver.onmessage = ({ data }) => {
    console.log(data);
    if (data === 'last') receiver.close();
  };
  const message = { count: 1 };
  sender.postMessage(message);
  message.count = 2;
  closed.close();
  for (const post of [() => closed.postMessage(1), () => sender.postMessage(), () => sender.postMessage(() => {})]) {
    try { post(); } catch (error) { console.log(error.name); }
  }
  setTimeout(() => sender.postMessage('last'), 10).unref();
`;

test('a BroadcastChannel works as in Node, and reaches no other machine', async (t) => {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'program.cjs');
  writeFileSync(path, PROGRAM);
  const env = { ...process.env, FORCE_COLOR: '0' };
  const expected = execFileSync(process.execPath, [path], { encoding: 'utf8', env }).trimEnd().split('\n');
  const outputs = await simulated(async ({ start, output }) => {
    const programs = await Promise.all([start('one', path), start('two', path)]);
    await Promise.all(programs.map(({ exited }) => exited));
    return ['one', 'two'].map((name) => output(name).map(({ text }) => text));
  });
  assert.deepEqual(outputs, [expected, expected]);
});
