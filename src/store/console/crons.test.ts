import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../test/support/until.ts';
import { open } from '../../exports/coterie.ts';
import { actionOf, visitor } from './console.fixture.ts';

const FAR = '0 0 0 1 1 * 2199';

test('a manual trigger accepts a scheduled time, and a rejected time stays in the form', async () => {
  await using store = await open(':memory:');
  const visit = visitor(() => store);
  const times: Date[] = [];
  await using _cron = await store.cron('c', FAR, ({ at }) => times.push(at));
  const action = actionOf(await visit('crons'));
  const refused = await visit(action, 'POST', '2027-03-01 03:00');
  assert.equal(refused.status, 400);
  assert.match(refused.markup, /Not triggered: the time needs a time zone.*value="2027-03-01 03:00"/s);
  const startMs = Date.now();
  for (const typed of ['2021-03-01 03:00:00 UTC', '']) assert.equal((await visit(action, 'POST', typed)).status, 303);
  const now = await until(
    () => times[1],
    () => 'two runs',
  );
  assert.deepEqual(times[0], new Date('2021-03-01T03:00Z'));
  assert.ok(now.getTime() >= startMs);
});

test('a pending retry is shown', async () => {
  await using store = await open(':memory:');
  await using _cron = await store.cron('c', FAR, assert.fail);
  await store.put('cron/c/delayed/2198-01-01T00:00:00.000000Z/trigger-1', '{"attempts":1}');
  assert.match((await visitor(() => store)('crons')).text, /retry at 2198-01-01 00:00:00 UTC/);
});
