/** The calls that take a group, on a member whose NOSPACE alarm is raised. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, PATIENCE_MS } from '../../../../../test/support/until.ts';
import { connect } from '../../../../exports/coterie.ts';
import { serveMember } from '../../../server/served.fixture.ts';

const HOUR_MS = 3_600_000;

test('a group can be listed, counted, drained and resumed on a full store, and runs once there is space', async () => {
  await using served = await serveMember();
  await using store = connect(served.address);
  const setFull = (raised: boolean) =>
    served.member.call({ type: 'setAlarm', member: 1n, raised }, { timeoutMs: PATIENCE_MS });
  const queue = store.queue<string>('q');
  const started: string[] = [];
  await using _worker = queue.work(({ value }) => void started.push(value), { onError() {} });
  await queue.pause({ group: 'paused' });
  const held = await queue.addMany(['first', 'second'].map((value) => ({ value, group: 'paused' })));
  const group = 'drained';
  await queue.addMany([
    { value: 'later', group, delayMs: HOUR_MS },
    { value: 'blocked', group },
  ]);
  await eventually(async () => (await queue.counts()).delayed === 1, 'the admission of the delayed job');

  await setFull(true);
  await assert.rejects(queue.pause({ group }), { code: 'noSpace' });
  assert.deepEqual(await queue.counts({ group }), { waiting: 1, delayed: 1, active: 0, failed: 0 });
  assert.deepEqual(await Array.fromAsync(queue.list('waiting', { group }), ({ value }) => value), ['blocked']);
  assert.equal(await queue.drain({ group }), 2);
  await queue.resume({ group: 'paused' });
  assert.deepEqual(await Array.fromAsync(queue.pausedGroups()), []);

  await setFull(false);
  await Promise.all(held.map((id) => queue.result(id)));
  assert.deepEqual(started, ['first', 'second']);
});
