import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, encode } from '../../src/exports/kernel.ts';
import { membershipOf, Replica } from '../../src/exports/protocols.ts';
import { Simulation } from '../../src/exports/sim.ts';
import { FORMAT } from '../../src/runtimes/host/directory/format.ts';
import { StoreRequest } from '../../src/store/api/command_pb.ts';
import type { StoreMachine, StoreStats } from '../../src/store/machine/machine.ts';
import { storeNode } from '../../src/store/machine/node.ts';
import { GATEWAY, REPLICA } from '../../src/store/machine/process-names.ts';
import { compact, put } from '../../src/store/machine/requests.ts';

const VERSIONS = 20_000;

test('an idle store finishes removing its compacted history, and then writes nothing', () => {
  const node = storeNode({ initial: { ...membershipOf(['a']), format: FORMAT } });
  const simulation = new Simulation({ seed: 1, nodes: new Map([['a', node]]), paranoid: false });
  const ask = (id: number, body: Uint8Array) =>
    simulation.deliver('a', GATEWAY, { type: 'call', id, body, timeoutMs: 60_000 });
  const replica = (): Replica => {
    const process = simulation.process(address('a', REPLICA));
    assert.ok(process instanceof Replica);
    return process;
  };
  const stats = (): StoreStats => (replica().learner.machine as StoreMachine).stats();
  simulation.run({ untilMs: 1_000 });
  for (let id = 1; id <= VERSIONS; id += 1) ask(id, StoreRequest.encode(put(encode('key'), encode(id))));
  simulation.run({ untilMs: 60_000, until: () => stats().rows === VERSIONS });
  ask(VERSIONS + 1, StoreRequest.encode(compact(stats().revision)));
  simulation.run({ untilMs: simulation.nowMs + 10_000 });
  assert.deepEqual([stats().rows, stats().sweeping], [1, false]);
  const { chosen } = replica().learner;
  simulation.run({ untilMs: simulation.nowMs + 600_000 });
  assert.equal(replica().learner.chosen, chosen);
});

test('an idle store expires each lease on time, and then has no timer', () => {
  const node = storeNode({ initial: { ...membershipOf(['a']), format: FORMAT } });
  const simulation = new Simulation({ seed: 1, nodes: new Map([['a', node]]) });
  simulation.run({ untilMs: 60_000 });
  const { learner } = simulation.process(address('a', REPLICA)) as Replica;
  const { leases } = learner.machine as StoreMachine;
  const startMs = simulation.nowMs;
  const ttls = [2, 7, 90];
  for (const ttlSeconds of ttls) {
    const body = StoreRequest.encode({ type: 'leaseGrant', id: BigInt(ttlSeconds), ttlSeconds });
    simulation.deliver('a', GATEWAY, { type: 'call', id: ttlSeconds, body, timeoutMs: 60_000 });
  }
  simulation.run({ until: () => leases.size === ttls.length });
  for (const ttlSeconds of ttls) {
    simulation.run({ untilMs: startMs + 200_000, until: () => !leases.has(BigInt(ttlSeconds)) });
    const lateMs = simulation.nowMs - startMs - 1_000 * ttlSeconds;
    assert.ok(!leases.has(BigInt(ttlSeconds)) && lateMs >= 0 && lateMs < 200, `TTL ${ttlSeconds}: ${lateMs} ms late`);
  }
  assert.equal(simulation.run({ steps: 10_000 }), 'idle');
});
