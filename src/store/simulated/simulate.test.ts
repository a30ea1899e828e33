// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { describe, it } from 'node:test';
import { simulate } from '../../exports/testing.ts';
import { WatchCreate } from '../api/watch_pb.ts';
import { op } from '../client/kv/operations.ts';
import type { Store } from '../facade/store.ts';
import { SimulatedEndpoint } from './grpc-transport.ts';
import { Incarnation } from './incarnation.ts';
import { hostingNode } from './machine.ts';

describe('a simulated cluster', () => {
  /** Returns everything that two clients see, and when. */
  async function history(seed: number): Promise<string[]> {
    const seen: string[] = [];
    await simulate({ seed, faultsUntilMs: 5_000 }, async ({ connect, simulation }) => {
      const work = async (store: Store, name: string): Promise<void> => {
        const note = (what: unknown): void => void seen.push(`${simulation.nowMs} ${name}: ${what}`);
        while (simulation.nowMs < 10_000) {
          await store
            .lock('turn', async (lock) => {
              note(lock.token);
              await store.clock.wait(store.clock.random() * 500);
              note((await store.put('last', name)).revision);
            })
            .catch(note);
        }
      };
      await Promise.all(['ann', 'bob'].map((name) => work(connect(name), name)));
      seen.push(JSON.stringify(simulation.statistics));
    });
    return seen;
  }

  it('the same seed gives the same run, and another seed a different one', async () => {
    const first = await history(1);
    assert.ok(first.length > 20, first.join('\n'));
    assert.deepEqual(await history(1), first);
    assert.notDeepEqual(await history(2), first);
  });

  it('simulations interleaved in one process give the same runs', async () => {
    const alone = [await history(3), await history(4)];
    assert.deepEqual(await Promise.all([history(3), history(4), history(3)]), [...alone, alone[0]]);
  });

  it('a write is applied once and acknowledged, wherever in its flight the leader crashes', async () => {
    let crashesInFlight = 0;
    for (let delayMs = 0; delayMs < 6; delayMs += 0.5) {
      await simulate({ seed: 1, faults: [] }, async ({ connect, store, simulation }) => {
        const own = connect('writer');
        await own.put('key', 'first');
        const { leader } = await store.status();
        let isAnswered = false;
        simulation.after(delayMs, () => {
          if (!isAnswered) crashesInFlight += 1;
          simulation.crash(leader ?? assert.fail('no leader'));
        });
        const { revision } = await own.put('key', 'second');
        isAnswered = true;
        await own.clock.wait(5_000);
        const kv = await store.get('key');
        assert.deepEqual([kv?.valueText, kv?.version, kv?.modRevision], ['second', 2, revision]);
      });
    }
    assert.ok(crashesInFlight >= 4, `only ${crashesInFlight} crashes hit the write`);
  });

  it('a watch gets every change once and in order, under random faults', async () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      await simulate({ seed, faultsUntilMs: 8_000 }, async ({ connect, store, healed }) => {
        const seen: number[] = [];
        const watching = (async () => {
          for await (const { revision, kv } of connect('watcher').watch('key', { revision: 1 })) {
            seen.push(kv?.version ?? -revision);
            if (kv?.valueText === 'last') return;
          }
        })();
        while (store.clock.now() < 8_000) await Promise.allSettled([store.put('key', 'next'), store.clock.wait(200)]);
        await healed();
        await store.clock.wait(5_000); // the members need time to recover
        await store.put('key', 'last');
        await watching;
        const count = (await store.get('key'))?.version ?? 0;
        assert.deepEqual(
          seen,
          Array.from({ length: count }, (_, index) => index + 1),
          `seed ${seed}`,
        );
      });
    }
  });

  it('a watch gets a change without waiting for another event', async () => {
    await simulate({ seed: 1, faults: [], members: 1 }, async ({ store, connect }) => {
      const { revision } = await store.put('key', 'first');
      const changes = store.watch('key', { revision })[Symbol.asyncIterator]();
      await changes.next();
      const startMs = store.clock.now();
      await Promise.all([changes.next(), connect('writer').put('key', 'second')]);
      assert.ok(store.clock.now() - startMs < 50);
    });
  });

  it('a response that is too large for the native protocol is fetched over gRPC', async () => {
    await simulate({ seed: 1, faults: [] }, async ({ store }) => {
      const value = 'x'.repeat(500_000);
      for (let index = 0; index < 6; index += 1) await store.put(`big/${index}`, value);
      const result = await store
        .txn()
        .then(op.delete({ prefix: 'big/' }, { previous: true }))
        .commit();
      assert.ok(JSON.stringify(result).length > 6 * value.length);
    });
  });

  it('simulated members reject the same watches as the real Watch service', async () => {
    await simulate({ seed: 1, faults: [] }, async ({ store, simulation }) => {
      // `Store` checks ranges itself and hides failovers, so this test uses a bare endpoint.
      const incarnation = new Incarnation('bare', 1, simulation, () => {});
      simulation.add(
        'bare',
        hostingNode(() => incarnation),
      );
      const endpoint = new SimulatedEndpoint('a:2379', 'a', incarnation);
      const watch = (key: string, end: string) =>
        endpoint.watch(
          WatchCreate.of({ key: Buffer.from(key), end: Buffer.from(end) }),
          new AbortController().signal,
          '',
        );
      void store.clock.wait(60_000); // keeps virtual time running
      assert.ok(await endpoint.connected(5_000));
      assert.equal((await watch('z', 'a').next()).value?.cancelReason, 'mvcc: watcher range is empty');
      for (const member of ['b', 'c']) simulation.crash(member);
      await assert.rejects(Array.fromAsync(watch('a', 'z')), { message: 'etcdserver: no leader' });
    });
  });

  it("a crash discards a member's services and timers", async () => {
    await simulate({ seed: 1, faults: [] }, async ({ store, simulation }) => {
      await store.put('key', 'value');
      await store.close();
      for (const member of ['a', 'b', 'c']) simulation.crash(member);
      await store.clock.wait(1_000);
      const { timersFired } = simulation.statistics;
      await store.clock.wait(100_000);
      assert.equal(simulation.statistics.timersFired, timersFired + 1);
    });
  });

  it("a failure's message says how to reproduce the run", async () => {
    const mistake = new Error('a mistake');
    const failing = simulate({ seed: 7, faults: [] }, async ({ store }) => {
      await store.put('a', '1');
      throw mistake;
    });
    await assert.rejects(failing, (error: Error) => {
      assert.equal(error.cause, mistake);
      assert.match(
        error.message,
        /^seed 7, after [\d.]+ ms: Error: a mistake\n.*\nto reproduce: simulate\({seed: 7, faults: \[]}, …\)$/s,
      );
      return true;
    });
  });

  it('a program that never finishes is reported', async () => {
    const forEver = simulate({ seed: 1, withinMs: 30_000 }, async ({ store }) => {
      for await (const _ of store.watch('never')) return;
    });
    await assert.rejects(forEver, { code: 'simulationFailed', message: /not done after 30000 ms of virtual time/ });
  });

  it('run() calls its function again after a crash, and the abandoned call has no further effect', async () => {
    const faults = [{ type: 'crash', atMs: 3_000, forMs: 2_000, nodes: ['service'] }] as const;
    const events = await simulate({ seed: 1, faults }, async ({ run, store }) => {
      const lives: string[] = [];
      await run('service', async (own) => {
        const life = lives.push('begins');
        await own.put(`life/${life}`, 'begins');
        await own.clock.wait(4_000);
        lives.push('ends');
      });
      for await (const { keyText } of store.range({ prefix: 'life/' })) lives.push(keyText);
      return lives;
    });
    assert.deepEqual(events, ['begins', 'begins', 'ends', 'life/1', 'life/2']);
  });

  it('the shortest lease stays alive while the follower that its holder uses is paused', async () => {
    let hanging = 0;
    for (let seed = 1; seed <= 5; seed += 1) {
      await simulate({ seed, faults: [] }, async ({ connect, simulation }) => {
        const own = connect('holder');
        const lease = await own.lease(2);
        // if the leader pauses, no renewal can succeed until a new one is elected
        if ((await own.status()).leader === 'a') return;
        simulation.pause('a', 10_000);
        hanging += 1;
        await own.clock.wait(9_000);
        assert.equal(lease.signal.aborted, false, `seed ${seed}`);
      });
    }
    assert.ok(hanging > 0);
  });

  it('a paused client loses its lock, and its fenced writes then fail', async () => {
    const faults = [{ type: 'pause', atMs: 5_000, forMs: 20_000, nodes: ['late'] }] as const;
    const outcome = await simulate({ seed: 1, faults }, async ({ connect, store }) => {
      const late = connect('late');
      const lock = await late.lock('l', { ttlSeconds: 2 });
      await late.clock.wait(5_500 - late.clock.now()); // the client is paused beyond this wait, so its lock expires
      const isAborted = lock.signal.aborted;
      const { succeeded } = await late.txn().if(lock.holds).commit();
      await using next = await store.lock('l');
      return { isAborted, succeeded, isLater: next.token > lock.token };
    });
    assert.deepEqual(outcome, { isAborted: true, succeeded: false, isLater: true });
  });
});

describe('a finished run', () => {
  it('a finished run leaves no listener on a combined signal, which would leak its memory', async () => {
    const signal = await simulate({ seed: 1, members: 0, faults: [] }, async () => {
      const combined = AbortSignal.any([new AbortController().signal]);
      combined.addEventListener('abort', () => {});
      return combined;
    });
    assert.deepEqual(getEventListeners(signal, 'abort'), []);
  });
});
