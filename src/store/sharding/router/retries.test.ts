import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, type NodeId, nodeOf } from '../../../exports/kernel.ts';
import { DEFAULT_TIMING } from '../../../exports/protocols.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range } from '../../machine/requests.ts';
import { ByHand } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { CORE, ROUTER, replicaName } from '../map.ts';

const LOW = 2;

function begin(store: ByHand, request: StoreRequest, node: NodeId): number {
  return store.begin({ type: 'request', request, principal: TRUSTED }, node);
}

test('three lost queries to the sequencer in a row delay a read by less than two retry intervals', () => {
  const store = new ByHand({});
  const leader = store.leaderOf(CORE);
  const node = NODES.find((other) => other !== leader);
  const lost = store.holdAll(
    ({ from, to, message }) =>
      from === address(node, ROUTER) &&
      to === address(leader, replicaName(CORE)) &&
      message.type === 'consult' &&
      message.question.length > 0 &&
      lost.held.length < 3,
  );
  const startMs = store.simulation.nowMs;
  store.reply(begin(store, range(bytes('a'), { end: bytes('c') }), node));
  assert.equal(lost.held.length, 3);
  const tookMs = store.simulation.nowMs - startMs;
  assert.ok(tookMs < 2 * DEFAULT_TIMING.retryMs, `the read took ${tookMs} ms`);
});

describe('a router that has missed a split', () => {
  function withOldMapAtC() {
    const store = new ByHand({});
    if (store.leaderOf(CORE) === 'c') {
      store.simulation.deliver('c', replicaName(CORE), { type: 'abdicate' });
      store.leaderOf(CORE, 'c');
    }
    const updates = store.holdAll(({ to, message }) => to === address('c', ROUTER) && message.type === 'core');
    store.split('f');
    store.settle();
    store.wait(1_000);
    return { store, updates };
  }

  for (const [name, request] of Object.entries({
    read: range(bytes('a'), { end: bytes('c') }),
    write: put(bytes('a'), bytes('')),
  })) {
    test(`retries a ${name} with backoff, and at once when the new map arrives`, () => {
      const { store, updates } = withOldMapAtC();
      const id = begin(store, request, 'c');
      store.wait(1_000);
      let retries = 0;
      store.holdAll(({ from, to }) => {
        if (from === address('c', ROUTER) && to === address(nodeOf(to), replicaName(LOW))) retries += 1;
        return false;
      });
      store.wait(2_000);
      assert.ok(retries > 0 && retries < 40, `${retries} messages in 2 s`);
      const startMs = store.simulation.nowMs;
      updates.release();
      store.reply(id);
      assert.ok(store.simulation.nowMs - startMs < DEFAULT_TIMING.heartbeatMs);
    });
  }

  test("a router with a stale map does not add to a shard's measured load with rejected queries", () => {
    const { store } = withOldMapAtC();
    const { machine } = store.simulation.process(address(store.leaderOf(LOW), replicaName(LOW)));
    const replies = store.holdAll(
      ({ to, message }) => to === address('c', ROUTER) && message.type === 'readReply' && message.reply === 'outdated',
    );
    const before = machine.loadSampler.requests;
    begin(store, range(bytes('a'), { end: bytes('c') }), 'c');
    store.until(() => replies.held.length > 0);
    assert.equal(machine.loadSampler.requests, before);
  });
});
