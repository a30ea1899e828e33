import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { until } from '../../../test/support/until.ts';
import { connect, op } from '../../exports/coterie.ts';
import { connectBackend } from '../client/connection.ts';
import { put, range } from '../machine/requests.ts';
import { LONG_TIMEOUT, type Served, serveMembers } from '../server/served.fixture.ts';
import { CORE } from '../sharding/map.ts';

const MEGABYTE = new Uint8Array(1_000_000);
const NAMES_SHARD = { code: 'unavailable', message: /group 3 \(keys from "m" to "t"\) has no reachable leader/ };

describe('while the only member of two shards is down', () => {
  let live: Served[];
  let addresses: string[];
  after(() => Promise.all(live.map((one) => one[Symbol.asyncDispose]())));
  before(async () => {
    const all = await serveMembers(['a', 'b', 'c']);
    live = all.slice(0, 2);
    addresses = live.map(({ address }) => address);
    const command = { type: 'grow', bounds: ['m', 't'], replicas: [['a'], ['b'], ['c'], ['c']] } as const;
    await all[0]?.member.run({ type: 'order', group: CORE, command }, LONG_TIMEOUT);
    for (const { member } of all) {
      await until(
        () => member.isSharded || undefined,
        () => 'the store to become sharded',
      );
      await member.call(range(Buffer.from('a'), { end: Buffer.from('z') }), LONG_TIMEOUT);
    }
    await all[2]?.[Symbol.asyncDispose]();
    await setTimeout(300);
  });

  it('calls fail as unavailable and name the shard, natively, over gRPC and in the member', async () => {
    const timeout = { timeoutMs: 4_000 };
    await using store = connect(addresses, timeout);
    const grpc = connectBackend(addresses, timeout);
    const [write, read] = [put(Buffer.from('n'), Buffer.from('')), range(Buffer.from('n'))];
    const calls = [
      store.put('n', ''),
      store.get('n'),
      store.txn().then(op.put('a', ''), op.put('n', '')).commit(),
      ...[write, read].flatMap((request) => [grpc.call(request, undefined), live[0]?.member.call(request, timeout)]),
    ];
    await Promise.all([
      ...calls.map((call) => assert.rejects(Promise.resolve(call), NAMES_SHARD)),
      assert.rejects(store.namespace('n/').get('k'), { code: 'unavailable', message: /group 3 \(all keys\) has/ }),
    ]);
    await grpc.close();
    assert.equal((await live[0]?.member.call(put(Buffer.from('a'), Buffer.from('')), LONG_TIMEOUT))?.type, 'put');
  });

  it('a job that needs an unavailable shard uses up no attempt', async () => {
    await using store = connect(addresses, { timeoutMs: 2_000 });
    const errors: unknown[] = [];
    // Only the queues of crons are in the available shard.
    await using _cron = await store.cron('c', '* * * * * *', () => store.get('n'), {
      onError: (error) => errors.push(error),
    });
    await until(
      () => errors[1],
      () => 'a second attempt to fail',
    );
    assert.equal((await store.crons())[0]?.lastRun, null);
  });

  it("waiting calls do not hold up a client's calls to other shards", async () => {
    await using store = connect(addresses, LONG_TIMEOUT);
    await store.put('a', '');
    const stop = new AbortController();
    const options = { signal: stop.signal };
    let ended = 0;
    const blocked = [
      ...Array.from({ length: 12 }, (_, at) => store.put(at % 2 ? 'n' : 'u', MEGABYTE, options)),
      ...Array.from({ length: 3_000 }, (_, at) => (at % 2 ? store.put('n', '', options) : store.get('u', options))),
    ].map((call) => call.catch(() => (ended += 1)));
    await store.put('a', MEGABYTE);
    assert.equal(ended, 0);
    stop.abort();
    await Promise.all(blocked);
  });

  it("a burst of writes to unavailable shards leaves memory for the member's other requests", async () => {
    const member = live[0]?.member;
    assert(member !== undefined);
    const stop = new AbortController();
    const options = { ...LONG_TIMEOUT, signal: stop.signal };
    const burst = Promise.allSettled(
      Array.from({ length: 150 }, () => member.call(put(Buffer.from('n'), MEGABYTE), options)),
    );
    assert.equal((await member.call(put(Buffer.from('a'), MEGABYTE), LONG_TIMEOUT)).type, 'put');
    stop.abort();
    await burst;
  });
});
