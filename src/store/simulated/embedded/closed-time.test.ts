// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { open } from '../../../exports/coterie.ts';
import { CALM, temporaryProject, texts } from '../programs.fixture.ts';
import { simulate } from '../simulate.ts';

const { file } = temporaryProject();
const HOUR_MS = 3_600_000;

/** A program that runs one script per start. A supervisor restarts it a second after each exit. */
const RUNNER = file(`import { open } from 'coterie';

  setInterval(() => {}, 1e6);
  await new Promise((resolve) => process.on('SIGUSR2', resolve));
  const store = await open('data');
  process.on('SIGTERM', () => store.close().then(() => process.exit()));
  console.log(JSON.stringify((await globalThis.closedTimeScript(store)) ?? null));`);
const RESTART_MS = 1_100;
const ENDINGS = { close: 'SIGTERM', kill: 'SIGKILL' };

async function scriptsOn(cluster) {
  const program = await cluster.start('app', RUNNER, { restart: true });
  await sleep(RESTART_MS);
  const launch = (script) => {
    globalThis.closedTimeScript = script;
    program.kill('SIGUSR2');
  };
  /** Resolves as soon as the script has run. */
  const start = async (script) => {
    const lines = texts(cluster, 'app').length;
    launch(script);
    while (texts(cluster, 'app').length === lines) await sleep(20);
    return JSON.parse(texts(cluster, 'app').at(-1));
  };
  const end = async (signal = ENDINGS.kill) => {
    program.kill(signal);
    await sleep(RESTART_MS);
  };
  const run = (script, signal?: string) => start(script).finally(() => end(signal));
  const hasKey = (signal?: string) => run(async (store) => (await store.get('key')) !== null, signal);
  return { launch, start, end, run, hasKey, simulation: cluster.simulation };
}

const withScripts = (test) => simulate(CALM, async (cluster) => test(await scriptsOn(cluster)));

function putLeased(ttlSeconds: number, { keepAlive = false, thenWaitMs = 0 } = {}) {
  return async (store) => {
    await store.put('key', '', { lease: await store.lease(ttlSeconds, { keepAlive }) });
    await sleep(thenWaitMs);
  };
}

describe('TTLs while a simulated embedded store is closed', () => {
  for (const [ending, signal] of Object.entries(ENDINGS)) {
    // A lease of 10 s is renewed every 3.3 s, and has a checkpoint only from 0.5 s until its first renewal.
    for (const [lease, script, leftMs] of [
      ['without a checkpoint yet', putLeased(10), 10_000],
      ['with a checkpoint', putLeased(10, { thenWaitMs: 4_000 }), 6_000],
      ['renewed an instant before', putLeased(10, { keepAlive: true, thenWaitMs: 10_050 }), 9_950],
      ['renewed some time before', putLeased(10, { keepAlive: true, thenWaitMs: 13_000 }), 7_000],
    ] as const) {
      it(`a lease expires on time after a ${ending}: ${lease}`, async () => {
        for (const offsetMs of [-200, 200])
          await withScripts(async ({ run, hasKey }) => {
            await run(script, signal);
            await sleep(leftMs + offsetMs - RESTART_MS);
            assert.equal(await hasKey(), offsetMs < 0);
          });
      });
    }

    it(`a key with a TTL expires on time after a ${ending}`, async () => {
      for (const offsetMs of [-200, 500])
        await withScripts(async ({ run, hasKey }) => {
          await run((store) => store.put('key', '', { ttlMs: 60_000 }).then(() => null), signal);
          await sleep(60_000 + offsetMs - RESTART_MS);
          assert.equal(await hasKey(), offsetMs < 0);
        });
    });

    it(`closed time adds up, and is counted once, over many short runs that end with a ${ending}`, () =>
      withScripts(async ({ run, hasKey }) => {
        const startMs = performance.now();
        await run(putLeased(20), signal);
        let seenMs = 0;
        while (await hasKey(signal)) seenMs = performance.now() - RESTART_MS - startMs;
        assert.ok(seenMs > 18_800 && seenMs < 20_600, `last seen after ${seenMs} ms`);
      }));
  }

  it('closed time is counted exactly once if the store is killed at any point of its startup', () =>
    withScripts(async ({ run, launch, end, hasKey }) => {
      const startMs = performance.now();
      await run(putLeased(30, { thenWaitMs: 1_000 }));
      for (let livesMs = 0; livesMs < 15; livesMs += 1) {
        launch(() => new Promise(() => {}));
        await sleep(livesMs);
        await end();
      }
      await sleep(startMs + 29_800 - performance.now());
      assert.deepEqual([await hasKey(), await hasKey()], [true, false]);
    }));

  it("a lease's TTL counts from a renewal that followed a long pause", () =>
    withScripts(async ({ start, end, hasKey, simulation }) => {
      await start(putLeased(60, { keepAlive: true }));
      simulation.pause('app', 50_000);
      await sleep(50_100);
      await end();
      await sleep(58_000);
      assert.deepEqual([await hasKey(), await hasKey()], [true, false]);
    }));

  it('closed time is zero if the clock went back, and no lease outlasts its TTL after reopening', () =>
    withScripts(async ({ run, simulation }) => {
      await run(putLeased(10, { keepAlive: true, thenWaitMs: 30_000 }));
      simulation.jumpClock('app', -HOUR_MS);
      await sleep(60_000);
      const isThere = (store, delayMs) => sleep(delayMs).then(async () => (await store.get('key')) !== null);
      assert.deepEqual(await run((store) => Promise.all([isThere(store, 9_500), isThere(store, 10_500)])), [
        true,
        false,
      ]);
    }));

  it('closed time excludes the time for which the machine slept before a lease grant', () =>
    withScripts(async ({ run, hasKey, simulation }) => {
      await run(async (store) => {
        await store.put('first', '');
        simulation.jumpClock('app', HOUR_MS);
        await putLeased(60)(store);
      });
      await sleep(58_000);
      assert.equal(await hasKey(), true);
    }));

  it('closed time excludes a clock correction while the store was open and idle', () =>
    withScripts(async ({ start, end, hasKey, simulation }) => {
      await start(putLeased(60));
      simulation.jumpClock('app', HOUR_MS);
      await sleep(3_000);
      await end();
      assert.equal(await hasKey(), true);
    }));

  it('a lease expires on time in a program that reopens its store for each request', () =>
    simulate(CALM, ({ run }) =>
      run('app', async () => {
        const startMs = performance.now();
        let store = await open('data');
        await putLeased(3)(store);
        while ((await store.get('key')) !== null) {
          await store.close();
          await sleep(50);
          store = await open('data');
        }
        const livedMs = performance.now() - startMs;
        assert.ok(livedMs >= 3_000 && livedMs < 3_400, `the key lived for ${livedMs} ms`);
      }),
    ));

  it('keys that expired while the store was closed are deleted on a full disk', () =>
    withScripts(async ({ run, hasKey, simulation }) => {
      await run(putLeased(10));
      simulation.fillDisk('app');
      await sleep(60_000);
      assert.equal(await hasKey(), false);
    }));

  it('open() waits for a stalled disk only until its signal aborts, or for a few seconds', () =>
    simulate(CALM, ({ run, simulation }) =>
      run('app', async () => {
        const leaveExpiredKey = async () => {
          const store = await open('data');
          await store.put('key', '', { ttlMs: 1_000 });
          await store.close();
          await sleep(10_000);
        };
        await leaveExpiredKey();
        simulation.stallDisk('app', 60_000);
        await assert.rejects(open('data', { signal: AbortSignal.timeout(100) }), { name: 'TimeoutError' });
        await sleep(60_000);
        await leaveExpiredKey();
        const startMs = performance.now();
        simulation.stallDisk('app', 60_000);
        await open('data');
        assert.ok(performance.now() - startMs < 10_000);
      }),
    ));

  it('a lease renewal does not wait for a stalled disk', () =>
    simulate(CALM, ({ run, simulation }) =>
      run('app', async () => {
        const lease = await (await open('data')).lease(10);
        await sleep(5_000);
        simulation.stallDisk('app', 60_000);
        await sleep(50_000);
        assert.equal(lease.signal.aborted, false);
      }),
    ));

  it('a cluster does not count closed time, even with one instance', () =>
    simulate(CALM, ({ run }) =>
      run('app', async () => {
        const options = { name: 'a', cluster: { a: 'app:2380' } };
        const store = await open('data', options);
        await store.put('key', '', { ttlMs: 10_000 });
        await store.close();
        await sleep(60_000);
        assert.notEqual(await (await open('data', options)).get('key'), null);
      }),
    ));
});
