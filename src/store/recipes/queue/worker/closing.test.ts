/** Closing a worker or its store while the worker's stream is busy or broken. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../../test/support/values.ts';
import { op, RefusedError, UnknownOutcomeError } from '../../../../exports/coterie.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { needsSpace } from '../../../machine/validate.ts';
import { withOwnDispatcher } from '../dispatch/placement.fixture.ts';

for (const [where, place] of [
  ['on a member', (store) => store],
  ["in the worker's process", withOwnDispatcher],
]) {
  for (const state of ['busy', 'closing']) {
    test(`closing the store of a ${state} worker reports no error, with a dispatcher ${where}`, () =>
      calm(async ({ store, connect }) => {
        const errors = [];
        for (const index of numbersBelow(5)) {
          const own = place(connect(`worker-${index}`));
          const queue = own.queue(`q${index}`);
          await queue.addMany(numbersBelow(200).map((value) => ({ value })));
          const worker = queue.work(() => {}, { concurrency: 3, onError: ({ code }) => errors.push(code) });
          await store.clock.wait(40 + index);
          if (state === 'closing') void worker.close();
          await own.close();
        }
        await store.clock.wait(5_000);
        assert.deepEqual(errors, []);
      }));
  }
}

test('a closing worker returns a job whose claim response was lost, even if its last job finishes first', (t) =>
  calm(async ({ store, connect }) => {
    for (const delayMs of [0, 25, 50, 75]) {
      const name = `q${delayMs}`;
      const [queue, own] = [store.queue(name), withOwnDispatcher(connect(name))];
      const mayReturn = Promise.withResolvers();
      const worker = own.queue(name).work(() => mayReturn.promise, { concurrency: 2, onError: () => {} });
      await queue.add('running');
      await store.clock.wait(500);

      // The reply to the next step is lost, and the store is full afterwards.
      const commit = own.commit.bind(own);
      let isFull = false;
      const faults = t.mock.method(own, 'commit', async (txn, options) => {
        if (!needsSpace(op.txn(txn))) return commit(txn, options);
        if (isFull) throw new RefusedError('noSpace', 'full');
        await commit(txn, options);
        isFull = true;
        throw new UnknownOutcomeError();
      });
      const id = await queue.add('claimed');
      await store.clock.wait(500);
      const closed = worker.close();
      await store.clock.wait(500 + delayMs);
      faults.mock.restore();
      mayReturn.resolve();
      await closed;
      assert.partialDeepStrictEqual(await queue.get(id), { state: 'waiting', attempts: 0 });
    }
  }));
