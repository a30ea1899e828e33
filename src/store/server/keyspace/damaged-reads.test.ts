// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../exports/coterie.ts';
import { Compare } from '../../api/kv_pb.ts';
import { range, txn } from '../../machine/requests.ts';
import { damage, startWithKeys, untilSucceeds } from '../damaged-rows.fixture.ts';
import { LONG_TIMEOUT } from '../served.fixture.ts';

test("a get, compare, watch or backup triggers a damaged row's repair, and the replica keeps serving", async (t) => {
  await using cluster = await startWithKeys(false);
  const { member, address } = cluster.first;
  const { mock: invalidations } = t.mock.method(member.core.catchUp, 'replaceRow');
  await using store = connect(address, { ...LONG_TIMEOUT, discover: false });
  const compare = Compare.of({ key: Buffer.from('b'), target: 'value', value: Buffer.from('value-of-b') });
  const readers = {
    'value-of-a': async () => (await member.call(range(Buffer.from('a')), LONG_TIMEOUT)).count === 1,
    'value-of-b': async () => (await member.call(txn([compare], []), LONG_TIMEOUT)).succeeded,
    'value-of-c': async () => {
      using state = await member.pin();
      return (await Array.fromAsync(state.pages)).length > 0;
    },
  };
  for (const [text, read] of Object.entries(readers)) {
    await damage(cluster.directoryOf('a'), text);
    const clock = t.mock.method(member.environment, 'realNow', () => 0); // so that no wait for a repair times out
    if (text === 'value-of-c') await assert.rejects(read(), { code: 'unavailable', message: /damaged/ });
    else assert(await read());
    clock.mock.restore();
    await untilSucceeds(read);
  }

  await damage(cluster.directoryOf('a'), 'old-of-b');
  const values = [];
  for await (const { kv } of store.watch({ prefix: '' }, { revision: 2 })) if (values.push(kv.valueText) === 3) break;
  assert.deepEqual(values, ['old-of-a', 'old-of-b', 'old-of-c']);
  assert.equal(invalidations.callCount(), 0);

  for (const name of ['a', 'b', 'c']) await damage(cluster.directoryOf(name), 'value-of-a');
  await assert.rejects(store.get('a'), { code: 'unavailable' });
  assert.deepEqual((await store.status()).damagedReplicas, [{ group: 0, isServing: true }]);
});
