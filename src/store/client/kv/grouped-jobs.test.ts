// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, open } from '../../../exports/coterie.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../server/served.fixture.ts';

const jobs = (length, job) => Array.from({ length }, (_, index) => ({ value: index, ...job(index) }));
const grouped = (length) => jobs(length, (index) => ({ group: `subscriber-${index}` }));
const add = (store, all) => store.transact((tx) => store.queue('deliveries').in(tx).addMany(all));
const without = (code) => (error) => error.code === code && !error.message.includes('group');

test('400 grouped jobs fit in a transaction, and the error for 700 states the number of grouped jobs exactly once', async () => {
  await using whole = await open(':memory:');
  const refusal = (count) => (error) => {
    assert.equal(error.code, 'requestTooLarge');
    assert.deepEqual(error.message.match(/\d+ jobs with a group/g), [`${count} jobs with a group`]);
    return true;
  };
  for (const store of [whole, whole.namespace('tenant/')]) {
    await add(store, grouped(400));
    await assert.rejects(add(store, [...grouped(700), { value: 0 }]), refusal(700));
    const success = jobs(50, () => ({})).map(() => store.queue('q').adds(1, { group: 'g'.repeat(3_000) }));
    await assert.rejects(store.commit({ success }), refusal(50));
    await assert.rejects(add(store, [{ value: 'x'.repeat(2_000_000) }]), without('requestTooLarge'));
  }
  const queue = whole.queue('events');
  await queue.add(1);
  const refused = Promise.withResolvers();
  const fanOut = (tx) => whole.queue('deliveries').in(tx).addMany(grouped(700));
  await using _worker = queue.work((job) => job.transact(fanOut).catch(refused.resolve));
  refusal(700)(await refused.promise);
});

test('400 grouped jobs fit in a transaction on a sharded store', async () => {
  await using served = await serveMember();
  await enableSharding([served], ['m']);
  await using store = connect(served.address, LONG_TIMEOUT);
  await add(store, grouped(400));
  await assert.rejects(add(store, grouped(700)), { code: 'requestTooLarge', message: /700 jobs with a group/ });
});
