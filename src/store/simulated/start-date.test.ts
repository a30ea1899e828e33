// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { simulate } from '../../exports/testing.ts';

const START = '2031-01-31T23:59:00.000Z';
const CALM = { seed: 1, faults: [] };

test('startDate sets the date of every machine, also in setup and after a crash', async () => {
  const minutes: string[] = [];
  const note = (date: Date): void => void minutes.push(date.toISOString().slice(0, 16));
  await simulate({ ...CALM, startDate: START, setup: () => note(new Date()) }, async (cluster) => {
    note(cluster.connect('client').clock.date());
    await cluster.run('service', async () => note(new Date()));
    cluster.simulation.crash('service');
    cluster.simulation.restart('service');
    await cluster.store.clock.wait(1_000);
  });
  assert.deepEqual(minutes, new Array(4).fill('2031-01-31T23:59'));
});

test('startDate is a Date of any realm, a time with its zone, or a day in UTC', async () => {
  const dates = [
    new Date('2031-02-01'),
    runInNewContext('new Date("2031-02-01")'),
    '2031-02-01T01:00+01',
    '2031-02-01',
  ];
  for (const startDate of dates)
    assert.equal(await simulate({ ...CALM, members: 0, startDate }, async () => Date.now()), Date.UTC(2031, 1));
  assert.equal(await simulate({ ...CALM, members: 0 }, async () => Date.now()), Date.UTC(2026, 0));
});

test('a startDate that is invalid, or depends on the local time zone, is rejected', async () => {
  for (const startDate of [
    new Date(Number.NaN),
    new Date(0),
    '2031-02-01T00:00',
    '2031-02-30',
    '2200-01-01',
    '',
    5,
    null,
  ])
    await assert.rejects(simulate({ startDate } as never, assert.fail), {
      code: 'invalidArgument',
      message: /startDate/,
    });
});

test('jobs run in the first and the last year that startDate accepts', async () => {
  for (const startDate of ['1971-01-01', '2199-12-31T23:59:59Z']) {
    await simulate({ seed: 1, faultKinds: ['clocks'], startDate }, async ({ store, connect }) => {
      await using _worker = connect('worker')
        .queue<number>('q')
        .work(({ value }) => value);
      const queue = store.queue<number>('q');
      assert.equal(await queue.result(await queue.add(7, { delayMs: 2_000 })), 7);
    });
  }
});

test('the line that reproduces a failure has startDate as text, also for a fault point', async () => {
  for (const options of [CALM, { faultPoints: true }]) {
    const failing = simulate({ ...options, startDate: new Date(START), shrink: false }, async ({ store, run }) => {
      await run('service', async (own) => own.increment('n').catch(() => own.increment('n')));
      assert.ok('faultPoints' in options && (await store.get('n'))?.valueText === '1');
    });
    await assert.rejects(failing, { message: new RegExp(`to reproduce: simulate\\(\\{.*startDate: "${START}"`) });
  }
});
