/** Writes a release's fixture data, and verifies that data with this version. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mock } from 'node:test';
import type { Store } from '../../src/exports/coterie.ts';
import type { Backend } from '../../src/store/client/backends/backend.ts';
import { stableFieldsOf } from '../../src/store/recipes/queue/admin/job-status.fixture.ts';
import { until } from '../support/until.ts';

export const ROOT = { user: 'root', password: 'root-password' } as const;
/** This user may read and write the keys under `shop/`, and no others. */
export const ANN = { user: 'ann', password: 'ann-password' } as const;

/** A key that has only seconds left to live when a fixture is saved. */
export const SHORT_LIVED = 'otp/1';

const LEASE_SECONDS = 30 * 86_400;
/** A value large enough to make a member flush its log to the database file when it stops. */
const LARGE = new Uint8Array(300_000).fill(7);
const CRON = { name: 'report', pattern: '0 0 1 1 *', registeredAt: '2020-06-01', dueAt: '2021-01-01' } as const;

/** The data that the release itself read back from a fixture. It is stored with the fixture as `expected.json`. */
export interface Expected {
  readonly keys: readonly KeyDescription[];
  /** History below this revision is compacted. `shop/apples` was 2 at this revision. */
  readonly compacted: number;
}

interface KeyDescription {
  readonly key: string;
  readonly sha256: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: string;
}

/** Describes all keys but `SHORT_LIVED`, which expires by itself. */
export async function describeKeys(store: Store): Promise<KeyDescription[]> {
  const keys = await Array.fromAsync(store.range({ prefix: '' }));
  return keys
    .filter(({ keyText }) => keyText !== SHORT_LIVED)
    .map(({ key, value, createRevision, modRevision, version, lease }) => ({
      key: Buffer.from(key).toString('latin1'),
      sha256: createHash('sha256').update(value).digest('hex'),
      ...{ createRevision, modRevision, version, lease: String(lease) },
    }));
}

/** Writes keys with history, a lease, jobs and a cron. Returns the revision up to which history is compacted. */
export async function writeContents(store: Store): Promise<number> {
  await store.put('shop/apples', '1');
  const { revision } = await store.put('shop/apples', '2');
  await store.put('shop/apples', '3');
  await store.put('shop/pears', 'sold out');
  await store.delete('shop/pears');
  await store.compact(revision);
  for (const key of ['bank/ann', 'fruit/fig', 'kitchen/salt', 'orders/7', 'zoo/yak']) await store.put(key, '100');
  await store.put(Uint8Array.of(0xff, 0x00, 0x80), Uint8Array.of(0));
  await store.put('large', LARGE);

  const lease = await store.lease(LEASE_SECONDS, { keepAlive: false });
  for (const key of ['alive/1', 'workers/1']) await store.put(key, 'leased', { lease });

  const mail = store.queue('mail', { attempts: 1 });
  await mail.add({ to: 'nobody' }, { id: 'bounced' });
  const worker = mail.work(() => Promise.reject(new Error('no such mailbox')), { onError: () => {} });
  await until(
    async () => (await mail.counts()).failed === 1 || undefined,
    () => 'the job has not failed',
  );
  await worker.close();
  await mail.add({ to: 'first' }, { id: 'first' });
  await mail.add({ to: 'second' });
  await mail.add({ to: 'later' }, { delayMs: 50 * 365 * 86_400_000 });

  // Registered in the past, so that the run is overdue whenever the fixture is opened.
  mock.timers.enable({ apis: ['Date'], now: Date.parse(CRON.registeredAt) });
  const cron = await store.cron(CRON.name, CRON.pattern, async () => {});
  await cron.close();
  mock.timers.reset();
  return revision;
}

/** Creates the users and enables authentication, with the release's command line. */
export async function writeUsers(run: (line: string, input?: string) => Promise<unknown>): Promise<void> {
  await run('user add root', ROOT.password);
  await run('user grant root root');
  await run('role add shop');
  await run('role grant shop readwrite shop/ --prefix');
  await run('user add ann', ANN.password);
  await run('user grant ann shop');
  await run('auth enable');
}

export async function verifyHistory(store: Store, { compacted }: Expected): Promise<void> {
  assert.equal((await store.get('shop/apples', { revision: compacted }))?.valueText, '2');
  await assert.rejects(store.get('shop/apples', { revision: compacted - 1 }), { code: 'compacted' });
  const changes = await firstOf(store.watch({ prefix: 'shop/' }, { revision: compacted + 1 }), 3);
  assert.deepEqual(
    changes.map(({ type, keyText }) => `${type} ${keyText}`),
    ['put shop/apples', 'put shop/pears', 'delete shop/pears'],
  );
}

export async function firstOf<T>(all: AsyncIterable<T>, count: number): Promise<T[]> {
  const first: T[] = [];
  for await (const item of all) if (first.push(item) === count) break;
  return first;
}

/** Runs the fixture's jobs and its cron, and verifies them. */
export async function verifyJobs(store: Store): Promise<void> {
  const mail = store.queue<{ readonly to: string }>('mail');
  assert.deepEqual(await mail.counts(), { waiting: 2, delayed: 1, active: 0, failed: 1 });
  assert.deepEqual(await Array.fromAsync(mail.list('failed'), stableFieldsOf), [
    { id: 'bounced', state: 'failed', value: { to: 'nobody' }, attempts: 1, error: 'no such mailbox' },
  ]);
  await mail.add({ to: 'a duplicate' }, { id: 'first' });
  assert.equal(await mail.retry('bounced'), 1);
  const done: string[] = [];
  await using _worker = mail.work(async ({ value }) => void done.push(value.to));
  await until(
    () => done.length === 3 || undefined,
    () => `only these jobs were done: ${done}`,
  );
  assert.deepEqual(done.toSorted(), ['first', 'nobody', 'second']);
  assert(done.indexOf('first') < done.indexOf('second'));

  const run = Promise.withResolvers<Date>();
  await using _cron = await store.cron(CRON.name, CRON.pattern, async ({ at }) => run.resolve(at));
  // Only the latest missed time runs. The stored due time is the first of the skipped times.
  assert.match((await run.promise).toISOString(), /^\d{4}-01-01T00:00:00.000Z$/);
  const skipped = await until(
    async () => (await store.crons()).find(({ name }) => name === CRON.name)?.skipped?.at(-1),
    () => 'no skipped times were recorded',
  );
  assert.deepEqual([skipped.from, skipped.reason], [new Date(CRON.dueAt), 'missed']);
}

/** Revokes the lease, and verifies that its keys were still attached. */
export async function verifyLease(store: Store, leases: Backend): Promise<void> {
  const id = (await store.get('alive/1'))?.lease ?? assert.fail('the leased key is gone');
  const { ttlSeconds, grantedTtlSeconds, keys } = await leases.call(
    { type: 'leaseTimeToLive', id, keys: true },
    undefined,
  );
  assert.deepEqual([grantedTtlSeconds, keys.length], [LEASE_SECONDS, 2]);
  assert(ttlSeconds > LEASE_SECONDS - 3_600, `the lease has only ${ttlSeconds} seconds left`);
  await leases.call({ type: 'leaseRevoke', id }, undefined);
  assert.deepEqual([await store.get('alive/1'), await store.get('workers/1')], [null, null]);
}

export async function verifyUsers(connectAs: (login: { user?: string; password?: string }) => Store): Promise<void> {
  await using ann = connectAs(ANN);
  await using anonymous = connectAs({});
  await using impostor = connectAs({ ...ANN, password: ROOT.password });
  assert.equal(await outcomeOf(() => ann.put('shop/plums', '1')), 'ok');
  assert.equal(await outcomeOf(() => ann.get('bank/ann')), 'permissionDenied');
  assert.equal(await outcomeOf(() => anonymous.get('shop/plums')), 'noUser');
  assert.equal(await outcomeOf(() => impostor.get('shop/plums')), 'wrongPassword');
}

/**
 * Returns `ok` or the error's code. It retries, because on a busy machine hashing a password can exceed the login
 * timeout.
 */
function outcomeOf(call: () => Promise<unknown>): Promise<string> {
  let unavailable: unknown;
  return until(
    () =>
      call().then(
        () => 'ok',
        (error) => {
          if (error.code !== 'unavailable') return error.code ?? String(error);
          unavailable = error;
          return undefined;
        },
      ),
    () => String(unavailable),
  );
}
