import assert from 'node:assert/strict';
import { it } from 'node:test';
import { until } from '../../../../../test/support/until.ts';
import { NonRetryableError, type Store } from '../../../../exports/coterie.ts';

const HOUR_MS = 3_600_000;
const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };

/** The part of the queue suite for the calls that take a group. */
export function groupControlCases(current: () => Store): void {
  it('list, counts and drain cover the jobs of one group in every state, and no others', async () => {
    const queue = current().queue<string>('by-group', { groupConcurrency: 3, backoffMs: HOUR_MS });
    const groups = ['a', 'a/b', 'a:0_', 'ab', 'ä €', 7] as string[];
    const release = Promise.withResolvers<void>();
    const values = ['failed', 'active', 'retry', 'later', 'blocked 1', 'blocked 2'];
    for (const group of groups)
      await queue.addMany(values.map((value) => ({ value, group, delayMs: value === 'later' ? HOUR_MS : 0 })));
    await queue.add('plain', { delayMs: HOUR_MS });
    const handler = async ({ value }) => {
      if (value === 'active') return await release.promise;
      throw value === 'failed' ? new NonRetryableError('no') : new Error('again');
    };
    await using _worker = queue.work(handler, { concurrency: 20, onError() {} });
    try {
      const isSettled = async () => {
        const { delayed, active, failed } = await queue.counts();
        return (delayed === 13 && active === 6 && failed === 6) || undefined;
      };
      await until(isSettled, () => 'the jobs to reach their states');
      for (const group of groups) {
        const list = (state, options = {}) =>
          Array.fromAsync(queue.list(state, { group, ...options }), (job) => job.value);
        assert.deepEqual(await queue.counts({ group }), { waiting: 2, delayed: 2, active: 1, failed: 1 });
        assert.deepEqual(await list('waiting'), ['blocked 1', 'blocked 2']);
        assert.deepEqual(await list('waiting', { limit: 1 }), ['blocked 1']);
        assert.deepEqual((await list('delayed')).sort(), ['later', 'retry']);
        assert.deepEqual([await list('active'), await list('failed')], [['active'], ['failed']]);
        assert.equal(await queue.drain({ group }), 4);
        assert.deepEqual(await queue.counts({ group }), { ...EMPTY, active: 1, failed: 1 });
      }
      assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 1, active: 6, failed: 6 });
      assert.deepEqual([await queue.counts({ group: 'none' }), await queue.drain({ group: 'none' })], [EMPTY, 0]);
    } finally {
      release.resolve();
    }
  });

  it('a paused group holds back only its own jobs, and its pause is independent of that of the queue', async () => {
    const queue = current().queue<string>('paused-group');
    const group = 'a/ü:1';
    await queue.pause({ group });
    await queue.pause();
    await queue.resume();
    assert.deepEqual([await queue.isPaused({ group }), await queue.isPaused({ group: 'a' })], [true, false]);
    assert.deepEqual([await Array.fromAsync(queue.pausedGroups()), await queue.isPaused()], [[group], false]);
    const held = await queue.addMany(['first', 'second'].map((value) => ({ value, group })));
    // More groups than fit into one dispatch step, if each needs two compares.
    const others = Array.from({ length: 120 }, (_, at) => ({ value: 'other', group: `${group}${at}` }));
    const last = await queue.addMany([...others, { value: 'other' }]);
    const [started, errors] = [[], []];
    const onError = (error) => errors.push(error);
    await using _worker = queue.work(({ value }) => void started.push(value), { concurrency: 200, onError });
    await Promise.all(last.map((id) => queue.result(id)));
    assert.deepEqual([new Set(started.splice(0)), errors], [new Set(['other']), []]);

    await queue.pause();
    await queue.resume({ group });
    assert.deepEqual([await queue.isPaused(), await Array.fromAsync(queue.pausedGroups())], [true, []]);
    await queue.resume();
    await queue.result(held[1]);
    assert.deepEqual(started, ['first', 'second']);
  });

  it('an undefined group option never selects the whole queue', async () => {
    const queue = current().queue('unset-group');
    await queue.add(1);
    for (const group of [undefined, '', null, {}, '_coterie/debounce/key'] as string[]) {
      for (const call of ['drain', 'pause', 'resume', 'isPaused', 'counts'])
        await assert.rejects(queue[call]({ group }), { code: 'invalidArgument', message: /group/ });
      assert.throws(() => queue.list('waiting', { group }), { code: 'invalidArgument' });
    }
    assert.deepEqual([await queue.counts(), await queue.isPaused()], [{ ...EMPTY, waiting: 1 }, false]);
  });
}
