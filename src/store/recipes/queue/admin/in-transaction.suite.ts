import assert from 'node:assert/strict';
import { once } from 'node:events';
import { it } from 'node:test';
import { eventually } from '../../../../../test/support/until.ts';
import type { Queue, QueueInTransaction, Store } from '../../../../exports/coterie.ts';
import { LeaseRevokeRequest } from '../../../api/lease_pb.ts';
import { steppedWorker } from '../producer/debounce.fixture.ts';

const HOUR_MS = 3_600_000;
const LATER = { delayMs: HOUR_MS };
const REFUSAL = { code: 'invalidArgument', message: /changeDelay\(id, delayMs\)/ };

/** Leaves a job in each state, and pauses the queue. Returns their ids by name, and the worker of the active ones. */
async function fillWithEveryState(queue: Queue<string>, failing: Queue<string>) {
  const ids: Record<string, string> = { absent: 'absent' };
  const add = async (name: string, options = {}) => {
    ids[name] = await queue.add(name, options);
  };
  const reach = (name: string, state: string) =>
    eventually(async () => (await queue.get(ids[name]))?.state === state, `${name} to be ${state}`);
  {
    await using _worker = failing.work(() => assert.fail('for good'), { onError() {} });
    await add('failed');
    await reach('failed', 'failed');
  }
  const worker = steppedWorker(queue);
  await add('completed', { id: 'completed' });
  (await worker.next()).finish();
  await add('retried');
  (await worker.next()).fail(new Error('again'));
  await add('active', { group: 'busy' });
  await worker.next();
  await add('running value', { debounceKey: 'busy' });
  await worker.next();
  await add('admitted', { group: 'g', ...LATER });
  await Promise.all([reach('completed', 'completed'), reach('retried', 'delayed'), reach('admitted', 'delayed')]);
  await queue.pause();
  await add('blocked', { group: 'g' });
  await add('blocked with a delay', { group: 'g', ...LATER });
  await add('successor', { debounceKey: 'busy', ...LATER });
  await add('debounced', { debounceKey: 'k', ...LATER });
  await add('waiting');
  await add('urgent', { id: 'a/b', priority: 5 });
  await add('delayed', { priority: -2, ...LATER });
  await add('cancelled');
  await queue.cancel(ids['cancelled']);
  return { ids, [Symbol.asyncDispose]: worker[Symbol.asyncDispose] };
}

/** The part of the queue suite for `cancel` and `changeDelay` in a transaction. */
export function changesInTransactionCases(current: () => Store): void {
  type Change = (queue: Pick<QueueInTransaction<string>, 'cancel' | 'changeDelay'>, id: string) => Promise<boolean>;
  const changes: Record<string, Change> = {
    cancel: (queue, id) => queue.cancel(id),
    postpone: (queue, id) => queue.changeDelay(id, 5 * HOUR_MS),
    promote: (queue, id) => queue.changeDelay(id, 0),
  };

  for (const [name, change] of Object.entries(changes)) {
    it(`one transaction can ${name} jobs in every state, as the queue's own method does`, async () => {
      const store = current();
      const outcomes = async (
        queueName: string,
        apply: (queue: Queue<string>, ids: string[]) => Promise<boolean[]>,
      ) => {
        const inner = store.namespace('changes/');
        const queue = inner.queue<string>(queueName, { backoffMs: HOUR_MS });
        await using filled = await fillWithEveryState(queue, inner.queue(queueName, { attempts: 1 }));
        const answers = await apply(queue, Object.values(filled.ids));
        const describe = async ([label, id]: [string, string], at: number) => {
          const { state, priority, attempts, dueAt } = (await queue.get(id)) ?? {};
          const dueHours = dueAt && Math.round((dueAt.getTime() - Date.now()) / HOUR_MS);
          return { label, answer: answers[at], state, priority, attempts, dueHours };
        };
        return await Promise.all(Object.entries(filled.ids).map(describe));
      };
      const [own, inTransaction] = await Promise.all([
        outcomes(`own-${name}`, (queue, ids) => Promise.all(ids.map((id) => change(queue, id)))),
        outcomes(`tx-${name}`, (queue, ids) =>
          store.transact((tx) => {
            queue.in(tx).addMany(['g', 'busy'].map((group) => ({ value: 'new', group })));
            return Promise.all(ids.map((id) => change(queue.in(tx), id)));
          }),
        ),
      ]);
      assert.deepEqual(inTransaction, own);
      assert.equal(own.filter(({ answer }) => answer).length, name === 'cancel' ? 11 : 6);
    });
  }

  it("cancelling a running job in a transaction aborts it, and its group's next job starts", async () => {
    const store = current();
    const queue = store.queue<string>('tx-abort');
    await using worker = steppedWorker(queue);
    const id = await queue.add('first', { group: 'g' });
    const { job } = await worker.next();
    const aborted = once(job.signal, 'abort');
    const waiting = assert.rejects(queue.result(id), { code: 'jobCancelled' });
    await store.transact((tx) => {
      void queue.in(tx).cancel(id);
      queue.in(tx).add('second', { group: 'g' });
    });
    await Promise.all([aborted, waiting]);
    assert.deepEqual([job.signal.reason.code, (await worker.next()).job.value], ['jobCancelled', 'second']);
  });

  it('a transaction cancels and reschedules 300 jobs at one revision, and none if it throws', async () => {
    const store = current();
    const queue = store.queue<number>('tx-many');
    const ids = await queue.addMany(Array.from({ length: 300 }, (_, value) => ({ value, ...LATER })));
    const changeAll = (error: Error | null) =>
      store.transact(async (tx) => {
        const jobs = queue.in(tx);
        await Promise.all(ids.map((id, at) => (at % 3 === 0 ? jobs.changeDelay(id, 0) : jobs.cancel(id))));
        if (error !== null) throw error;
      });
    await assert.rejects(changeAll(new Error('declined')), /declined/);
    assert.equal((await queue.counts()).delayed, 300);
    await changeAll(null);
    assert.deepEqual(await queue.counts(), { waiting: 100, delayed: 0, active: 0, failed: 0 });
    const moved = await Array.fromAsync(store.range({ prefix: 'queue/tx-many/waiting/' }), (kv) => kv.modRevision);
    assert.equal(new Set(moved).size, 1);
  });

  it('a transaction is retried if the worker of the job that it cancels dies before the commit', async () => {
    const store = current();
    const queue = store.queue<string>('tx-death');
    await using worker = steppedWorker(queue);
    const id = await queue.add('job');
    await worker.next();
    await queue.pause();
    const [registration] = await Array.fromAsync(store.range({ prefix: 'queue/tx-death/workers/' }));
    const [read, died] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const cancelling = store.transact(async (tx) => {
      const wasCancelled = await queue.in(tx).cancel(id);
      read.resolve();
      await died.promise;
      return wasCancelled;
    });
    await read.promise;
    await store.queryLeases(LeaseRevokeRequest.of({ id: registration.lease }));
    died.resolve();
    assert.deepEqual([await cancelling, (await queue.get(id))?.state], [true, 'cancelled']);
  });

  it('job.transact can cancel and reschedule other jobs, but cannot cancel its own', async () => {
    const queue = current().queue<string>('tx-own');
    await using worker = steppedWorker(queue, { batchCompletions: true });
    const [own, running] = await queue.addMany(['own', 'running'].map((id) => ({ value: id, id, group: id })));
    const later = await queue.add('later', LATER);
    const started = [await worker.next(), await worker.next()];
    const { job } = started.find((each) => each.job.id === own) ?? assert.fail();
    await assert.rejects(
      job.transact((tx) => queue.in(tx).cancel(own)),
      { code: 'duplicateKey', message: /cannot cancel itself.*changeDelay/ },
    );
    await job.transact((tx) => {
      const jobs = queue.in(tx);
      return Promise.all([jobs.changeDelay(own, 5), jobs.cancel(running), jobs.changeDelay(later, 0)]);
    });
    assert.deepEqual(await queue.result(own), [false, true, true]);
    assert.deepEqual([(await queue.get(running))?.state, (await worker.next()).job.id], ['cancelled', later]);
  });

  it('a transaction rejects any other operation on a job id that it cancels or reschedules, in either order', async () => {
    const store = current();
    const queueIn = (tx) => store.namespace('refusals/').queue('q').in(tx);
    const queue = store.namespace('refusals/').queue<string>('q');
    const debounced = await queue.add('old', { debounceKey: 'k', ...LATER });
    const named = await queue.add('old', { id: 'named', ...LATER });
    const byId = (id: string) => [
      (tx) => queueIn(tx).add('new', { id }),
      (tx) => queueIn(tx).addMany([{ value: 'other' }, { value: 'new', id }]),
    ];
    const adds = [
      [named, byId(named)],
      ['absent', byId('absent')],
      [debounced, [(tx) => queueIn(tx).add('new', { debounceKey: 'k' })]],
    ] as const;
    for (const [id, others] of adds) {
      const own = [(tx) => queueIn(tx).cancel(id), (tx) => queueIn(tx).changeDelay(id, 0)];
      const pairs = own.flatMap((change) => [...own, ...others].map((other) => [change, other]));
      for (const steps of pairs.flatMap((pair) => [pair, pair.toReversed()])) {
        const awaited = store.transact(async (tx) => {
          for (const step of steps) await step(tx);
        });
        await assert.rejects(awaited, REFUSAL);
        await assert.rejects(
          store.transact((tx) => void steps.map((step) => step(tx))),
          REFUSAL,
        );
      }
    }
    assert.deepEqual(await Array.fromAsync(queue.list('delayed'), ({ value }) => value), ['old', 'old']);
    assert.equal((await queue.counts()).waiting, 0);
  });

  it('a rejected addMany with a debounced job fails the whole transaction, even if the error is caught', async () => {
    const store = current();
    const queue = store.queue<string>('tx-refused-batch');
    const id = await queue.add('old', { debounceKey: 'k', ...LATER });
    const replacing = store.transact(async (tx) => {
      await queue.in(tx).cancel(id);
      const adding = queue.in(tx).addMany([{ value: 'plain' }, { value: 'new', debounceKey: 'k' }]);
      await Promise.allSettled([adding]);
    });
    await assert.rejects(replacing, REFUSAL);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 1, active: 0, failed: 0 });
  });
}
