// Guard: every round of CI includes this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testPrograms } from './compare.ts';
import { DIFFERENCES } from './differences.ts';
import { PROGRAMS } from './programs.ts';

testPrograms('0.10', '822f9756');

test('each intended difference names a program', () => {
  assert.deepEqual(
    DIFFERENCES.filter(({ program }) => !(program in PROGRAMS)),
    [],
  );
});
