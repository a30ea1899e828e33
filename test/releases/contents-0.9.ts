/**
 * Fixture data that releases from 0.9 on write in addition to `contents-0.8.ts`: jobs that a transaction has cancelled
 * or moved.
 */
import assert from 'node:assert/strict';
import type { Namespace } from '../../src/exports/coterie.ts';
import { MONTH_MS } from './later-contents.ts';

const YEARS_MS = 50 * 365 * 86_400_000;
const BOOKINGS = { keepResultsMs: MONTH_MS };

export async function writeContents09(view: Namespace): Promise<void> {
  const bookings = view.queue<string>('bookings', BOOKINGS);
  for (const id of ['cancelled', 'postponed', 'promoted']) await bookings.add(id, { id, delayMs: MONTH_MS });
  await view.transact(async (tx) => {
    assert.equal(await bookings.in(tx).cancel('cancelled'), true);
    assert.equal(await bookings.in(tx).changeDelay('postponed', YEARS_MS), true);
    assert.equal(await bookings.in(tx).changeDelay('promoted', 0), true);
  });
  await view.put('booking-due', (await bookings.get('postponed')).dueAt.toISOString());
}

/** Verifies the data that `writeContents09` wrote, and processes the jobs. This also works with release 0.8. */
export async function verifyContents09(view: Namespace, { hasDueAt = true } = {}): Promise<void> {
  const bookings = view.queue<string>('bookings', BOOKINGS);
  await using _worker = bookings.work(({ value }) => value);
  await assert.rejects(bookings.result('cancelled'), { code: 'jobCancelled' });
  assert.equal(await bookings.result('promoted'), 'promoted');
  const { state, dueAt } = await bookings.get('postponed');
  assert.equal(state, 'delayed');
  if (hasDueAt) assert.equal(dueAt.toISOString(), (await view.get('booking-due')).valueText);
  assert.equal(await bookings.changeDelay('postponed', 0), true);
  assert.equal(await bookings.result('postponed'), 'postponed');
  assert.deepEqual(await bookings.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
}
