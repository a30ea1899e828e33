import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../../../test/support/until.ts';
import type { Store } from '../../../../exports/coterie.ts';
import { steppedWorker } from '../producer/debounce.fixture.ts';

const HOUR_MS = 3_600_000;

/** The part of the queue suite for `changeDelay`. */
export function changeDelayCases(current: () => Store): void {
  it('changeDelay reschedules a delayed job, and with 0 runs a job or its retry immediately', async () => {
    const queue = current().queue<string>('moved', { backoffMs: HOUR_MS });
    const a = await queue.add('a', { id: 'a/1', delayMs: HOUR_MS, priority: 2 });
    const b = await queue.add('b', { delayMs: 2 * HOUR_MS });
    assert.equal(await queue.changeDelay(a, 3 * HOUR_MS), true);
    assert.deepEqual(await Array.fromAsync(queue.list('delayed'), ({ id }) => id), [b, a]);
    assert.equal(await queue.changeDelay(a, 0), true);
    assert.partialDeepStrictEqual(await queue.get(a), { state: 'waiting', priority: 2 });
    assert.deepEqual([await queue.changeDelay(a, HOUR_MS), await queue.changeDelay('missing', 0)], [false, false]);

    await using worker = steppedWorker(queue);
    const first = await worker.next();
    assert.equal(await queue.changeDelay(a, HOUR_MS), false);
    first.fail(new Error('no'));
    await eventually(() => queue.changeDelay(a, 0), 'the retry to be stored');
    const second = await worker.next();
    second.finish();
    assert.deepEqual([second.job.attempt, await queue.result(a), await queue.changeDelay(a, 0)], [2, 'a', false]);
    assert.equal(await queue.changeDelay(b, 1), true);
    assert.equal((await worker.next()).job.id, b);
  });

  it('changeDelay keeps the order of a group', async () => {
    const queue = current().queue<number>('moved-group');
    const ids = await queue.addMany([1, 2, 3].map((value) => ({ value, group: 'g', delayMs: HOUR_MS })));
    const seen: number[] = [];
    await using _worker = queue.work((job) => void seen.push(job.value), { concurrency: 3 });
    await eventually(async () => (await queue.get(ids[0]))?.state === 'delayed', 'the first job to be admitted');
    for (const id of ids.toReversed()) assert.equal(await queue.changeDelay(id, id === ids[1] ? 1 : 0), true);
    await queue.result(ids[2]);
    assert.deepEqual(seen, [1, 2, 3]);
  });
}
