/**
 * The fixture `early-jobs`, which only 0.2 and 0.3 have written. Their jobs have no index, times or worker's host, and
 * those of 0.2 no outcomes. It also has jobs that 0.10 added and that their workers then moved, as in a deploy.
 */
import { eventually } from '../support/until.ts';
import { type Release, unpackRelease } from './archives.ts';

export const CRON = { name: 'old/report', pattern: '0 0 0 1 1 * 2199' } as const;

const HOUR_MS = 3_600_000;
const YEARS_MS = 50 * 365 * 24 * HOUR_MS;
const OPTIONS = { timeoutMs: 60_000 };
/** Worker options with a lease so long that it ends only when a test ends it. */
const WORK = { ttlSeconds: 30 * 86_400, onError: () => {} };

export async function writeEarlyJobs(release: Release, endpoints: readonly string[]): Promise<void> {
  await using old = release.connect(endpoints, OPTIONS);
  await using newer = (await unpackRelease('822f9756')).connect(endpoints, OPTIONS);
  await moveNewerJobs(old, newer);
  await old.queue('drained').add('last', { id: 'last' });
  await (await old.cron(CRON.name, CRON.pattern, async () => {})).close();
  await leaveJobs(old);
}

async function moveNewerJobs(old, newer): Promise<void> {
  const queue = newer.queue('moved');
  await queue.add('completed', { id: 'completed' });
  await queue.add('failed', { id: 'failed', priority: 3, delayMs: 1 });
  const handler = async ({ value }) => {
    if (value === 'failed') throw new Error('no luck');
  };
  const worker = old.queue('moved', { attempts: 2, backoffMs: 1 }).work(handler, WORK);
  await eventually(async () => (await queue.counts()).failed === 1, 'the job to fail');
  await worker.close();
}

/** Leaves a job in each state. The store is closed while one of them runs, as if its process had died. */
async function leaveJobs(old): Promise<void> {
  const queue = old.queue('left', { attempts: 3, backoffMs: HOUR_MS });
  const failing = old.queue('left', { attempts: 1 }).work(() => Promise.reject(new Error('no luck')), WORK);
  await queue.add('failed', { id: 'failed' });
  await eventually(async () => (await queue.counts()).failed === 1, 'the job to fail');
  await failing.close();

  for (const id of ['completed', 'retried', 'active']) await queue.add(id, { id });
  const [isActive, isClosed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  queue.work(async (job) => {
    if (job.id === 'completed') return 'kept';
    if (job.id === 'retried') throw new Error('later');
    await job.progress?.(50);
    isActive.resolve();
    return isClosed.promise;
  }, WORK);
  await isActive.promise;
  await eventually(async () => (await queue.counts()).delayed === 1, 'the retry to be stored');
  await queue.add('waiting');
  await queue.add('delayed', { delayMs: YEARS_MS });
  await queue.add('named', { id: 'delayed/named', delayMs: YEARS_MS });
  if ('cancel' in queue) await queue.cancel(await queue.add('cancelled', { id: 'cancelled' }));
  await old.close().then(isClosed.resolve);
}
