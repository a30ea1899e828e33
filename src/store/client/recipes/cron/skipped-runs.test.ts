import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../exports/testing.ts';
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
  test(`after an outage the latest time runs and the others are recorded, with ${JSON.stringify(options)}`, () =>
    scenario(async ({ until, start, runs, skipped, status }) => {
      await until(22);
      await using _cron = await start('first', options);
      await until(25);
      assert.equal((await status()).lastRun.outcome, 'completed');
      await until(35);
      assert.deepEqual([runs, await skipped()], [[20, 30], [['missed', 0, 10, 2]]]);
    }));
}

test('the latest time is skipped too if it is past the deadline', () =>
  scenario(async ({ until, start, runs, skipped }) => {
    await until(26);
    await using _cron = await start('first', { startingDeadlineSeconds: 5 });
    await until(35);
    assert.deepEqual([runs, await skipped()], [[30], [['missed', 0, 20, 3]]]);
  }));

test('times that pass during a run are recorded, and removed with the cron', () =>
  scenario(async ({ cluster: { store }, until, start, runs, skipped }) => {
    const cron = await start('first', {}, () => runs.length === 1 && until(25));
    await until(35);
    await cron.close();
    assert.deepEqual([runs, await skipped()], [[0, 30], [['overlap', 10, 20, 2]]]);
    await store.removeCron('c');
    assert.equal(await store.count({ prefix: 'cron/' }), 0);
  }));

test('a made-up run keeps its time through a retry and a crash, and the next outage is made up too', () =>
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

for (const [name, patterns] of Object.entries({
  'both versions': [EVERY_TEN_SECONDS, '*/5 * * * * *'],
  'only the new version': ['*/5 * * * * *'],
})) {
  test(`with ${name} of a deploy, each time either runs once or is recorded`, () =>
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

test('an instance that returns during a deploy does not repeat a time that the other version has run', () =>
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

test('an outage of a year is one record', () =>
  simulate({ seed: 1, faults: [] }, async ({ store }) => {
    await (await store.cron('c', '* * * * * *', async () => {})).close();
    const from = new Date(Number((await store.crons())[0].nextRun) - 365 * 86_400_000);
    await store.put('cron/c/body/* * * * * * UTC', JSON.stringify(from));
    const ran = Promise.withResolvers();
    await using _cron = await store.cron('c', '* * * * * *', async ({ at }) => ran.resolve(at));
    const to = new Date((await ran.promise) - 1_000);
    assert.deepEqual((await store.crons())[0].skipped, [{ from, to, count: null, reason: 'missed' }]);
  }));

test('the search for the latest time agrees with iteration when the clocks change', () => {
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
