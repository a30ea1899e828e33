import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRetention } from './retention.ts';

function read(given) {
  const warnings = [];
  return [readRetention(given, 'keep', RangeError, (warning) => warnings.push(warning)), ...warnings];
}

test('a retention that may mean months warns, and deletes nothing', () => {
  for (const given of ['1m', '6m', '36m', '06m', ' 6 m\n', '1.5m']) {
    const [keepMs, warning] = read(given);
    assert.equal(keepMs, undefined, given);
    assert.match(warning, /nothing is deleted/);
  }
  assert.match(read('6m')[1], /write 6min for minutes, or 180d for months/);
});

test('any other retention counts as written', () => {
  for (const [given, minutes] of Object.entries({
    '6min': 6,
    '37m': 37,
    '1h30m': 90,
    '6m0s': 6,
    '360s': 6,
    '1d': 1440,
  }))
    assert.deepEqual(read(given), [minutes * 60_000]);
});

test('a capital M is refused with both spellings, and so is what is no duration', () => {
  assert.throws(() => read('6M'), { name: 'RangeError', message: /write 6min for minutes, or 180d for months/ });
  assert.throws(() => read('48M'), /48min .* 1440d/);
  for (const given of ['0m', '0M', '1.2.3m', '6', '']) assert.throws(() => read(given), /keep must be a duration/);
});
