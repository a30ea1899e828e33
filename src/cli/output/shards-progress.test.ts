import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeCopy } from './shards-progress.ts';

test('shard copy progress shows a size only once its groups report one, and ignores other groups', () => {
  const groups = [0, 2_000, 3_000, 50_000].map((bytes, group) => ({ group, bytes }));
  assert.equal(describeCopy({ groups }, [0]), 'copying the keys');
  assert.equal(describeCopy({ groups }, [9]), 'copying the keys');
  assert.equal(describeCopy({ groups }, [0, 1, 2]), '5.0 kB copied');
});
