/** A member's gateway and its router send requests for many clients. One client's backlog must not delay the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OWN_PROCESS } from '../../../src/store/api/calls/pending-calls.ts';
import { TxnRequest } from '../../../src/store/api/kv_pb.ts';
import { put, range } from '../../../src/store/machine/requests.ts';
import { TOPOLOGIES } from '../deployment.ts';
import { Regions, TIMEOUT_MS } from './regions.ts';

const LINKS = { roundTripsMs: [80, 150, 220], megabits: 10 } as const;
const VALUE = new Uint8Array(200_000);
/**
 * Timeout of a small write. On shards, a quorum must first confirm its revision over the same saturated links. The
 * worst of 12 seeds took 2.7 s.
 */
const SMALL_TIMEOUT_MS = { 'single group': TIMEOUT_MS / 2, sharded: 3_000 };
const KEY = Buffer.from('a/key');

for (const topology of TOPOLOGIES) {
  const run = (body: (regions: Regions) => Promise<void>) =>
    Regions.run({ topology, protocol: 'grpc', seed: 2, leader: 'a', links: LINKS }, body);

  test(`small writes do not wait behind another gRPC client's backlog of large ones: ${topology}`, () =>
    run(async (regions) => {
      const other = regions.deployment.addInstance().connectOverGrpc(SMALL_TIMEOUT_MS[topology], 'b');
      const [large, small] = await Promise.all([
        regions.offer(20, 6, () => regions.stores.b.put('a/large', VALUE)),
        regions.offer(20, 6, () => other.put('a/small', 'x')),
      ]);
      assert(
        large.some(({ error }) => error !== null),
        'the large writes must overload the member',
      );
      assert.deepEqual(
        small.flatMap(({ error }) => error ?? []),
        [],
      );
    }));

  test(`a watch's first read is not queued behind reads from the member's own process: ${topology}`, () =>
    run(async ({ deployment }) => {
      const follower = deployment.members.find(({ name }) => name === 'c');
      const options = { client: OWN_PROCESS, timeoutMs: 60_000 };
      await follower.call(put(KEY, KEY), options);
      let answered = 0;
      const reads = Array.from({ length: 7_000 }, () => follower.call(range(KEY), options).then(() => (answered += 1)));
      await follower.call(TxnRequest.of({ failure: [range(KEY)] }), options);
      assert(answered < reads.length, 'it has waited for all reads');
      await Promise.all(reads);
    }));
}
