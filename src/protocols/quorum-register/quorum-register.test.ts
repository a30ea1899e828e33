import assert from 'node:assert/strict';
import { test } from 'node:test';
import { showsItself } from '../entry.suite.ts';
import { register } from './index.ts';
import { Client, isNewer, NONE } from './quorum-register.ts';
import { EMPTY_HISTORY, withOperation } from './spec.ts';

showsItself('quorum-register', {
  states: 'many',
  mistake: { violates: 'noReadGoesBack', steps: 13 },
  breaksUnder: null,
});

const WRITTEN = { number: 1, writer: 'ann', round: 1 };

test('a read may miss a concurrent write, but not one that completed before the read began', () => {
  const written = withOperation(EMPTY_HISTORY, 'ann', { type: 'written', version: WRITTEN });
  const concurrent = withOperation(written, 'bob', { type: 'read', version: NONE });
  assert.equal(concurrent.violation, null);
  assert.equal(withOperation(concurrent, 'bob', { type: 'read', version: WRITTEN }).violation, null);
  assert.match(withOperation(concurrent, 'bob', { type: 'read', version: NONE }).violation, /the initial version/);
});

test('a write is newer than an interrupted write of the same writer with the same number', () => {
  assert.ok(isNewer({ ...WRITTEN, round: 3 }, WRITTEN));
  assert.ok(!isNewer(WRITTEN, { ...WRITTEN, round: 3 }));
});

test('a register needs at least one copy, and distinct node names', () => {
  const reader = (copies) => new Client(copies, 1, false);
  assert.throws(() => register([], { reader }), RangeError);
  assert.throws(() => register(['a', 'reader'], { reader }), RangeError);
});
