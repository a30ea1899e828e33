// Slow: the quick run omits this file.
// Needs its own process: it captures the timers before the first simulation replaces them.
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, it } from 'node:test';
import timers, { scheduler } from 'node:timers/promises';
import { promisify } from 'node:util';
import { monotonicNow } from '../../host/time.ts';
import { simulated } from '../platform.fixture.ts';
import { outsidePrograms } from '../program.ts';

const { setTimeout: capturedSetTimeout } = globalThis;
const HOUR_MS = 3_600_000;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns the order of callbacks, none of which depends on the speed of the machine. */
async function callbackOrder(): Promise<unknown[]> {
  const log: unknown[] = [];
  await new Promise<void>((resolve) => {
    setTimeout(() => {
      log.push('first');
      clearTimeout(Number(cleared));
      setTimeout(resolve, 0);
      setImmediate((word) => log.push(word), 'immediate');
      clearImmediate(setImmediate(() => log.push('cleared')));
      void Promise.resolve().then(() => log.push('promise'));
      process.nextTick(() => log.push('tick'));
    }, 2);
    const cleared = setTimeout(() => log.push('cleared'), 2);
  });
  await new Promise<void>((resolve) => {
    let count = 0;
    const timer = setTimeout(() => (++count < 3 ? timer.refresh() : resolve()), 1);
  });
  await new Promise<void>((resolve) => {
    const interval = setInterval(function (this: NodeJS.Timeout) {
      if (log.push(this === interval) > 6) resolve(void interval.close());
    }, 1);
  });
  return log;
}

describe('time in a simulated program', () => {
  it('runs callbacks in the order of Node', async () => {
    const expected = ['first', 'tick', 'promise', 'immediate', true, true, true];
    assert.deepEqual(await simulated(callbackOrder), expected);
  });

  it('fires timers with equal delays in creation order, before the immediates that they start', async () => {
    await simulated(async () => {
      const log: string[] = [];
      for (const name of 'abc') setTimeout(() => log.push(name) && setImmediate(() => log.push('!')), 5);
      await sleep(6);
      assert.equal(log.join(''), 'abc!!!');
    });
  });

  it('advances every clock by the delay of every kind of timer', async () => {
    const waits: ((ms: number) => Promise<unknown>)[] = [
      sleep,
      (ms) => new Promise((resolve) => capturedSetTimeout(resolve, ms)),
      (ms) => promisify(setTimeout)(ms),
      (ms) => timers.setTimeout(ms),
      (ms) => scheduler.wait(ms),
      (ms) => Array.fromAsync([ms / 2, ms / 2], sleep),
      (ms) =>
        assert.rejects(timers.setTimeout(HOUR_MS, 0, { signal: AbortSignal.timeout(ms) }), { name: 'AbortError' }),
      async (ms) => {
        for await (const _ of timers.setInterval(ms)) break;
      },
    ];
    const read = (): number[] => [
      ...[Date.now(), Date.parse(new Date().toISOString()), performance.now(), process.uptime() * 1e3],
      ...[Number(process.hrtime.bigint()) / 1e6, process.hrtime()[0] * 1e3],
    ];
    await simulated(async ({ store }) => {
      for (const wait of waits) {
        const before = read();
        await wait(60_000);
        for (const [index, ms] of read().entries()) assert.equal(Math.round((ms - Number(before[index])) / 10), 6_000);
        assert.equal(Date.now(), store.clock.date().getTime());
      }
    });
  });

  it('restarts a timer that has fired, in the async context of the program', async () => {
    const storage = new AsyncLocalStorage<string>();
    await simulated(async () => {
      const seen: unknown[] = [];
      const timer = storage.run('a', () => setTimeout(() => seen.push(storage.getStore()), 10));
      await sleep(20);
      storage.run('b', () => timer.refresh());
      await sleep(20);
      assert.deepEqual(seen, ['a', 'b']);
    });
  });

  it('Date behaves normally, and date formatting defaults to the virtual time', async () => {
    const outside = new Date();
    const inside = await simulated(async () => {
      class Stamp extends Date {}
      assert.ok(outside instanceof Date && outside.constructor === Date && new Stamp() instanceof Stamp);
      assert.equal(new Stamp().getTime(), Date.now());
      assert.equal(Date(), new Date().toString());
      assert.equal(new Intl.DateTimeFormat('en', { timeZone: 'UTC' }).format(), '1/1/2026');
      assert.ok(Math.abs(performance.timeOrigin + performance.now() - Date.now()) < 1);
      performance.mark('start');
      await sleep(5_000);
      assert.equal(Math.round(performance.measure('wait', 'start').duration / 10), 500);
      assert.equal(performance.getEntries().length, 2);
      return new Date();
    });
    assert.equal(inside.constructor, Date);
    assert.deepEqual(performance.getEntriesByName('start'), []);
  });

  it('lets time pass in an endless chain of immediates and in a busy wait, but not in a short chain', async () => {
    await simulated(async () => {
      const startMs = performance.now();
      for (let step = 0; step < 500; step += 1) await timers.setImmediate();
      assert.equal(performance.now(), startMs);
      let spins = 0;
      let immediate = setImmediate(function spin() {
        assert.ok(++spins < 100_000, 'time stands still in a chain of immediates');
        immediate = setImmediate(spin);
      });
      await sleep(5);
      clearImmediate(immediate);
      const last = immediate;
      await sleep(5);
      assert.equal(immediate, last);
      const endMs = Date.now() + 20;
      for (let reads = 0; Date.now() < endMs; reads += 1) assert.ok(reads < 1e6, 'time stands still in a busy wait');
    });
  });

  it('drops the timers of a crashed machine and of a finished run', async () => {
    const countTimers = (): number => process.getActiveResourcesInfo().filter((type) => type === 'Timeout').length;
    const before = countTimers();
    let ticks = 0;
    await simulated(async ({ run, simulation }) => {
      ticks = 0;
      setInterval(() => {}, 1_000);
      await run('web', async () => void setInterval(() => (ticks += 1), 100));
      await sleep(250);
      simulation.crash('web');
      await sleep(1_000);
    });
    assert.equal(ticks, 2);
    assert.equal(countTimers(), before);
  });

  it('does not affect the clock of real stores in the same process', async () => {
    const before = monotonicNow();
    await simulated(async () => {
      await sleep(500_000);
      monotonicNow();
    });
    assert.ok(monotonicNow() - before < 500_000);
  });

  it('stamps events and files with virtual time', async () => {
    await simulated(async () => {
      await sleep(HOUR_MS / 10);
      const event = new Event('tick');
      const [stamp, nowMs] = [event.timeStamp, performance.now()];
      assert.equal(new File([], 'a', { type: 'text/plain' }).lastModified, Date.now());
      assert.equal(new File([], 'a', { lastModified: 5 }).lastModified, 5);
      await sleep(10);
      assert.deepEqual([stamp, event.timeStamp], [nowMs, nowMs]);
    });
  });

  it("ignores the test's fake timers, and leaves them installed", async (t) => {
    t.mock.timers.enable({ now: 5 });
    const fake = setTimeout;
    const year = await simulated(async () => {
      outsidePrograms(() => Object.assign(globalThis, { setTimeout })); // as Vitest does around its own timers
      await sleep(1_000);
      await timers.setTimeout(1_000);
      return new Date().getUTCFullYear();
    });
    assert.deepEqual([year, Date.now(), setTimeout], [2026, 5, fake]);
    t.mock.timers.reset();
    assert.equal((await import('node:timers')).setTimeout, capturedSetTimeout);
  });
});
