// Slow: the quick run omits this file.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { simulate } from '../../../exports/testing.ts';
import { timesOf } from '../../api/calls/cron-times.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

const EVERY_SECOND = ['* * * * * *'];
const DEPLOYS = {
  'a rare pattern to a frequent one': [['0 3 1 1 *'], EVERY_SECOND],
  'a frequent pattern to a rare one': [EVERY_SECOND, ['0 3 1 1 *']],
  'another time zone': [EVERY_SECOND, ['* * * * * *', { timeZone: 'Europe/Paris' }]],
  'a pattern with some of the same times': [['*/2 * * * * *'], ['*/3 * * * * *']],
};
const PERIODS = { '* * * * * *': 1, '*/2 * * * * *': 2, '*/3 * * * * *': 3 };

for (const [what, versions] of Object.entries(DEPLOYS)) {
  for (const survivor of [1, 0]) {
    test(`a deploy from ${what}${survivor === 0 ? ', rolled back,' : ''} runs each due time once`, async () => {
      for (const seed of [1, 2]) {
        await simulate({ seed, faults: [] }, async (cluster) => {
          const { clock } = cluster.store;
          const second = () => Math.floor(clock.date().getTime() / 1_000);
          const runs = [];
          const work = async ({ at }) => void runs.push(at.getTime() / 1_000);
          const start = ([pattern, options], index) => cluster.connect(`m${index}`).cron('c', pattern, work, options);
          const workers = await Promise.all(versions.map(start));
          const from = second() + 1;
          await clock.wait(7_000 + 430 * seed);
          await workers[1 - survivor].close();
          await clock.wait(8_000);
          await workers[survivor].close();
          assert.equal(new Set(runs).size, runs.length, `seed ${seed}: ${runs}`);
          const period = PERIODS[versions[survivor][0]];
          for (let due = from; due < second(); due += 1) {
            if (due % period === 0) assert.ok(runs.includes(due), `seed ${seed}: ${due} is not in ${runs}`);
          }
          assert.ok((await cluster.store.count({ prefix: 'cron/c/claims/' })) <= 3);
        });
      }
    });
  }
}

test('a cron whose keys are deleted schedules itself again', async () => {
  await simulate({ seed: 1, faults: [] }, async ({ store }) => {
    let runs = 0;
    await using _cron = await store.cron('c', '* * * * * *', async () => void runs++);
    await store.clock.wait(2_500);
    await store.delete({ prefix: 'cron/' });
    runs = 0;
    await store.clock.wait(5_000);
    assert.ok(runs >= 4, `${runs} runs`);
  });
});

test('a run that an old version started but did not finish is completed by the new version', async () => {
  await simulate({ seed: 1, faults: [] }, async (cluster) => {
    const begun = Promise.withResolvers();
    const old = cluster.connect('old');
    await old.cron('c', '0 * * * * *', (run) => new Promise(() => begun.resolve(run)), { ttlSeconds: 2 });
    const { at } = await begun.promise;
    cluster.simulation.pause('old');
    const again = Promise.withResolvers();
    await using _new = await cluster.store.cron('c', '*/30 * * * * *', async (run) => again.resolve(run));
    const run = await again.promise;
    assert.deepEqual([run.at, run.attempt], [at, 2]);
  });
});

test('a pattern that never fires is reported', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  for (const pattern of ['0 0 30 2 *', '0 0 0 1 1 * 2020']) await (await store.cron('c', pattern, assert.fail)).close();
  assert.deepEqual(
    warnings.map(({ code }) => code),
    ['cronNeverRuns', 'cronNeverRuns'],
  );
  assert.match(warnings[0].message, /cron "c" will never run.*'0 0 30 2 \*'/);
});

test('an ambiguous time zone or pattern is rejected, and the common forms are accepted', async () => {
  await using store = await open(':memory:');
  const start = async (pattern, timeZone) => (await store.cron('c', pattern, () => {}, { timeZone })).close();
  for (const zone of ['', ' ', 'BST', 'ist', 'EST', 'PST', 'ART', 'CEST', 'Atlantis'])
    await assert.rejects(start('0 3 * * *', zone), { code: 'invalidArgument' }, zone);
  for (const pattern of [
    '0 12 * * ? *',
    '0 12 ? * 2 *',
    '0 0 12 ? * 2',
    '0 0 12 ? * MON,6',
    '? 3 * * *',
    '0 3:00 * * *',
  ])
    await assert.rejects(start(pattern), { code: 'invalidArgument' }, pattern);
  assert.deepEqual(await store.crons(), []);
  for (const zone of ['UTC', 'GMT', 'CET', 'Europe/London', 'Asia/Kolkata', 'US/Pacific', 'Japan', 'Etc/UTC', '+01'])
    await start('0 3 * * *', zone);
  for (const pattern of [
    '0 0 12 * * ?',
    '0 0 12 ? * MON#2',
    '0 3 ? * 1',
    '0 0 12 * * 1',
    '@daily',
    '2199-01-01T00:00:00',
  ])
    await start(pattern);
});

test('a schedule stored by an earlier release keeps its times, even if cron() now rejects its pattern', () => {
  assert.equal(timesOf('0 12 * * ? * UTC')(0), 12 * 60_000);
  assert.equal(timesOf('0 12 * * * BST')(Date.UTC(2026, 0)), Date.UTC(2026, 0, 1, 6));
});

test('a second cron with the same name is rejected until the first is closed or fails to start', async () => {
  await using store = await open(':memory:');
  const start = (view, pattern = '0 3 1 1 *') => view.cron('c', pattern, () => {});
  const inUse = { code: 'invalidArgument', message: /cron "c" is already open/ };
  await assert.rejects(start(store, 'at noon'), /invalid cron pattern/);
  const starting = start(store);
  await assert.rejects(start(store), inUse);
  const first = await starting;
  await assert.rejects(start(store, '0 4 1 1 *'), inUse);
  await using _ofTenant = await start(store.namespace('tenant/'));
  const closing = first.close();
  await using _second = await start(store);
  await closing;
  await assert.rejects(start(store), inUse);
});

test('onError gets the error of a run', async () => {
  await simulate({ seed: 1, faults: [] }, async ({ store }) => {
    const { promise, resolve } = Promise.withResolvers();
    const onError = (error, run) => resolve([error, run.attempt, run.at instanceof Date]);
    await using _cron = await store.cron('c', '* * * * * *', () => Promise.reject('broken'), { onError });
    assert.deepEqual(await promise, ['broken', 1, true]);
  });
});

test('runs of the old and new version of a cron do not overlap during a deploy', async () => {
  await simulate({ seed: 1, faults: [] }, async (cluster) => {
    const events = [];
    const start = (pattern, machine) => {
      const store = cluster.connect(machine);
      return store.cron('c', pattern, async () => {
        events.push(`start ${machine}`);
        await store.clock.wait(2_500);
        events.push('end');
      });
    };
    const workers = [await start('* * * * * *', 'old'), await start('*/2 * * * * *', 'new')];
    await cluster.store.clock.wait(20_000);
    for (const worker of workers) await worker.close();
    assert.match(events.join(), /^(start \w+,end,?)+$/);
    assert.ok(events.includes('start new'));
  });
});
