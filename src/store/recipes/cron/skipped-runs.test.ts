// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever } from '../../../../test/support/values.ts';
import { simulate } from '../../../exports/testing.ts';
import { latestTime, parsePattern } from './cron-pattern.ts';

const EVERY_TEN_SECONDS = '*/10 * * * * *';

/** Runs a scenario whose times are seconds since the first due time of the cron `c`. No instance is alive at first. */
function scenario(body) {
  return simulate({ seed: 1, faults: [] }, async (cluster) => {
    const { store } = cluster;
    const { clock } = store;
    await clock.wait(11_000 - (clock.date().getTime() % 10_000));
    await (await store.cron('c', EVERY_TEN_SECONDS, assert.fail)).close();
    const status = async () => (await store.crons())[0];
    const firstMs = Number((await status()).nextRun);
    const seconds = (date) => (date - firstMs) / 1_000;
    const runs = [];
    await body({
      cluster,
      runs,
      status,
      until: (second) => clock.wait(firstMs + 1_000 * second - clock.date().getTime()),
      start: (machine, options, work = () => {}, pattern = EVERY_TEN_SECONDS) => {
        const record = async (run) => {
          runs.push(seconds(run.at));
          await work(run);
        };
        return cluster.connect(machine).cron('c', pattern, record, { onError() {}, ...options });
      },
      skipped: async () =>
        ((await status()).skipped ?? []).map((each) => [each.reason, seconds(each.from), seconds(each.to), each.count]),
    });
  });
}

for (const options of [{ startingDeadlineSeconds: 5 }, { startingDeadlineSeconds: 500 }, {}]) {
  test(`after an outage, the latest missed run executes and the others are recorded as skipped, with ${JSON.stringify(options)}`, () =>
    scenario(async ({ until, start, runs, skipped, status }) => {
      await until(22);
      await using _cron = await start('first', options);
      await until(25);
      assert.equal((await status()).lastRun.outcome, 'completed');
      await until(35);
      assert.deepEqual([runs, await skipped()], [[20, 30], [['missed', 0, 10, 2]]]);
    }));
}

test('the latest missed run is skipped too if it is past the starting deadline', () =>
  scenario(async ({ until, start, runs, skipped }) => {
    await until(26);
    await using _cron = await start('first', { startingDeadlineSeconds: 5 });
    await until(35);
    assert.deepEqual([runs, await skipped()], [[30], [['missed', 0, 20, 3]]]);
  }));

test('due times that pass during a run are recorded as skipped, and removed with the cron', () =>
  scenario(async ({ cluster: { store }, until, start, runs, skipped }) => {
    const cron = await start('first', {}, () => runs.length === 1 && until(25));
    await until(35);
    await cron.close();
    assert.deepEqual([runs, await skipped()], [[0, 30], [['overlap', 10, 20, 2]]]);
    await store.removeCron('c');
    assert.equal(await store.count({ prefix: 'cron/' }), 0);
  }));

test('a catch-up run keeps its time through a retry and a crash, and the next outage is caught up too', () =>
  scenario(async ({ cluster, until, start, runs, skipped }) => {
    const options = { startingDeadlineSeconds: 5, ttlSeconds: 2 };
    await until(11);
    await start('first', options, ({ attempt }) => (attempt === 1 ? assert.fail() : new Promise(() => {})));
    await until(15);
    cluster.simulation.pause('first');
    await until(41);
    await using _cron = await start('second', options);
    await until(45);
    assert.deepEqual(runs, [10, 10, 10, 40]);
    assert.deepEqual(await skipped(), [
      ['missed', 20, 30, 2],
      ['missed', 0, 0, 1],
    ]);
  }));

for (const [name, [options, pattern, expected]] of Object.entries({
  'later due times': [{}, EVERY_TEN_SECONDS, [0, 0, 0, 20]],
  'its starting deadline': [{ startingDeadlineSeconds: 2 }, EVERY_TEN_SECONDS, [0, 0, 0]],
  'a change of the pattern': [{}, '0 0 0 1 1 * 2199', [0, 0, 0]],
})) {
  for (const cause of ['deploy', 'crash']) {
    test(`a run interrupted by a ${cause} is run again, despite ${name}`, () =>
      scenario(async ({ cluster, until, start, runs, skipped }) => {
        for (const [index, each] of [EVERY_TEN_SECONDS, pattern].entries()) {
          const cron = await start(`m${index}`, { ...options, ttlSeconds: 2 }, forever, each);
          await until(12 + 8 * index);
          if (cause === 'deploy') await cron.close({ timeoutMs: 100 });
          else cluster.simulation.pause(`m${index}`);
        }
        await until(25);
        await using _cron = await start('last', options, undefined, pattern);
        await until(29);
        assert.deepEqual(runs, expected);
        assert.ok((await skipped()).every(([, from]) => from > 0));
      }));
  }
}

test('due times that pass during a run are recorded as overlap, even if a deploy interrupts the run', () =>
  scenario(async ({ until, start, skipped }) => {
    const old = await start('old', {}, forever);
    await until(12);
    await using _cron = await start('new', {}, () => until(25));
    await old.close({ timeoutMs: 100 });
    await until(26);
    assert.deepEqual(await skipped(), [['overlap', 10, 20, 2]]);
  }));

test('closing the store during a run is not reported as an error', () =>
  scenario(async ({ cluster, until }) => {
    const [store, errors] = [cluster.connect('closing'), []];
    const work = ({ signal }) => cluster.store.clock.wait(60_000, signal);
    await store.cron('c', EVERY_TEN_SECONDS, work, { onError: (error) => errors.push(error) });
    await until(1);
    await store.close();
    await until(2);
    assert.deepEqual(errors, []);
  }));

test('a run interrupted by an outage is run again with the same scheduled time', () =>
  scenario(async ({ cluster, until, start, runs, skipped }) => {
    const work = () => runs.length === 1 && until(8);
    await using _cron = await start('first', { startingDeadlineSeconds: 2, ttlSeconds: 2 }, work);
    await until(1);
    const heal = cluster.simulation.isolate((node) => node === 'first');
    await until(23);
    heal();
    await until(31);
    assert.deepEqual([runs, await skipped()], [[0, 0, 30], [['missed', 10, 20, 2]]]);
  }));

test('a run that times out is fenced and retried, and the cron goes on', () =>
  scenario(async ({ until, start, runs, status }) => {
    await assert.rejects(start('first', { timeoutMs: 0 }), /timeoutMs must be/);
    const hung = [];
    await using _cron = await start('first', { timeoutMs: 2_000 }, (run) => hung.push(run) === 1 && forever());
    await until(2.5);
    assert.match((await status()).lastRun?.error, /timed out after 2000 ms/);
    await assert.rejects(hung[0].done(), { code: 'jobTimedOut' });
    await until(11);
    assert.deepEqual(runs, [0, 0, 10]);
  }));

test('the wait for an earlier run counts neither towards the timeout nor as an overrun', () =>
  scenario(async ({ cluster: { store }, until, start, status }) => {
    const errors = [];
    const slow = await start('first', {}, () => until(45));
    await until(1);
    await using _cron = await start('second', { timeoutMs: 3_000, onError: (e) => errors.push(e) }, () => until(47));
    await store.triggerCron('c');
    await slow.close();
    await until(46);
    const { isRunning, overrunningSince } = await status();
    await until(48);
    assert.deepEqual([errors, isRunning, overrunningSince], [[], true, undefined]);
  }));

for (const kind of ['scheduled', 'made-up', 'triggered']) {
  test(`a ${kind} run is reported once it has outlasted three due times`, () =>
    scenario(async ({ cluster: { store }, until, start, status }) => {
      const third = { scheduled: 30, 'made-up': 80, triggered: 20 }[kind];
      if (kind === 'made-up') await until(55);
      await using _cron = await start('first', {}, () => until(third + 2));
      if (kind === 'triggered') await store.triggerCron('c');
      const seen = [];
      for (const offset of [-1, 1, 3]) seen.push('overrunningSince' in (await until(third + offset).then(status)));
      assert.deepEqual(seen, [false, true, false]);
    }));
}

for (const [name, patterns] of Object.entries({
  'both versions': [EVERY_TEN_SECONDS, '*/5 * * * * *'],
  'only the new version': ['*/5 * * * * *'],
})) {
  test(`with ${name} of a deploy, each due time either runs once or is recorded as skipped`, () =>
    scenario(async ({ cluster: { store }, until, start, runs, skipped }) => {
      await until(21);
      const work = () => store.clock.wait(runs.length < 4 ? 11_000 : 0);
      const crons = await Promise.all(patterns.map((pattern, index) => start(`m${index}`, {}, work, pattern)));
      await until(72);
      for (const cron of crons) await cron.close();
      const ranges = await skipped();
      assert.ok(runs.includes(20));
      for (const time of [0, 10, 20, 25, 30, 35, 40, 45, 50, 55, 60, 65, 70]) {
        const isSkipped = ranges.some(([, from, to]) => from <= time && time <= to);
        const count = runs.filter((each) => each === time).length;
        assert.equal(count, isSkipped ? 0 : 1, `${time}: ran ${runs}, skipped ${ranges.join(' ')}`);
      }
    }));
}

test('an instance that resumes from a pause during a deploy does not repeat a run of the other version', () =>
  scenario(async ({ cluster: { simulation }, until, start, runs }) => {
    await using _old = await start('old', { ttlSeconds: 2 });
    await using _new = await start('new', {}, undefined, '* * * * * *');
    await until(-5);
    simulation.pause('old');
    await until(4);
    simulation.resume('old');
    await until(12);
    assert.equal(new Set(runs).size, runs.length, `${runs}`);
  }));

test('the runs missed in a year-long outage are recorded as one range', () =>
  simulate({ seed: 1, faults: [] }, async ({ store }) => {
    await (await store.cron('c', '* * * * * *', async () => {})).close();
    const from = new Date(Number((await store.crons())[0].nextRun) - 365 * 86_400_000);
    await store.put('cron/c/body/* * * * * * UTC', JSON.stringify(from));
    const ran = Promise.withResolvers();
    await using _cron = await store.cron('c', '* * * * * *', async ({ at }) => ran.resolve(at));
    const to = new Date((await ran.promise) - 1_000);
    assert.deepEqual((await store.crons())[0].skipped, [{ from, to, count: null, reason: 'missed' }]);
  }));

test('the binary search for the latest due time agrees with iteration across daylight saving changes', () => {
  for (const [timeZone, day] of [
    ['Europe/Paris', '2026-03-28T20:00Z'],
    ['Europe/Paris', '2026-10-24T20:00Z'],
    ['Australia/Lord_Howe', '2026-04-04T11:00Z'],
  ]) {
    for (const pattern of ['*/20 * * * *', '30 2 * * *', '45 1-3 * * *']) {
      const nextTime = parsePattern(pattern, timeZone);
      const firstMs = nextTime(Date.parse(day));
      for (let dueMs = firstMs, step = 0; step < 20; step += 1) {
        const nextMs = nextTime(dueMs);
        for (const untilMs of [dueMs, nextMs - 1]) assert.equal(latestTime(nextTime, firstMs, untilMs), dueMs);
        dueMs = nextMs;
      }
    }
  }
});
