/** A sample of the cases. The long test files in this folder run each fault on each role. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runLastingFault, testLastingFault, testPassingStall } from './cases.suite.ts';
import { FAULTS } from './cluster.ts';

testLastingFault('leader', 'disk');
testLastingFault('follower', 'log');
testLastingFault('preferred', 'slow');
testLastingFault('shard', 'flush');
testPassingStall('leader', 'disk', 1);

test('without self-isolation, a member with a stalled disk stops the store, and its buffers grow', async () => {
  const breaches = await runLastingFault({ role: 'leader', seed: 1, hasRemedy: false }, FAULTS.disk);
  assert.match(breaches.join('\n'), /operations were held up/);
  assert.match(breaches.join('\n'), /heldMessages grew/);
});
