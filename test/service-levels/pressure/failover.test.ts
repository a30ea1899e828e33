/** How long a write waits when a member fails. docs/operations/timing.md describes a failover. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { MEGABYTE } from './loads.ts';
import { Regions, type Setting } from './regions.ts';

/** Returns the time until a put of the instance in region b succeeds. */
async function timeUntilPut(regions: Regions, value: string | Uint8Array = 'x'): Promise<number> {
  const { nowMs } = regions;
  while ((await regions.time(() => regions.stores.b.put('a/next', value))).error !== null);
  return regions.nowMs - nowMs;
}

function assertWithin(ms: number, limitMs: number): void {
  assert(ms <= limitMs, `took ${Math.round(ms)} ms, but may take ${limitMs}`);
}

for (let seed = 1; seed <= seedCount(1, 10); seed += 1) {
  const fast: Setting = { topology: 'single group', protocol: 'native', seed, links: null, leader: 'a' };

  describe(`on a fast network, seed ${seed}`, () => {
    for (const protocol of ['native', 'grpc'] as const) {
      test(`a put over ${protocol} succeeds within 100 ms of a kill`, () =>
        Regions.run({ ...fast, protocol }, async (regions) => {
          await regions.deployment.kill(regions.deployment.leader);
          assertWithin(await timeUntilPut(regions), 100);
        }));

      test(`with lease reads, a put over ${protocol} succeeds within 350 ms of a kill`, () =>
        Regions.run({ ...fast, protocol, reads: 'lease' }, async (regions) => {
          await regions.deployment.kill(regions.deployment.leader);
          assertWithin(await timeUntilPut(regions), 350);
        }));

      test(`a leader that can send but not receive is replaced within 1.5 s, over ${protocol}`, () =>
        Regions.run({ ...fast, protocol }, async (regions) => {
          regions.deployment.simulation.partition([...'bc'].map((follower) => [follower, 'a'] as const));
          void regions.offer(4, 5, () => regions.stores.a.put('a/load', MEGABYTE.subarray(0, 20_000)));
          assertWithin(await timeUntilPut(regions), 1_500);
        }));

      test(`a first large put over ${protocol} follows a new leader at once`, () =>
        Regions.run({ ...fast, protocol }, async (regions) => {
          regions.deployment.simulation.crash('a');
          assertWithin(await timeUntilPut(regions, MEGABYTE), 500);
        }));
    }

    test('a first large proposal that a short outage has lost is resent soon', () =>
      Regions.run(fast, async (regions) => {
        const { simulation } = regions.deployment;
        const cut = simulation.partition([...'bc'].map((follower) => ['a', follower] as const));
        simulation.after(150, () => simulation.heal(cut));
        assertWithin(await timeUntilPut(regions, MEGABYTE), 500);
      }));

    test("a leader that cannot receive is replaced even after a follower's stall", () =>
      Regions.run(fast, async (regions) => {
        const { simulation } = regions.deployment;
        simulation.pause('b', 400);
        await regions.deployment.sleep(600);
        simulation.partition([...'bc'].map((follower) => [follower, 'a'] as const));
        assertWithin(await timeUntilPut(regions), 2_000);
      }));

    test('a lone gRPC caller with 20 kB values has 95% success when the members lose a quarter of their messages', () =>
      Regions.run({ ...fast, protocol: 'grpc' }, async (regions) => {
        const links = ['ab', 'ac', 'ba', 'bc', 'ca', 'cb'].map(([from, to]) => [from, to] as const);
        regions.deployment.simulation.degrade(links, { loss: 0.25, extraMs: 0 });
        let failures = 0;
        for (let count = 0; count < 200; count += 1) {
          const { error } = await regions.time(() => regions.stores.b.put('a/next', MEGABYTE.subarray(0, 20_000)));
          if (error !== null) failures += 1;
        }
        assert(failures <= 10, `${failures} of 200 puts failed`);
      }));

    test('a sudden delay of 1.5 s on all links changes no leader', () =>
      Regions.run(fast, async (regions) => {
        const { elections } = regions.deployment.meter;
        regions.slowDown({ roundTripsMs: [3_000, 3_000, 3_000], megabits: 1_000 });
        await regions.deployment.sleep(20_000);
        assert.equal(regions.deployment.meter.elections, elections);
      }));

    test('a first large put fails over if only its client cannot reach the leader', () =>
      Regions.run(fast, async (regions) => {
        regions.deployment.simulation.partition([[regions.instanceIn('b'), 'a']]);
        assertWithin(await timeUntilPut(regions, MEGABYTE), 600);
      }));

    test('a lease expires after a leader kill, but not early', () =>
      Regions.run(fast, async ({ deployment, stores }) => {
        await stores.b.put('a/leased', 'x', { ttlMs: 3_000 });
        await deployment.kill(deployment.leader);
        await deployment.sleep(2_900);
        assert(await stores.b.get('a/leased'));
        await deployment.sleep(4_000);
        assert(!(await stores.b.get('a/leased')));
      }));
  });

  for (const holders of ['b', 'c', 'bc']) {
    test(`a single election suffices on a slow link if ${holders} voted for 5 MB, seed ${seed}`, () =>
      Regions.run(fast, async (regions) => {
        const { deployment } = regions;
        const { simulation, meter } = deployment;
        const others = [...'bc'].filter((member) => !holders.includes(member));
        simulation.partition([...[...'bc'].map((from) => [from, 'a']), ...others.map((to) => ['a', to])]);
        for (let put = 0; put < 5; put += 1) void regions.time(() => regions.stores.a.put('a/large', MEGABYTE));
        await deployment.sleep(150);
        await regions.stores.a.close();
        simulation.crash('a');
        regions.slowDown({ roundTripsMs: [80, 150, 220], megabits: 10 });
        const { elections } = meter;
        // The votes cross the link twice, in 4 s each time: to the candidate, and back as its proposals.
        const { bytes } = await meter.count(async () => assertWithin(await timeUntilPut(regions), 12_000));
        assert(bytes < 18e6, `sent ${bytes} bytes, including 5 MB to the dead member`);
        assert.equal(meter.elections - elections, 1);
      }));
  }
}

test('most puts of ten gRPC callers succeed after the links drop to 0.5 Mbit/s', () => {
  const links = { roundTripsMs: [80, 150, 220], megabits: 25 } as const;
  return Regions.run({ topology: 'single group', protocol: 'grpc', seed: 1, links, leader: 'a' }, async (regions) => {
    const put = (region: string) => regions.stores[region].put('a/x', MEGABYTE.subarray(0, 20_000));
    for (const region of 'bcbc') await put(region);
    regions.slowDown({ ...links, megabits: 0.5 });
    let successes = 0;
    const putEightTimes = async (region: string): Promise<void> => {
      for (let count = 0; count < 8; count += 1) {
        const { error } = await regions.time(() => put(region));
        if (error === null) successes += 1;
      }
    };
    await Promise.all([...'bc'.repeat(5)].map(putEightTimes));
    assert(successes > 40, `only ${successes} of 80 puts succeeded`);
  });
});
