/** Closing a worker or its store while the worker's stream is busy or broken. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { withOwnDispatcher } from '../dispatch/placement.fixture.ts';

for (const [where, place] of [
  ['on a member', (store) => store],
  ["in the worker's process", withOwnDispatcher],
]) {
  test(`closing the store of a busy worker reports no error, with a dispatcher ${where}`, () =>
    calm(async ({ store, connect }) => {
      const errors = [];
      for (const index of numbersBelow(5)) {
        const own = place(connect(`worker-${index}`));
        const queue = own.queue(`q${index}`);
        await queue.addMany(numbersBelow(200).map((value) => ({ value })));
        queue.work(() => {}, { concurrency: 3, onError: ({ code }) => errors.push(code) });
        await store.clock.wait(40 + index);
        await own.close();
      }
      await store.clock.wait(5_000);
      assert.deepEqual(errors, []);
    }));
}
