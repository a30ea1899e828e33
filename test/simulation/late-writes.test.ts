// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STAMP_AGE_MS_MAX } from '../../src/store/api/deduplication-ttl.ts';
import { defineMemberNode } from '../../src/store/server/member/node-definition.ts';
import { connectFrom } from '../../src/store/simulated/client.ts';
import { clientAddress } from '../../src/store/simulated/member.ts';
import { SimulatedStore } from '../support/simulated-store.ts';

const TTL_MS = STAMP_AGE_MS_MAX + 10_000;

function runSharded(body: (cluster: SimulatedStore) => Promise<void>): Promise<void> {
  const cluster = new SimulatedStore({
    simulation: { seed: 1, network: { fifo: true } },
    initialMembers: ['a', 'b', 'c'],
    define: (options, joins) => defineMemberNode(options, joins, { limits: { deduplicationTtlMs: TTL_MS } }),
    pollMs: 100,
    waitMsMax: 60_000,
  });
  return cluster.run(async () => {
    await cluster.grow({ bounds: ['m'] });
    await cluster.sleep(1_000);
    await body(cluster);
  });
}

/** Connects a native client whose clocks a test can stop, and whose writes it can see and delay. */
function connectClient(cluster: SimulatedStore, machine = 'client') {
  const incarnation = cluster.addMachine(machine);
  const { clock, connections } = incarnation;
  const client = { writes: [], onWrite: (_send) => true };
  const [{ now, date }, lostMs] = [clock, { monotonic: 0, wall: 0 }];
  clock.now = () => now() - lostMs.monotonic;
  clock.date = () => new Date(date().getTime() - lostMs.wall);
  const dial = connections.dial.bind(connections);
  connections.dial = (...parameters) => {
    const connection = dial(...parameters);
    const send = connection.send.bind(connection);
    connection.send = (frame) => {
      const isWrite = frame[0]?.[0] === 'execute';
      if (isWrite) client.writes.push(frame[0]);
      if (!isWrite || client.onWrite(() => send(frame))) send(frame);
    };
    return connection;
  };
  const names = cluster.members.map(({ name }) => name);
  const options = { addresses: names.map(clientAddress), discover: true, timeoutMs: 5_000, user: null };
  const loseTime = (clocks, ms) => {
    for (const name of clocks) lostMs[name] += ms;
  };
  return Object.assign(client, { store: connectFrom(incarnation, names, options), loseTime });
}

/**
 * Waits until the deduplication records of all earlier writes to the key's shard have expired. Returns the time that
 * has passed.
 */
async function expireRecords(cluster: SimulatedStore): Promise<number> {
  const startMs = cluster.simulation.nowMs;
  await connectClient(cluster, 'other').store.put('key', 'other');
  await cluster.sleep(TTL_MS + 1_000);
  await connectClient(cluster, 'third').store.put('key', 'new');
  return cluster.simulation.nowMs - startMs;
}

test('a delayed write is not executed after the deduplication record of its retry has expired', () =>
  runSharded(async (cluster) => {
    const client = connectClient(cluster);
    const sends = [];
    client.onWrite = (send) => sends.push(send) > 1;
    await client.store.put('key', 'old');
    const stamps = client.writes.map((write) => write[6]);
    assert(stamps.length > 1 && stamps.every((stamp) => stamp === stamps[0]), `the copies have the stamps ${stamps}`);
    await expireRecords(cluster);
    sends[0]();
    await cluster.sleep(2_000);
    assert.equal((await client.store.get('key')).valueText, 'new');
  }));

for (const stopped of [[], ['monotonic'], ['monotonic', 'wall']]) {
  test(`a native client's first writes succeed after a long pause, with stopped clocks: ${stopped.join(', ') || 'none'}`, () =>
    runSharded(async (cluster) => {
      const client = connectClient(cluster);
      await client.store.put('key', 'first');
      client.loseTime(stopped, await expireRecords(cluster));
      client.writes.length = 0;
      const counts = await Promise.all([1, 2, 3].map(() => client.store.increment('count')));
      assert.deepEqual(counts.toSorted(), [1, 2, 3]);
      // Only a client with both clocks stopped cannot detect the pause, and so first sends writes with an outdated
      // revision stamp.
      assert.equal(client.writes.length, stopped.length === 2 ? 6 : 3);
    }));
}

test('a native client does not retry with a newer revision stamp if another copy may have been executed', () =>
  runSharded(async (cluster) => {
    const client = connectClient(cluster);
    await client.store.put('key', 'first');
    client.loseTime(['monotonic', 'wall'], await expireRecords(cluster));
    client.writes.length = 0;
    client.onWrite = () => client.writes.length > 1;
    await assert.rejects(client.store.put('key', 'old'), { code: 'unknownOutcome', message: /no longer knows/ });
    assert.equal((await client.store.get('key')).valueText, 'new');
    await client.store.put('key', 'last');
  }));
