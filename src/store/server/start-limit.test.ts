// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { put, range } from '../machine/requests.ts';
import { CORE, ROUTER } from '../sharding/map.ts';
import { INCARNATION_MAX } from '../sharding/router/router.ts';
import { startMember } from './member/start-member.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from './served.fixture.ts';
import { setStarts } from './start-limit.fixture.ts';

const KEY = Buffer.from('key');

/** Returns the directory of a sharded store that has used its last start to put `KEY`. */
async function afterLastStart(t: TestContext): Promise<string> {
  const directory = temporaryDirectory(t);
  {
    await using served = await serveMember({ directory });
    await enableSharding([served], ['m']);
  }
  await setStarts(directory, INCARNATION_MAX - 1);
  await using served = await serveMember({ directory });
  assert.equal((await served.member.call(put(KEY, KEY), LONG_TIMEOUT)).type, 'put');
  return directory;
}

test('a sharded member that has used up its maximum number of starts refuses to start, and offline tools can only read it', async (t) => {
  const directory = await afterLastStart(t);
  for (let attempt = 0; attempt < 3; attempt += 1)
    await assert.rejects(serveMember({ directory }), { code: 'tooManyStarts' });

  const member = await startMember({ name: 'a', directory, cluster: null, kind: { type: 'offline' } });
  try {
    const write = async () => member.call(put(Buffer.from('other'), KEY), LONG_TIMEOUT);
    await assert.rejects(write, { code: 'unavailable', message: /has started more than 131,071 times/ });
    const leases = [{ id: 1n, grantedAt: 0, ttlSeconds: 2 }];
    member.node.deliver(ROUTER, { type: 'expired', leases });
    assert.equal((await member.call(range(KEY), LONG_TIMEOUT)).count, 1);
    assert.equal(member.node.inspect(ROUTER).leaseExpiry.reportedAtMs, 0, 'a revocation is a write too');
  } finally {
    await member.close();
  }
});

test('a member past the start limit runs while unsharded, and stops if the store becomes sharded', async (t) => {
  const directory = join(temporaryDirectory(t), 'my store');
  await (await serveMember({ directory }))[Symbol.asyncDispose]();
  await setStarts(directory, INCARNATION_MAX);
  const failures = [];
  await using served = await serveMember({ directory, onFailed: (error) => failures.push(error) });
  const { member } = served;
  assert.equal((await member.call(put(KEY, KEY), LONG_TIMEOUT)).type, 'put');
  assert.match(member.refusalToShard(), /cannot be sharded.* run: coterie backup FILE --from (['"])[^'"]*my store\1$/);

  const command = { type: 'grow', bounds: ['m'], replicas: [['a'], ['a'], ['a']] } as const;
  await member.run({ type: 'order', group: CORE, command }, LONG_TIMEOUT);
  assert.equal((await eventually(() => failures[0], 'the member to stop')).code, 'tooManyStarts');
});
