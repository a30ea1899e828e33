import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { readHiddenLines } from './hidden-lines.ts';

async function type(keys: string) {
  const rawModes: boolean[] = [];
  const input = Object.assign(new PassThrough(), { setRawMode: (isRaw: boolean) => rawModes.push(isRaw) });
  const output = new PassThrough({ encoding: 'utf8' });
  const lines = readHiddenLines(['first: ', 'second: '], input, output);
  input.write(keys);
  return { lines: await lines, shown: output.read(), rawModes };
}

test('only the prompts are shown, and the echo is off until the last line', async () => {
  assert.deepEqual(await type(' pä ss \rtwo\r'), {
    lines: [' pä ss ', 'two'],
    shown: 'first: \nsecond: \n',
    rawModes: [true, false],
  });
});

test('Ctrl-D ends the input', async () => {
  assert.deepEqual(await type('\x04'), { lines: [], shown: 'first: \n', rawModes: [true, false] });
});
