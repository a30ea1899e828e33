import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../src/exports/kernel.ts';
import { membershipOf, type Replica } from '../../src/exports/protocols.ts';
import { Simulation } from '../../src/exports/sim.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import { fromByteString } from '../../src/store/api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../src/store/api/command_pb.ts';
import { storeNode, toGatewayMessage } from '../../src/store/machine/node.ts';
import { GATEWAY, REPLICA } from '../../src/store/machine/process-names.ts';
import { EVERYTHING, put, range, remove, txn } from '../../src/store/machine/requests.ts';

const LEASE = 7n;
const KEYS = 5_500;
const KEYS_PER_TXN = 100;

/** Starts a store whose execution steps take time, with more keys on one lease than one step can delete. */
function storeWithLease(ttlSeconds: number) {
  const replies = new Map<number, StoreResponse>();
  const simulation = new Simulation({
    seed: 1,
    nodes: new Map([['a', storeNode({ initial: { ...membershipOf(['a']), format: FORMAT } })]]),
    onOutput: (output) => {
      const { type, id, reply } = output as { type: string; id: number; reply: StoreResponse };
      if (type === 'answered') replies.set(id, reply);
    },
  });
  let lastId = 0;
  const send = (request: StoreRequest): number => {
    lastId += 1;
    const message = { ...toGatewayMessage(request), id: lastId, timeoutMs: 10_000 };
    simulation.deliver('a', GATEWAY, message);
    return lastId;
  };
  const call = <Type extends StoreRequest['type']>(request: StoreRequest & { type: Type }) => {
    const id = send(request);
    simulation.run({ untilMs: simulation.nowMs + 10_000, until: () => replies.has(id) });
    const reply = replies.get(id);
    assert.equal(reply?.type, request.type);
    return reply as Extract<StoreResponse, { type: Type }>;
  };
  call({ type: 'leaseGrant', id: LEASE, ttlSeconds });
  for (let first = 0; first < KEYS; first += KEYS_PER_TXN) {
    const keys = Array.from({ length: KEYS_PER_TXN }, (_, index) => fromByteString(`key ${first + index}`));
    call(
      txn(
        [],
        keys.map((key) => put(key, new Uint8Array(), { lease: LEASE })),
      ),
    );
  }
  simulation.slow('a', { stepMs: 1 });
  const countKeys = () => call(range(EVERYTHING.key, { ...EVERYTHING, countOnly: true })).count;
  return { simulation, send, call, countKeys };
}

type Store = ReturnType<typeof storeWithLease>;

test('a lease that is being revoked is reported as gone only once its keys are deleted', () => {
  const isGone = {
    leaseTimeToLive: ({ call }: Store) => call({ type: 'leaseTimeToLive', id: LEASE, keys: false }).ttlSeconds < 0,
    leaseKeepAlive: ({ call }: Store) => call({ type: 'leaseKeepAlive', id: LEASE }).ttlSeconds === 0,
    leases: ({ call }: Store) => call({ type: 'leases' }).leases.length === 0,
  };
  for (const [name, reportsGone] of Object.entries(isGone)) {
    const store = storeWithLease(60);
    store.send({ type: 'leaseRevoke', id: LEASE, grantedAt: 0 });
    while (!reportsGone(store));
    assert.equal(store.countKeys(), 0, name);
  }
});

test("a keep-alive for an expired lease is answered only once the lease's keys are deleted", () => {
  const store = storeWithLease(2);
  while (store.call({ type: 'leaseTimeToLive', id: LEASE, keys: false }).ttlSeconds > 0);
  const { simulation } = store;
  const { term } = (simulation.process(address('a', REPLICA)) as Replica).leader;
  const { timers } = simulation.process(address('a', REPLICA)).learner.machine.leases.timers;
  const isRevoking = () => timers.get(LEASE)?.inFlight === 'revoke';
  simulation.run({ untilMs: simulation.nowMs + 2_000, until: () => term?.proposals.size === 1 && isRevoking() });
  assert.equal(store.call({ type: 'leaseKeepAlive', id: LEASE }).ttlSeconds, 0);
  assert.equal(store.countKeys(), 0);
});

test('the keys of a lease are listed as before or after a large deletion, never in between', () => {
  for (const deletion of [
    remove(EVERYTHING.key, EVERYTHING),
    { type: 'leaseRevoke', id: LEASE, grantedAt: 0 } as const,
  ]) {
    const store = storeWithLease(60);
    store.send(deletion);
    let listed = KEYS;
    while (listed === KEYS) listed = store.call({ type: 'leaseTimeToLive', id: LEASE, keys: true }).keys.length;
    assert.equal(listed, 0, deletion.type);
    assert.equal(store.countKeys(), 0, deletion.type);
  }
});
