// Needs its own process: it moves the clock forward.
// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { connect } from '../../exports/coterie.ts';
import { OWN_PROCESS } from '../api/calls/pending-calls.ts';
import { connectBackend } from '../client/connection.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { put, range } from '../machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from './served.fixture.ts';
import { withSlowLookups } from './slow-lookups.fixture.ts';

const KEYS = Array.from({ length: 250 }, (_, at) => `k/${at}`);
const LOOKUPS_PER_TURN_MAX = 80;
const OWN = { ...LONG_TIMEOUT, client: OWN_PROCESS };
const bytes = (text) => new TextEncoder().encode(text);

/** Timing that tolerates the test's clock jumps without an election. */
const PATIENT = { toleratedStallMs: 600_000 };

const CLIENTS = {
  native: (addresses) => connect(addresses, LONG_TIMEOUT),
  gRPC: (addresses) => new BackedStore(connectBackend(addresses, LONG_TIMEOUT)),
};

const SETUPS = {
  'one group': { reads: 'lease', shards: 0 },
  'one group with quorum reads': { reads: 'quorum', shards: 0 },
  shards: { reads: 'lease', shards: 2 },
  'shards with quorum reads': { reads: 'quorum', shards: 2 },
} as const;

test('a sharded single member serves a long burst in order, with no timeouts', async (t) => {
  await using served = await serveMember({ directory: temporaryDirectory(t) });
  const { member } = served;
  await enableSharding([served], 2);
  const key = bytes('k');
  await member.call(put(key, bytes('old')), OWN);
  const options = { ...OWN, timeoutMs: 10_000 };
  await withSlowLookups(t, async () => {
    const gets = Array.from({ length: 12_000 }, () => member.call(range(key), options));
    const [last, ...got] = await Promise.all([member.call(put(key, bytes('new')), options), ...gets]);
    assert(last.type === 'put');
    assert(got.every((one) => one.type === 'range' && (one.kvs[0]?.modRevision ?? Number.NaN) < last.revision));
  });
});

test('a lease renewal skips ahead of a burst of queued requests', async (t) => {
  await using served = await serveMember();
  const { member } = served;
  const lease = await member.call({ type: 'leaseGrant', id: 0n, ttlSeconds: 600 }, OWN);
  assert(lease.type === 'leaseGrant');
  await withSlowLookups(t, async () => {
    let answered = 0;
    const gets = Array.from({ length: 5_000 }, () => member.call(range(bytes('k')), OWN).then(() => answered++));
    await member.call({ type: 'leaseKeepAlive', id: lease.id }, OWN);
    assert(answered < gets.length / 2, `${answered} gets were answered first`);
    await Promise.all(gets);
  });
});

for (const [setup, { reads, shards }] of Object.entries(SETUPS)) {
  test(`bursts in a cluster with ${setup}`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const served = (await serveMembers(['a', 'b', 'c'], { reads, timing: PATIENT }, temporaryDirectory(t))).map((one) =>
      stack.use(one),
    );
    if (shards > 0) await enableSharding(served, shards);
    const fill = () => Promise.all(KEYS.map((key) => served[0]?.member.call(put(bytes(key), bytes('old')), OWN)));
    await eventually(() => served.every(({ member }) => member.hasLeader));
    await fill();

    const assertSpread = async (what, call) => {
      const { worstTurn } = await withSlowLookups(t, () => Promise.all(KEYS.map(call)), 0.5);
      assert(worstTurn <= LOOKUPS_PER_TURN_MAX, `${worstTurn} lookups in one turn, for ${what}`);
    };

    await t.test('a burst is spread over many event-loop turns, on every member', async () => {
      for (const { member } of served) await assertSpread('gets', (key) => member.call(range(bytes(key)), OWN));
    });

    await t.test('bursts from native and gRPC clients are spread over many event-loop turns', async () => {
      for (const [protocol, connectWith] of Object.entries(CLIENTS)) {
        await using store = connectWith(served.map(({ address }) => address));
        await eventually(() => store.get('k/0').catch(() => null)); // connecting has a short timeout of its own
        await assertSpread(`${protocol} gets`, (key) => store.get(key));
        await assertSpread(`${protocol} stale gets`, (key) => store.get(key, { consistency: 'stale' }));
        await assertSpread(`${protocol} ranges`, (key) => Array.fromAsync(store.range({ prefix: key }, { limit: 2 })));
        await assertSpread(`${protocol} puts`, (key) => store.put(key, 'old'));
      }
    });

    // With shards, a write can get its revision while earlier gets wait for a query to the sequencer that is in flight.
    // It could in version 0.9 too.
    if (shards > 0) return;
    await t.test('a get in a burst never sees a write that was issued after it, on any member', async () => {
      for (const { member } of served) {
        await withSlowLookups(t, async () => {
          const gets = KEYS.map((key) => member.call(range(bytes(key)), OWN));
          const last = await member.call(put(bytes(KEYS.at(-1)), bytes('new')), OWN);
          for (const got of await Promise.all(gets)) {
            assert(got.type === 'range' && last.type === 'put');
            assert(got.revision < last.revision, `${member.name} read revision ${got.revision}, which has the put`);
          }
        });
      }
    });
  });
}
