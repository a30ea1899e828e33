import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRetention } from './retention.ts';

const read = (given) => readRetention(given, 'keep', RangeError);

test('a retention whose "m" could mean months or minutes is refused', () => {
  for (const given of ['1m', '6m', '36m', '06m', ' 6 m\n', '1.5m'])
    assert.throws(() => read(given), { name: 'RangeError', message: /could mean minutes or months/ }, given);
  assert.throws(() => read('6m'), /write 6min for minutes, or 180d for months/);
});

test('an unambiguous retention is parsed as written', () => {
  for (const [given, minutes] of Object.entries({
    '6min': 6,
    '37m': 37,
    '1h30m': 90,
    '6m0s': 6,
    '360s': 6,
    '1d': 1440,
  }))
    assert.equal(read(given), minutes * 60_000);
});

test('an invalid duration is refused, and a capital M gets suggestions for minutes and months', () => {
  assert.throws(() => read('6M'), { name: 'RangeError', message: /write 6min for minutes, or 180d for months/ });
  assert.throws(() => read('48M'), /48min .* 1440d/);
  for (const given of ['0m', '0M', '1.2.3m', '6', '']) assert.throws(() => read(given), /keep must be a duration/);
});
