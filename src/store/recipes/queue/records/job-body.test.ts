import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstPosition, toBody } from './job-body.ts';

test("a job's queue position is parsed from after its JSON text, even if that spans several lines", () => {
  const position = { micros: 1_700_000_000_000_000, priority: 3 };
  const [oneLine, lines] = ['{"to":"ada"}', '{\n  "to": "ada"\n}'];
  assert.deepEqual(firstPosition('a', { valueText: toBody('a', lines, position) }), position);
  assert.deepEqual(firstPosition('a', { valueText: lines }), firstPosition('a', { valueText: oneLine }));
});
