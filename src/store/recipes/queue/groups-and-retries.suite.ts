import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { it } from 'node:test';
import { NonRetryableError, type Store } from '../../../exports/coterie.ts';

const QUIET = { onError: () => {} };

/** The part of the queue suite for groups, dead letters, retries and ids. */
export function groupAndRetryCases(current: () => Store): void {
  it("dead letters preserve their jobs' groups and order, even when a full batch fails together", async () => {
    const store = current();
    const queue = store.queue<number>('doomed', { attempts: 1, deadLetter: 'undo', groupConcurrency: 2 });
    const ids = await queue.addMany(Array.from({ length: 100 }, (_, value) => ({ value, group: `g/${value % 50}` })));
    const [failed, undone, errors] = [[], [], []];
    const [allStarted, allUndone] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const fail = async ({ group, value }) => {
      if (failed.push({ group, value }) === ids.length) allStarted.resolve();
      await allStarted.promise;
      throw new Error('no');
    };
    await using _failing = queue.work(fail, { concurrency: 100, onError: (error, job) => job ?? errors.push(error) });
    const undo = ({ group, value }) => void (undone.push({ group, value }) === ids.length && allUndone.resolve());
    await using _undoing = store.queue('undo').work(undo, { concurrency: 100 });
    await allUndone.promise;
    const byGroup = (jobs) => Map.groupBy(jobs, ({ group }) => group);
    assert.deepEqual([byGroup(undone), errors], [byGroup(failed), []]);
    const revisions = await Array.fromAsync(store.range({ prefix: 'queue/doomed/x/failed/' }), (kv) => kv.modRevision);
    assert.ok(new Set(revisions).size < 10, 'the store has refused the batch');
  });

  it('the jobs of a group run one at a time in order, through retries, and past failed and cancelled jobs', async () => {
    const store = current();
    const queue = store.queue<string>('groups', { backoffMs: 20 });
    const group = 'customer/7: é';
    await queue.add('retried', { group });
    await store.commit({
      success: [queue.adds('hopeless', { group, id: 'h' }), queue.adds('late', { group, delayMs: 30 })],
    });
    const [cancelled = '', last = ''] = await queue.addMany(['cancelled', 'last'].map((value) => ({ value, group })));
    assert.equal((await queue.counts()).waiting, 5);
    assert.partialDeepStrictEqual(await queue.get(last), { state: 'waiting', group });
    const listed = await Array.fromAsync(queue.list('waiting'), ({ value }) => value);
    assert.deepEqual(listed, ['retried', 'hopeless', 'late', 'cancelled', 'last']);
    assert.equal(await queue.cancel(cancelled), true);
    const seen: string[] = [];
    const handler = async ({ value, attempt }) => {
      seen.push(value);
      if (value === 'retried' && attempt === 1) throw new Error('once');
      if (value === 'hopeless' && !seen.includes('last')) throw new NonRetryableError('no');
    };
    const workers = [1, 2].map(() => queue.work(handler, { ...QUIET, concurrency: 3 }));
    await queue.result(last);
    assert.equal(await queue.retry('h'), 1);
    await queue.result('h');
    await Promise.all(workers.map((worker) => worker.close()));
    assert.deepEqual(seen, ['retried', 'retried', 'hopeless', 'late', 'last', 'hopeless']);
    await assert.rejects(queue.add('x', { group, priority: 1 }), { code: 'invalidArgument', message: /priority/ });
  });

  it('a group runs up to its concurrency, and its backlog does not delay another group', async () => {
    const queue = current().queue<number>('wide-groups', { groupConcurrency: 2 });
    const ids = await queue.addMany(Array.from({ length: 120 }, (_, value) => ({ value, group: 'big' })));
    const started: number[] = [];
    const gate = Promise.withResolvers<void>();
    const [second, third] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const handler = async ({ value }) => {
      if (value < 0) return;
      started.push(value);
      if (started.length === 2) second.resolve();
      if (started.length === 3) third.resolve();
      await gate.promise;
    };
    await using _worker = queue.work(handler, { concurrency: 10 });
    // otherwise a failed assertion would block the worker's close forever
    using _opened = { [Symbol.dispose]: gate.resolve };
    await second.promise;
    await queue.result(await queue.add(-1, { group: 'small' }));
    assert.deepEqual(started, [0, 1]);
    assert.equal(await queue.cancel(ids[0] ?? ''), true);
    await third.promise;
    assert.deepEqual(started, [0, 1, 2]);
  });

  it('a permanently failed job is added to the dead-letter queue', async () => {
    const store = current();
    const queue = store.queue<string>('mortal-mail', { attempts: 2, backoffMs: 0, deadLetter: 'refunds' });
    const ids = await queue.addMany([{ value: 'throws' }, { value: 'hangs', timeoutMs: 20 }]);
    const handler = ({ value }) => (value === 'throws' ? Promise.reject(new Error('no')) : new Promise<void>(() => {}));
    await using _worker = queue.work(handler, QUIET);
    for (const id of ids) await assert.rejects(queue.result(id), { code: 'jobFailed' });
    const letters = await Array.fromAsync(store.queue('refunds').list('waiting'));
    assert.deepEqual(
      letters.map(({ value, deadLetterOf }) => [value, deadLetterOf]),
      [
        ['throws', { queue: 'mortal-mail', id: ids[0], error: 'no' }],
        ['hangs', { queue: 'mortal-mail', id: ids[1], error: `job '${ids[1]}' timed out after 20 ms` }],
      ],
    );
    const [status] = await store.queues({ prefix: 'mortal-mail' });
    assert.deepEqual([status?.counts.failed, status?.lastFailedAt instanceof Date], [2, true]);
    await assert.rejects(queue.discard(undefined), { code: 'invalidArgument', message: /without an argument/ });
    assert.equal(await queue.discard(), 2);
  });

  it('retryAfter uses no attempt and aborts the signal like release, and jobs record their times and worker', async () => {
    const store = current();
    const queue = store.queue<string>('retry-after', { attempts: 1 });
    const runs: unknown[] = [];
    const errors: unknown[] = [];
    const handler = async (job) => {
      if (runs.length < 2) await (runs.length === 0 ? job.retryAfter(30) : job.release());
      runs.push([job.attempt, job.signal.reason?.code]);
      job.signal.throwIfAborted();
    };
    await using _worker = queue.work(handler, { onError: (error) => errors.push(error) });
    const id = await queue.add('x');
    await queue.result(id);
    assert.deepEqual(runs, [
      [1, 'jobReleased'],
      [1, 'jobReleased'],
      [1, undefined],
    ]);
    assert.deepEqual(errors, []);
    const { addedAt, startedAt, finishedAt, host, pid } = JSON.parse(JSON.stringify(await queue.get(id)));
    assert.ok(addedAt < startedAt && startedAt <= finishedAt, `${addedAt}, ${startedAt}, ${finishedAt}`);
    assert.deepEqual([host, pid], [hostname(), process.pid]);
  });

  it('every call accepts a number as a job id and rejects an object, and duplicates are reported', async () => {
    const queue = current().queue<unknown>('numeric', { attempts: 1 });
    const duplicates: string[] = [];
    const onDuplicate = (id: string) => duplicates.push(id);
    assert.equal(await queue.add(1, { id: 7, onDuplicate }), '7');
    await queue.add('b', { id: '7', onDuplicate });
    const jobs = [7, 0, '0'].map((id) => ({ value: 'c', id }));
    assert.deepEqual(await queue.addMany(jobs, { onDuplicate }), ['7', '0', '0']);
    assert.deepEqual(duplicates, ['7', '7', '0']);
    assert.equal((await queue.get(7))?.id, '7');
    assert.equal(await queue.cancel(0), true);
    const worker = queue.work(() => Promise.reject(new Error('no')), QUIET);
    await assert.rejects(queue.result(7), { code: 'jobFailed', jobId: '7' });
    await worker.close();
    assert.equal(await queue.retry(7), 1);
    for (const call of ['get', 'cancel', 'result', 'retry', 'discard'])
      await assert.rejects(queue[call]({}), { code: 'invalidArgument' });
    await assert.rejects(queue.add(1, { id: {} }), { code: 'invalidArgument' });
  });

  it('addMany adds nothing if the store refuses one job as too large', async () => {
    const queue = current().queue<string>('too-large');
    const jobs = [...Array(110).fill({ value: 'small' }), { value: 'x'.repeat(1_700_000) }];
    await assert.rejects(queue.addMany(jobs), { code: 'requestTooLarge', message: /jobs\[110\]/ });
    assert.equal((await queue.counts()).waiting, 0);
  });
}
