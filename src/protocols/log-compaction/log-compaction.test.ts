import assert from 'node:assert/strict';
import { test } from 'node:test';
import { showsItself } from '../entry.suite.ts';
import { Follower, Leader } from './log-compaction.ts';

showsItself('log-compaction', {
  states: 2197,
  mistake: { violates: 'committedOnMajority', steps: 10 },
  breaksUnder: null,
});

test('rejects a leader without followers, and a snapshot interval of 0', () => {
  assert.throws(() => new Leader([], 1), { name: 'RangeError', message: /followers/ });
  assert.throws(() => new Follower(0), { name: 'RangeError', message: /snapshotEvery/ });
});
