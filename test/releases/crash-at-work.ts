/**
 * A program that runs on a release, and dies in the middle of a job while it is the only instance of a cron that has
 * run once. Its leases are so long that they end only when a test ends them.
 *
 *     node test/releases/crash-at-work.ts CHECKOUT ENDPOINTS
 */
import { until } from '../support/until.ts';
import { releaseIn } from './archives.ts';
import { AUDIT, MONTH_MS } from './later-contents.ts';

const [checkout = '', endpoints = ''] = process.argv.slice(2);
const store = (await releaseIn(checkout)).connect(endpoints.split(','), { timeoutMs: 60_000 });
const ttlSeconds = MONTH_MS / 1_000;

await store.cron(AUDIT.name, AUDIT.pattern, async () => {}, { ttlSeconds, timeZone: AUDIT.timeZone });
await store.triggerCron(AUDIT.name);
await until(
  async () => (await store.crons({ prefix: AUDIT.name }))[0]?.lastRun ?? undefined,
  () => 'the triggered run does not end',
);
store.queue('video').work(
  async (job) => {
    await job.progress({ percent: 40 });
    process.kill(process.pid, 'SIGKILL');
  },
  { ttlSeconds },
);
