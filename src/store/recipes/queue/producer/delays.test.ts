// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calm } from '../../../client/calm.fixture.ts';
import { withOwnDispatcher } from '../dispatch/placement.fixture.ts';

async function anHourAhead(t, { clock }, action) {
  const date = clock.date.bind(clock);
  const { mock } = t.mock.method(clock, 'date', () => new Date(date().getTime() + 3_600_000));
  await action();
  mock.restore();
}

for (const group of [undefined, 'g']) {
  const kind = group === undefined ? 'without a group' : 'in a group';

  test(`delays, backoffs and retryAfter last their nominal time after a fast clock is corrected, ${kind}`, (t) =>
    calm(async ({ store }) => {
      const { clock } = store;
      await anHourAhead(t, store, () => store.queue('other').add(0));
      const queue = store.queue('q', { backoffMs: 2_000 });
      const times = [clock.now()];
      const id = await queue.add(1, { delayMs: 2_000, group });
      assert.ok((await queue.get(id)).addedAt <= clock.date());
      const handler = async (job) => {
        times.push(clock.now());
        if (times.length === 2) throw new Error('no');
        if (times.length === 3) await job.retryAfter(2_000);
      };
      await using _worker = queue.work(handler, { onError: () => {} });
      await clock.wait(10_000);
      const seconds = times.slice(1).map((ms, index) => Math.round((ms - times[index]) / 1_000));
      assert.deepEqual(seconds, [2, 2, 2]);
    }));

  test(`a producer's jobs keep their order when its clock is set back, ${kind}`, (t) =>
    calm(async ({ store }) => {
      const queue = store.queue('q');
      const add = (ids, delayMs) => queue.addMany([...ids].map((id) => ({ value: 0, id, group, delayMs })));
      await add('ih');
      await anHourAhead(t, store, () => add('gf'));
      await add('ed');
      await add('cba', 5_000);
      const seen = [];
      await using _worker = queue.work((job) => void seen.push(job.id));
      await store.clock.wait(10_000);
      assert.equal(seen.join(''), 'ihgfedcba');
    }));
}

for (const options of [{}, { priority: 3 }, { priority: -3 }]) {
  test(`retryAfter does not starve a producer whose clock was ahead, with ${JSON.stringify(options)}`, (t) =>
    calm(async ({ store, connect }) => {
      const queue = store.queue('q');
      for (let count = 0; count < 6; count += 1) await queue.add('polls', options);
      await anHourAhead(t, store, () => queue.add('ends', options));
      const id = await queue.add('ends', options);
      const poll = (job) => store.clock.wait(100).then(() => job.retryAfter(50));
      await using _worker = connect('worker')
        .queue('q')
        .work((job) => job.value === 'polls' && poll(job));
      await store.clock.wait(2_000);
      assert.equal((await queue.get(id)).state, 'completed');
    }));
}

for (const kind of ['released', 'grouped']) {
  test(`${kind} jobs do not starve the other jobs of a process whose clock was ahead`, (t) =>
    calm(async ({ store }) => {
      const queue = store.queue('q');
      await anHourAhead(t, store, () => store.queue('other').add(0));
      const grouped = Array.from({ length: 60 }, (_, n) => ({ value: kind, group: n % 4 }));
      await queue.addMany(kind === 'grouped' ? grouped : Array(3).fill({ value: kind }));
      const id = await queue.add('other');
      const handler = (job) => store.clock.wait(100).then(() => job.value === 'released' && job.release());
      await using _worker = queue.work(handler);
      await store.clock.wait(2_000);
      assert.equal((await queue.get(id)).state, 'completed');
    }));
}

test('a delay may be negative or have a fraction, but must be a finite number', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await queue.add('a');
    await queue.add('b', { delayMs: -60_000.5 });
    await queue.addMany([{ value: 'c', delayMs: 2_000.0001 }]);
    assert.partialDeepStrictEqual(await queue.counts(), { waiting: 2, delayed: 1 });
    for (const delayMs of [Number.NaN, Number.NEGATIVE_INFINITY, '5', null, 1e15])
      await assert.rejects(queue.add('x', { delayMs }), { code: 'invalidArgument' });
    const seen = [];
    await using _worker = queue.work((job) => seen.push(job.value + job.attempt) === 3 && job.retryAfter(-5.5));
    await store.clock.wait(5_000);
    assert.deepEqual(seen, ['a1', 'b1', 'c1', 'c1']);
  }));

test('a job that calls retryAfter is not starved by a backlog after a producer with a fast clock has added a job', (t) =>
  calm(async ({ store, connect }) => {
    const [queue, producer] = [store.queue('q'), connect('producer')];
    await anHourAhead(t, producer, () => producer.queue('q').add('other'));
    const [id] = await queue.addMany(['postponed', 'other', 'other'].map((value) => ({ value })));
    let runs = 0;
    await using _worker = queue.work(async (job) => {
      if (job.value === 'other') return store.clock.wait(100).then(() => queue.add('other'));
      runs += 1;
      if (runs < 3) await job.retryAfter(50);
    });
    await store.clock.wait(3_000);
    assert.equal((await queue.get(id)).state, 'completed');
  }));

test('jobs, retries and crons that became due while the machine slept start within a minute', (t) =>
  calm(async ({ store }) => {
    const started = [];
    const queue = withOwnDispatcher(store).queue('q', { backoffMs: 3_000_000 });
    await queue.add('delayed', { delayMs: 3_000_000 });
    await queue.add('grouped', { delayMs: 3_000_000, group: 'g' });
    await queue.add('retried');
    const handler = ({ value, attempt }) => {
      if (value === 'retried' && attempt === 1) throw new Error('no');
      started.push(value);
    };
    await using _worker = queue.work(handler, { onError: () => {} });
    const minute = (store.clock.date().getUTCMinutes() + 50) % 60;
    await using _cron = await store.cron('hourly', `${minute} * * * *`, () => void started.push('cron'), {
      timeZone: 'UTC',
    });
    await store.clock.wait(5_000);
    assert.deepEqual(started, []);
    await anHourAhead(t, store, () => store.clock.wait(60_000));
    assert.deepEqual(started.sort(), ['cron', 'delayed', 'grouped', 'retried']);
  }));
