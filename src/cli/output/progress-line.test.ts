import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeBytes, ProgressLine } from './progress-line.ts';

function linesOver(seconds, isStderrTty, isJson = false, describe = (nowMs) => `${nowMs}`) {
  const lines = { plain: [], redrawn: [] };
  const terminal = {
    isStderrTty,
    warn: (line) => lines.plain.push(line),
    progress: (line) => lines.redrawn.push(line),
  };
  let nowMs = 0;
  using progress = new ProgressLine(terminal, isJson, () => nowMs);
  for (; nowMs < 1_000 * seconds; nowMs += 10) progress.update(() => describe(nowMs));
  return lines;
}

test('a terminal gets a line that is redrawn and then cleared', () => {
  assert.deepEqual(linesOver(0.25, true), { plain: [], redrawn: ['0', '100', '200', null] });
});

test('a log gets occasional lines, and none from a quick command', () => {
  assert.deepEqual(linesOver(1, false).plain, []);
  assert.deepEqual(linesOver(10, false).plain, ['2000', '5000', '9500']);
  assert.deepEqual(linesOver(3, false, true).plain, ['{"progress":"2000"}']);
});

test('a log does not get the same line twice in a row', () => {
  const { plain } = linesOver(10, false, false, (nowMs) => (nowMs < 9_000 ? '0 B copied' : '5 B copied'));
  assert.deepEqual(plain, ['0 B copied', '5 B copied']);
});

test('bytes are shown with their share of the total, if that is known', () => {
  assert.deepEqual([describeBytes(1e6, 4e6), describeBytes(5, null)], ['1.0 MB of 4.0 MB (25%)', '5 B']);
});
