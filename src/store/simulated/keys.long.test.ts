/**
 * TTLs, counters and rate limits in virtual time. Each check is also run against an injected bug that it must catch.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Store } from '../../exports/coterie.ts';
import { linksBetween, scheduleFault } from '../../exports/sim.ts';
import { type SimulatedCluster, simulate } from '../../exports/testing.ts';
import { withoutDeadlines } from '../client/calm.fixture.ts';

const SEEDS = [1, 2, 3, 4, 5, 6];
const CLIENTS = ['ann', 'bob', 'eve'];
const FAULTS_UNTIL_MS = 12_000;
const CALM = { seed: 1, faults: [] };

/** Returns the code of an error that faults may cause, and throws any other. */
function faultCode(error: { code?: string }): string {
  if (error.code === 'unavailable' || error.code === 'unknownOutcome' || error.code === 'noSpace') return error.code;
  throw error;
}

async function underFaults(check: (cluster: SimulatedCluster) => Promise<void>): Promise<void> {
  for (const seed of SEEDS) await simulate({ seed, faultsUntilMs: FAULTS_UNTIL_MS, shrink: false }, check);
}

/** Repeats `step` on each client, with pauses, until the faults have ended. */
async function repeat(cluster: SimulatedCluster, pauseMs: number, step: (store: Store) => Promise<unknown>) {
  const loop = async (store: Store): Promise<void> => {
    while (cluster.simulation.nowMs < FAULTS_UNTIL_MS + 3_000) {
      await step(store);
      await store.clock.wait(store.clock.random() * pauseMs);
    }
  };
  await Promise.all(CLIENTS.map((name) => loop(cluster.connect(name))));
}

describe('increment', () => {
  const check = (increment: (store: Store) => Promise<number>) => async (cluster: SimulatedCluster) => {
    const values: number[] = [];
    let unknown = 0;
    await repeat(cluster, 200, (store) =>
      increment(store).then(
        (value) => values.push(value),
        (error) => {
          if (faultCode(error) === 'unknownOutcome') unknown += 1;
        },
      ),
    );
    await cluster.healed();
    const total = Number((await cluster.store.get('n'))?.valueText);
    assert.equal(new Set(values).size, values.length);
    assert.ok(total >= values.length, 'an increment was lost');
    assert.ok(total <= values.length + unknown, 'an increment was applied twice');
  };

  it('increment is applied exactly once under faults', () => underFaults(check((store) => store.increment('n'))));

  it('the check catches a client that resends an increment after a timeout', async () => {
    const impatient = (store: Store): Promise<number> =>
      Promise.race([store.increment('n'), store.clock.wait(300).then(() => null)]).then(
        (value) => value ?? store.increment('n'),
      );
    await assert.rejects(underFaults(check(impatient)), /applied twice/);
  });

  it('increment takes one round trip under contention', () =>
    simulate(CALM, async ({ connect, simulation }) => {
      const stores = CLIENTS.map(connect);
      await Promise.all(stores.map((store) => store.increment('n')));
      const timed = async (count: number): Promise<number> => {
        const startMs = simulation.nowMs;
        await Promise.all(stores.flatMap((store) => Array.from({ length: count }, () => store.increment('n'))));
        return simulation.nowMs - startMs;
      };
      const [few, many] = [await timed(1), await timed(100)];
      assert.ok(many < 10 * few, `300 increments took ${many} ms, and 3 took ${few} ms`);
    }));
});

describe('a TTL', () => {
  const TTL_MS = 2_000;
  type Put = (store: Store, key: string) => Promise<unknown>;
  const withTtl: Put = (store, key) => store.put(key, '', { ttlMs: TTL_MS });

  /** Records when each key under `t/` is seen to be written and deleted. */
  function observe({ store, simulation }: SimulatedCluster) {
    const times = new Map<string, number[]>();
    void (async () => {
      for await (const { keyText } of store.watch({ prefix: 't/' }, { revision: 1 }))
        times.set(keyText, [...(times.get(keyText) ?? []), simulation.nowMs]);
    })();
    return (key: string): number => {
      const [putMs, deletedMs] = times.get(key) ?? [];
      return deletedMs - putMs;
    };
  }

  const check = (put: Put) => async (cluster: SimulatedCluster) => {
    const { simulation, store: observer } = cluster;
    const reads: Promise<void>[] = [];
    const early: string[] = [];
    let count = 0;
    await repeat(cluster, 600, async (store) => {
      count += 1;
      const [key, sentMs] = [`t/${count}`, simulation.nowMs];
      if (typeof (await put(store, key).catch(faultCode)) === 'string') return;
      const read = async (): Promise<void> => {
        await observer.clock.wait(Math.max(0, sentMs + TTL_MS * 0.95 - simulation.nowMs));
        const kv = await observer.get(key).catch(faultCode);
        if (kv === null && simulation.nowMs < sentMs + TTL_MS) early.push(key);
      };
      reads.push(read());
    });
    await Promise.all(reads);
    assert.deepEqual(early, [], 'a key expired early');
    await cluster.healed();
    await observer.clock.wait(15_000);
    assert.equal(await observer.count({ prefix: 't/' }), 0);
  };

  it('a TTL never expires early under faults', () => underFaults(check(withTtl)));

  it('a TTL never expires early under faults with shared leases', () =>
    underFaults(check((store, key) => withTtl(withoutDeadlines(store), key))));

  it('the check catches early expiry when keys share a lease without a safety margin', async () => {
    const leases = new Map<string, bigint>();
    const naive: Put = async (store, key) => {
      const second = String(Math.floor(store.clock.now() / 1_000));
      const lease = leases.get(second) ?? (await store.lease(TTL_MS / 1_000, { keepAlive: false })).id;
      leases.set(second, lease);
      return store.put(key, '', { lease });
    };
    await assert.rejects(simulate(CALM, check(naive)), /expired early/);
  });

  it('keys expire within a bounded delay after their client has closed, and share few leases', () =>
    simulate(CALM, async (cluster) => {
      const lifetime = observe(cluster);
      const store = withoutDeadlines(cluster.connect('ann'));
      const ttls = Array.from({ length: 400 }, (_, n) => 1 + n * 150);
      await Promise.all(ttls.map((ttlMs) => store.put(`t/${ttlMs}`, '', { ttlMs })));
      const leases = new Set(await Array.fromAsync(store.range({ prefix: 't/' }), (kv) => kv.lease));
      assert.ok(leases.size < 80, `${leases.size} leases`);
      await store.close();
      await cluster.store.clock.wait(70_000);
      for (const ttlMs of ttls) {
        const livedMs = lifetime(`t/${ttlMs}`);
        assert.ok(livedMs >= ttlMs && livedMs <= ttlMs * 1.1 + 3_000, `${livedMs} ms for a TTL of ${ttlMs}`);
      }
    }));

  it("a TTL counts from the write, even if that is delayed or the client's clock is frozen", async () => {
    for (const delayMs of [1_000, 2_000, 3_000, 3_500, 5_000]) {
      const atMs = 5_000;
      const faults = [
        { type: 'partition', atMs, forMs: delayMs, links: linksBetween(['ann'], ['a', 'b', 'c']) },
        { type: 'driftClock', atMs: atMs - 50, nodes: ['ann'], driftPpm: -999_999 },
      ];
      for (const [fault, hasDeadlines] of faults.flatMap((each) => [
        [each, true],
        [each, false],
      ]))
        await simulate({ seed: 1, faults: [] }, async (cluster) => {
          const { store: observer, simulation } = cluster;
          const lifetime = observe(cluster);
          const store = hasDeadlines ? cluster.connect('ann') : withoutDeadlines(cluster.connect('ann'));
          await store.get('t/first');
          scheduleFault(simulation, fault);
          simulation.at(atMs - 50 + delayMs, () => simulation.driftClock('ann', 0));
          await observer.clock.wait(atMs - 100 - simulation.nowMs);
          await withTtl(store, 't/first');
          await observer.clock.wait(atMs + (fault.type === 'partition' ? 1 : delayMs - 100) - simulation.nowMs);
          await withTtl(store, 't/late');
          await observer.clock.wait(15_000);
          assert.ok(lifetime('t/late') >= TTL_MS, `${lifetime('t/late')} ms after ${fault.type} of ${delayMs} ms`);
        });
    }
  });
});

describe('a rate limiter', () => {
  const WINDOW_MS = 1_000;
  type Take = (store: Store) => Promise<{ allowed: boolean }>;

  /** A permit is granted at some time during its call, so only calls that lie wholly within a window count. */
  const check = (limit: number, take: Take) => async (cluster: SimulatedCluster) => {
    const { simulation } = cluster;
    const grants: { startMs: number; endMs: number }[] = [];
    const call = async (store: Store): Promise<void> => {
      const startMs = simulation.nowMs;
      if ((await take(store).catch(faultCode)).allowed) grants.push({ startMs, endMs: simulation.nowMs });
    };
    await repeat(cluster, 250, (store) => Promise.all(Array.from({ length: Math.ceil(limit / 5) }, () => call(store))));
    assert.ok(grants.length > limit, `only ${grants.length} permits`);
    for (const { startMs } of grants) {
      const within = grants.filter((other) => other.startMs >= startMs && other.endMs < startMs + WINDOW_MS);
      assert.ok(within.length <= limit, `the limit was exceeded: ${within.length} permits from ${startMs} ms`);
    }
  };
  const limited =
    (limit: number, windowMs = WINDOW_MS): Take =>
    (store) =>
      store.rateLimiter('api', { limit, windowMs }).take();

  for (const limit of [4, 50])
    it(`a rate limiter keeps a limit of ${limit} under faults`, () => underFaults(check(limit, limited(limit))));

  it('the check catches a rate limiter whose window is too short', () =>
    assert.rejects(underFaults(check(4, limited(4, WINDOW_MS * 0.8))), /exceeded/));

  it('a rate limiter grants a permit after retryAfterMs, and leaves no keys behind', async () => {
    for (const windowMs of [100, 20_000])
      await simulate(CALM, async ({ connect, store }) => {
        const [ann, bob] = ['ann', 'bob'].map((name) => connect(name).rateLimiter('api', { limit: 1, windowMs }));
        assert.ok((await ann.take()).allowed);
        await store.clock.wait(windowMs / 2);
        const { allowed, retryAfterMs } = await bob.take();
        assert.ok(!allowed && retryAfterMs <= Math.min(windowMs, windowMs * 0.6 + 5_000), `${retryAfterMs} ms`);
        await store.clock.wait(retryAfterMs);
        assert.ok((await bob.take()).allowed);
        await store.clock.wait(windowMs * 1.1 + 3_000);
        assert.equal(await store.count({ prefix: '' }), 0);
      });
  });

  it('a rate limiter grants contending clients exactly a large limit, using few keys', () =>
    simulate(CALM, async ({ connect, store }) => {
      const limit = 600;
      const shares = await Promise.all(
        Array.from({ length: 6 }, async (_, n) => {
          const limiter = connect(`client-${n}`).rateLimiter('api', { limit, windowMs: 600_000 });
          let count = 0;
          while ((await limiter.take()).allowed) count += 1;
          return count;
        }),
      );
      assert.equal(
        shares.reduce((sum, count) => sum + count),
        limit,
      );
      assert.ok(Math.min(...shares) >= 30, shares.join());
      assert.equal(await store.count({ prefix: '' }), 6);
    }));
});
