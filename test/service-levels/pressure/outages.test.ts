/** An outage fills the send windows as an overload does, but must not fail calls that could succeed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment } from '../deployment.ts';
import { REGIONS, Regions, TIMEOUT_MS } from './regions.ts';

for (const protocol of ['native', 'grpc'] as const) {
  test(`a stale read does not wait behind reads that need a leader: ${protocol}`, () =>
    Deployment.run('single group', 1, async (deployment) => {
      const instance = deployment.addInstance();
      const store = protocol === 'native' ? instance.store : instance.connectOverGrpc(5_000, 'a');
      await store.put('key', 'value');
      await deployment.sleep(500);
      for (const member of deployment.members.slice(1)) await deployment.kill(member);
      await deployment.sleep(1_000);
      const waiting = Promise.allSettled(Array.from({ length: 50 }, () => store.get('key')));
      await deployment.sleep(300);
      const startMs = deployment.simulation.nowMs;
      await store.get('key', { consistency: 'stale' });
      const waitedMs = deployment.simulation.nowMs - startMs;
      assert(waitedMs < 500, `waited ${waitedMs} ms`);
      await waiting;
    }));
}

test('a gRPC client fails over from an unresponsive machine, even if each connection attempt times out', () =>
  Deployment.run('single group', 1, async (deployment) => {
    const store = deployment.addInstance().connectOverGrpc(1_000);
    await deployment.kill(deployment.members[0]);
    await deployment.sleep(2_000);
    await assert.rejects(store.put('key', 'value'), { code: 'unavailable' });
    await store.put('key', 'value');
  }));

const CALM = { topology: 'single group', protocol: 'native', seed: 1, leader: 'a', links: null } as const;

/** Sends gets until the outage has ended. Asserts that every get with two seconds left at that time succeeds. */
async function assertWaitedOut(regions: Regions, endMs: number): Promise<void> {
  const calls = await regions.offer(300, (endMs - regions.nowMs) / 1_000 + 2, () => regions.stores.a.get('a/a'));
  const inTime = calls.filter(({ startMs }) => startMs + TIMEOUT_MS > endMs + 2_000);
  assert.equal(inTime.filter(({ error }) => error !== null).length, 0);
}

test('after an outage that is longer than the timeout, the calls with two seconds left succeed', () =>
  Regions.run(CALM, async (regions) => {
    const { deployment } = regions;
    const waitedOut = assertWaitedOut(regions, regions.nowMs + 13_000);
    await deployment.sleep(1_000);
    for (const member of REGIONS) deployment.simulation.pause(member, 12_000);
    await waitedOut;
  }));

test('replies to cancelled stale reads do not make an outage look like a slow path', () =>
  Regions.run(CALM, async (regions) => {
    const { deployment, stores } = regions;
    await stores.a.get('a/a');
    const endMs = regions.nowMs + 23_000;
    for (const member of ['b', 'c']) deployment.simulation.pause(member, 23_000);
    await deployment.sleep(3_000);
    const cancelStaleRead = async () => {
      const controller = new AbortController();
      const read = stores.a.get('a/a', { consistency: 'stale', signal: controller.signal });
      await deployment.sleep(0.05);
      controller.abort();
      return read;
    };
    await Promise.all([regions.offer(1, 20, cancelStaleRead), assertWaitedOut(regions, endMs)]);
  }));

const STALL_SETTINGS = {
  'one site': CALM,
  'three continents': { ...CALM, seed: 3, leader: 'c', links: { roundTripsMs: [80, 150, 220], megabits: 25 } },
} as const;

for (const [network, setting] of Object.entries(STALL_SETTINGS))
  test(`a router's refusals of cancelled writes do not make stalled disks look like a slow path: ${network}`, () =>
    Regions.run({ ...setting, topology: 'sharded' }, async (regions) => {
      const { deployment } = regions;
      const [timeoutMs, stallMs] = [7_000, 9_000];
      const { store } = deployment.addInstance(timeoutMs);
      await store.put('a/a', '');
      let turn = 0;
      const offered = regions.offer(100, 11, () => store.put(`a/${turn++}`, ''));
      await deployment.sleep(1_000);
      const endMs = regions.nowMs + stallMs;
      for (const member of REGIONS) deployment.simulation.stallDisk(member, stallMs);
      const inTime = (await offered).filter(({ startMs }) => startMs + timeoutMs > endMs + 3_000);
      assert.notEqual(inTime.length, 0);
      assert.equal(inTime.filter(({ error }) => error !== null).length, 0);
    }));
