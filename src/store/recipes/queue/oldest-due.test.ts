// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../exports/coterie.ts';
import { calm } from '../../client/calm.fixture.ts';

const MINUTE_MS = 60_000;
const QUIET = { onError() {} };
const hang = () => new Promise(() => {});

/** Runs a program in virtual time. `minutesDueAfter` waits, and returns the queue's `oldestDueMs` in whole minutes. */
function scenario(name: string, program): void {
  test(name, () =>
    calm(async ({ store }) => {
      const minutesDueAfter = async (minutes: number) => {
        await store.clock.wait(minutes * MINUTE_MS);
        const [{ oldestDueMs }] = await store.queues();
        return oldestDueMs === null ? null : Math.round(oldestDueMs / MINUTE_MS);
      };
      await program({ store, mail: store.queue('mail', { backoffMs: 5 * MINUTE_MS }), minutesDueAfter });
    }),
  );
}

const KINDS = {
  'a job': {},
  'an urgent job': { priority: 5 },
  'a job of low priority': { priority: -5 },
  'a job of a group': { group: 'a/ü:1' },
  'a debounced job': { debounceKey: 'a' },
};

for (const [kind, options] of Object.entries(KINDS)) {
  scenario(`oldestDueMs counts ${kind} from when it is added`, async ({ mail, minutesDueAfter }) => {
    await mail.add(0, options);
    assert.equal(await minutesDueAfter(3), 3);
  });

  scenario(`oldestDueMs counts ${kind} with a delay from its due time`, async ({ mail, minutesDueAfter }) => {
    await mail.add(0, { ...options, delayMs: 5 * MINUTE_MS });
    assert.deepEqual([await minutesDueAfter(4), await minutesDueAfter(3)], [null, 2]);
  });

  scenario(
    `oldestDueMs counts ${kind} that has failed from the end of its backoff`,
    async ({ mail, minutesDueAfter }) => {
      await mail.add(0, options);
      const worker = mail.work(assert.fail, QUIET);
      assert.equal(await minutesDueAfter(1), null);
      await worker.close();
      assert.deepEqual([await minutesDueAfter(3), await minutesDueAfter(3)], [null, 2]);
    },
  );

  scenario(
    `oldestDueMs counts ${kind} that a closing worker returned from the time of its return`,
    async ({ mail, minutesDueAfter }) => {
      await mail.add(0, { ...options, delayMs: 2 * MINUTE_MS });
      const worker = mail.work(hang, QUIET);
      assert.equal(await minutesDueAfter(4), null);
      await worker.close({ timeoutMs: 1 });
      assert.equal(await minutesDueAfter(1), 1);
    },
  );
}

scenario('oldestDueMs is not reset when a due job moves from delayed to waiting', async ({ mail, minutesDueAfter }) => {
  await mail.add('first', { delayMs: MINUTE_MS });
  await mail.add('second', { delayMs: 2 * MINUTE_MS });
  assert.equal(await minutesDueAfter(5), 4);
  const worker = mail.work(hang, QUIET);
  assert.equal(await minutesDueAfter(1), 4);
  assert.deepEqual(await mail.counts(), { waiting: 1, delayed: 0, active: 1, failed: 0 });
  await worker.close({ timeoutMs: 1 });
  assert.equal(await minutesDueAfter(1), 5, 'the job that is handed back hides no other');
});

scenario('oldestDueMs finds the oldest job behind jobs of higher priorities', async ({ mail, minutesDueAfter }) => {
  await mail.add(0, { priority: -3 });
  await minutesDueAfter(2);
  await mail.addMany(Array.from({ length: 300 }, (_, at) => ({ value: 0, priority: (at % 5) - 2 })));
  assert.equal(await minutesDueAfter(1), 3);
});

scenario('oldestDueMs ignores a job until its turn in its group', async ({ mail, minutesDueAfter }) => {
  await mail.add('first', { group: 'a', delayMs: 5 * MINUTE_MS });
  await mail.add('second', { group: 'a' });
  assert.equal(await minutesDueAfter(1), null);
  const worker = mail.work(() => {});
  assert.equal(await minutesDueAfter(1), null);
  await worker.close();
  await mail.add('third', { group: 'a' });
  assert.deepEqual([await minutesDueAfter(1), await minutesDueAfter(4)], [null, 2]);
});

scenario(
  "oldestDueMs counts a debounced job's successor once its predecessor has finished",
  async ({ mail, minutesDueAfter }) => {
    const { promise, resolve } = Promise.withResolvers();
    const worker = mail.work(() => promise);
    await mail.add('first', { debounceKey: 'a' });
    await minutesDueAfter(1);
    await mail.add('second', { debounceKey: 'a' });
    assert.equal(await minutesDueAfter(1), null);
    const closed = worker.close();
    resolve();
    await closed;
    assert.equal(await minutesDueAfter(1), 2);
  },
);

scenario('oldestDueMs finds a due group behind many groups that are not due', async ({ mail, minutesDueAfter }) => {
  await mail.addMany(Array.from({ length: 100 }, (_, at) => ({ value: 0, group: `a${at}`, delayMs: 60 * MINUTE_MS })));
  await mail.add(0, { group: 'z' });
  assert.equal(await minutesDueAfter(2), 2);
});

scenario('oldestDueMs counts an active job once no worker is alive', async ({ store, mail, minutesDueAfter }) => {
  await mail.add(0, { delayMs: MINUTE_MS });
  const worker = mail.work(hang, QUIET);
  assert.equal(await minutesDueAfter(2), null);
  const left = await Array.fromAsync(store.range({ prefix: 'queue/mail/' }));
  await worker.close({ timeoutMs: 1 });
  await store.delete({ prefix: 'queue/mail/' });
  const afterCrash = left.filter(({ lease }) => lease === 0n);
  await store.commit({ success: afterCrash.map(({ key, value }) => op.put(key, value)) });
  assert.equal(await minutesDueAfter(2), 3);
});

scenario(
  'damaged and unrelated keys do not hide a due job from oldestDueMs',
  async ({ store, mail, minutesDueAfter }) => {
    await mail.add(0, { group: 'a' });
    const [blocked] = await Array.fromAsync(store.range({ prefix: 'queue/mail/x/blocked/' }));
    const foreign = ['x/groups/%zz/1', 'waiting/0_never/1', 'delayed/never/1', 'active/nobody/1'];
    for (const key of [blocked.key, ...foreign.map((each) => `queue/mail/${each}`)]) await store.put(key, 'damaged');
    assert.equal(await minutesDueAfter(2), 2);
  },
);

test('oldestDueMs is null in a queue without jobs', async () => {
  await using store = await open(':memory:');
  await store.queue('mail').pause();
  const [status] = await store.queues();
  const counts = { waiting: 0, delayed: 0, active: 0, failed: 0 };
  const times = { oldestWaitingMs: null, oldestDueMs: null, lastFailedAt: null };
  assert.deepEqual(status, { name: 'mail', counts, isPaused: true, workers: 0, ...times });
});
