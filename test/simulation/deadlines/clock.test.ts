// Guard: the quick run includes this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../../src/exports/kernel.ts';
import { StoreRequest } from '../../../src/store/api/command_pb.ts';
import { ttlId } from '../../../src/store/api/deadline.ts';
import { GATEWAY, REPLICA } from '../../../src/store/machine/process-names.ts';
import { put } from '../../../src/store/machine/requests.ts';
import { ByHand } from '../../../src/store/sharding/by-hand.fixture.ts';
import { NODES } from '../../../src/store/sharding/cluster.fixture.ts';
import { CoreMachine } from '../../../src/store/sharding/core/machine.ts';
import { CORE } from '../../../src/store/sharding/map.ts';
import { bytes } from '../../support/values.ts';

const TTL_MS = 15_000;

class Store extends ByHand {
  constructor(options = {}) {
    super(options, { isGrown: false });
    for (const node of NODES) this.call(put(bytes('session'), bytes('')), node);
  }

  /** Writes the key `k` with a TTL, and returns the time just before the request. */
  writeExpiring(node = 'a') {
    const { nowMs } = this.simulation;
    assert.equal(this.call(put(bytes('k'), bytes(''), { lease: ttlId(TTL_MS) }), node).type, 'put');
    return nowMs;
  }

  /** Waits until the key `k` has expired, and returns the time. */
  untilExpired() {
    const hasKey = (node) =>
      this.simulation.process(address(node, REPLICA))?.learner.machine.versions.index.find('k', Infinity);
    this.until(() => NODES.every((node) => !this.simulation.isUp(node) || hasKey(node)));
    this.until(() => NODES.some((node) => this.simulation.isUp(node) && !hasKey(node)));
    return this.simulation.nowMs;
  }
}

/**
 * Returns a key's lifetime across two failovers. The first leader is idle for ten seconds, and then proposes values
 * that no peer receives. The second leader continues from the last logged time, sets the key's deadline, and crashes.
 * The third finds the first leader's votes in later slots.
 */
function lifetimeAcrossTwoFailovers(machine) {
  const store = new Store({ machine });
  const { simulation } = store;
  store.wait(10_000);
  const first = store.leaderOf(CORE);
  const isolation = store.isolate(CORE, first);
  for (let id = -1; id >= -4; id -= 1) {
    const body = StoreRequest.encode(put(bytes('other'), bytes('')));
    simulation.deliver(first, GATEWAY, { type: 'call', id, body, timeoutMs: 10 });
    store.wait(2);
  }
  const second = store.leaderOf(CORE, first);
  const writtenMs = store.writeExpiring(second);
  simulation.crash(second);
  isolation.lose();
  return store.untilExpired() - writtenMs;
}

test("an old leader's vote in a later slot does not advance replicated time and expire a key early", () => {
  const lifetimeMs = lifetimeAcrossTwoFailovers(CoreMachine);
  assert.ok(lifetimeMs >= TTL_MS, `${lifetimeMs}`);
});

test("a key expires almost ten seconds early if a new leader does not fill earlier leaders' slots", () => {
  class WithoutSteadyClock extends CoreMachine {
    needsSteadyClock() {
      return false;
    }
  }
  const lifetimeMs = lifetimeAcrossTwoFailovers(WithoutSteadyClock);
  assert.ok(lifetimeMs < TTL_MS - 8_000, `${lifetimeMs}`);
});

test("leadership transfers in an idle store delay a key's expiry by less than a second", () => {
  const store = new Store();
  const writtenMs = store.writeExpiring();
  for (let transfers = 0; transfers < 5; transfers += 1) {
    store.wait(1_900);
    const leader = store.leaderOf(CORE);
    store.simulation.deliver(leader, REPLICA, { type: 'abdicate' });
    store.leaderOf(CORE, leader);
  }
  const lateMs = store.untilExpired() - writtenMs - TTL_MS;
  assert.ok(lateMs >= 0 && lateMs < 1_000, `${lateMs}`);
});

test("a crash of an idle leader delays a key's expiry by less than a second beyond the outage", () => {
  for (let idleMs = 2_000; idleMs < 3_100; idleMs += 100) {
    const store = new Store();
    store.wait(idleMs % 250);
    const writtenMs = store.writeExpiring();
    store.wait(idleMs);
    const [leader, crashedMs] = [store.leaderOf(CORE), store.simulation.nowMs];
    store.simulation.crash(leader);
    store.leaderOf(CORE, leader);
    const outageMs = store.simulation.nowMs - crashedMs;
    const lateMs = store.untilExpired() - writtenMs - TTL_MS - outageMs;
    assert.ok(lateMs < 1_000, `${lateMs} ms late after ${idleMs} ms without a write`);
  }
});
