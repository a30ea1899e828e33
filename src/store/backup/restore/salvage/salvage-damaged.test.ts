// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { temporaryDirectory } from '../../../../../test/support/temporary-directory.ts';
import { connect, open } from '../../../../exports/coterie.ts';
import { damage, flush, replicasOf, startWithKeys, untilSucceeds } from '../../../server/damaged-rows.fixture.ts';
import { LONG_TIMEOUT } from '../../../server/served.fixture.ts';
import { STATE_ROW } from '../../../sharding/formats/state.ts';
import { salvage } from './salvage.ts';

async function salvaged(t, directory) {
  const target = temporaryDirectory(t);
  const { uncertainKeys, missingShards } = await salvage(directory, target);
  assert.deepEqual(missingShards, []);
  await using store = await open(target);
  const values = await Promise.all(['a', 'b', 'c'].map(async (key) => (await store.get(key))?.valueText));
  return { values, uncertain: uncertainKeys.map((key) => Buffer.from(key).toString()) };
}

async function stop({ running }) {
  await Promise.all(running.map((served) => served[Symbol.asyncDispose]()));
}

describe('a salvage of damaged rows', { concurrency: true }, () => {
  test('a salvage reports keys as uncertain if their latest version or tombstone is damaged, and all keys if the index is damaged too', async (t) => {
    await using cluster = await startWithKeys(false);
    await using store = connect(cluster.first.address, LONG_TIMEOUT);
    await store.put('deleted', '');
    await store.delete('deleted');
    await flush(cluster);
    await stop(cluster);
    const directory = cluster.directoryOf('a');
    const tombstone = '\x0a\x07deleted\x18';
    for (const text of ['value-of-a', 'old-of-b', '-of-c', tombstone]) await damage(directory, text);
    const values = ['old-of-a', 'value-of-b', undefined];
    assert.deepEqual(await salvaged(t, directory), { values, uncertain: ['a', 'c', 'deleted'] });
    await damage(directory, '\x00\x07deleted'); // damages the key's index row
    assert.deepEqual(await salvaged(t, directory), { values, uncertain: ['a', 'b', 'deleted'] });
  });

  test("a salvage keeps a shard's keys as uncertain if its key range is unreadable, and fails if the last executed slot is unreadable", async (t) => {
    await using cluster = await startWithKeys(true);
    const [, { learner }] = replicasOf(cluster.first).find(([, { machine }]) => machine.shard?.to === 'm');
    const applied = cluster.running[2].member.core.learner.membership.cluster;
    const { mock: writes } = t.mock.method(learner.storage, 'set');
    const before = learner.storage.get(STATE_ROW);
    await stop(cluster);
    const state = writes.calls.findLast((call) => call.arguments[0] === STATE_ROW)?.arguments[1] ?? before;
    await damage(cluster.directoryOf('a'), Buffer.from(state), 9);
    await damage(cluster.directoryOf('b'), STATE_ROW, 9); // also damages the shard map
    const expected = { values: ['value-of-a', 'value-of-b', 'value-of-c'], uncertain: ['a', 'b', 'c'] };
    for (const name of ['a', 'b']) assert.deepEqual(await salvaged(t, cluster.directoryOf(name)), expected);
    await damage(cluster.directoryOf('c'), applied);
    await assert.rejects(salvaged(t, cluster.directoryOf('c')), /last executed slot is damaged/);
  });

  for (const isSharded of [false, true]) {
    test(`a salvage reads a ${isSharded ? 'shard' : 'store'} in which a command was interrupted`, async (t) => {
      await using cluster = await startWithKeys(isSharded);
      const { first } = cluster;
      for (const [, { catchUp }] of replicasOf(first)) t.mock.method(catchUp, 'onSnapshot', () => {});
      await damage(cluster.directoryOf('a'), 'value-of-a');
      await using store = connect(cluster.running[1].address, LONG_TIMEOUT);
      await store.put('b', 'executed');
      await assert.rejects(store.increment('a'), { name: 'RefusedError' });
      await store.delete('c');
      await store.put('c', 'only in the log');
      const [name, replica] = await untilSucceeds(() => replicasOf(first).find(([, { catchUp }]) => catchUp.damage));
      const slot = Math.max(...cluster.running.map(({ member }) => member.node.inspect(name).learner.chosen));
      assert.equal(first.member.status().damagedReplicas[0].isServing, false);
      await untilSucceeds(() => {
        first.member.node.deliver(name, { type: 'settle' });
        return replica.acceptor.log.last >= slot && replica.learner.bytesSinceFlush === 0;
      });
      await stop(cluster);
      const expected = { values: ['old-of-a', 'executed', 'only in the log'], uncertain: ['a', 'c'] };
      assert.deepEqual(await salvaged(t, cluster.directoryOf('a')), expected);
    });
  }
});
