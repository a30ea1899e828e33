/**
 * Fixture data that releases from 0.4 on write in addition to `later-contents.ts`: grouped jobs, dead letters and
 * collections.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Store } from '../../src/exports/coterie.ts';
import { MONTH_MS } from './later-contents.ts';

const QUIET = { onError: () => {} };
const CHARGES = { attempts: 1, deadLetter: 'refunds', keepResultsMs: MONTH_MS };
/** The ids of each group's jobs, in the order in which they must run. */
const GROUPS = { ann: ['ann-1', 'ann-2', 'ann-3'], bob: ['bob-1', 'bob-2'] };
const Ticket = z.object({ title: z.string(), status: z.string().default('open') });

const decline = () => Promise.reject(new Error('declined'));

export async function writeContents04(store: Store): Promise<void> {
  const statements = store.queue<string>('statements');
  for (const [group, ids] of Object.entries(GROUPS)) {
    for (const id of ids) await statements.add(id, { id, group });
  }

  const charges = store.queue<number>('charges', CHARGES);
  const worker = charges.work(decline, QUIET);
  await assert.rejects(charges.result(await charges.add(25, { id: 'declined' })), { code: 'jobFailed' });
  await worker.close();
  await charges.add(40, { id: 'waiting' });

  const tickets = store.collection('tickets/', Ticket);
  await tickets.put('1', { title: 'No sound' });
  const assigned = store.collection('tickets/', Ticket.extend({ assignee: z.string() }));
  await assigned.put('2', { title: 'Größe', status: 'closed', assignee: 'ann' });
  await tickets.put('3', { title: 'Draft' }, { ttlMs: MONTH_MS });
}

/** Verifies the data that `writeContents04` wrote, and processes the jobs. */
export async function verifyContents04(store: Store): Promise<void> {
  await verifyGroups(store);
  await verifyDeadLetters(store);
  await verifyCollection(store);
}

async function verifyGroups(store: Store): Promise<void> {
  const statements = store.queue<string>('statements');
  const events: string[] = [];
  const handler = async ({ id }) => {
    events.push(`${id} starts`);
    await store.get(id);
    events.push(`${id} ends`);
  };
  await using _worker = statements.work(handler, { concurrency: 5 });
  for (const [group, ids] of Object.entries(GROUPS)) {
    for (const id of ids) await statements.result(id);
    assert.deepEqual(
      events.filter((event) => event.startsWith(group)),
      ids.flatMap((id) => [`${id} starts`, `${id} ends`]),
    );
  }
}

async function verifyDeadLetters(store: Store): Promise<void> {
  const charges = store.queue<number>('charges', CHARGES);
  await using _worker = charges.work(decline, QUIET);
  for (const id of ['declined', 'waiting']) await assert.rejects(charges.result(id), { code: 'jobFailed' });
  assert.deepEqual(
    await Array.fromAsync(store.queue('refunds').list('waiting'), ({ value, deadLetterOf }) => [value, deadLetterOf]),
    [
      [25, { queue: 'charges', id: 'declined', error: 'declined' }],
      [40, { queue: 'charges', id: 'waiting', error: 'declined' }],
    ],
  );
}

async function verifyCollection(store: Store): Promise<void> {
  const tickets = store.collection('tickets/', Ticket.extend({ assignee: z.string().optional() }));
  assert.deepEqual(await Array.fromAsync(tickets.list(), ({ key, value }) => [key, value]), [
    ['1', { title: 'No sound', status: 'open' }],
    ['2', { title: 'Größe', status: 'closed', assignee: 'ann' }],
    ['3', { title: 'Draft', status: 'open' }],
  ]);
  assert.notEqual((await store.get('tickets/3'))?.lease, 0n);
}
