/** An ordinary service with default settings. Its live data is bounded, so all growth is history or a leak. */

import assert from 'node:assert/strict';

export const HOUR_MS = 3_600_000;
const SESSION_TTL_MS = HOUR_MS / 2;
const TEXT = 'x'.repeat(200);

/** Starts the service's worker, calls `serve`, and returns once the worker has handled the jobs of all visits. */
export async function runService(store, serve: (visit: () => Promise<void>) => Promise<void>): Promise<void> {
  const mails = store.queue('mails');
  const news = store.topic('news');
  const limiter = store.rateLimiter('requests', { limit: 10, windowMs: 60_000 });
  const worker = mails.work(() => {});
  let lastJob = '';
  await serve(async () => {
    const visitor = await store.increment('visitors');
    assert.equal((await limiter.take(`visitor-${visitor}`)).allowed, true);
    await store.put(`sessions/${visitor}`, TEXT, { ttlMs: SESSION_TTL_MS });
    await news.publish({ visitor, text: TEXT });
    lastJob = await mails.add({ visitor, text: TEXT });
  });
  await mails.result(lastJob);
  await worker.close();
}

/** Asserts that no day after the third needs notably more bytes than the third, by when the history has its full length. */
export function assertLevelsOff(what: string, peakBytesByDay: number[], tolerance: number): void {
  const [, , third, ...later] = peakBytesByDay;
  assert(later.length > 0 && Math.max(...later) <= (1 + tolerance) * third, `${what} by day: ${peakBytesByDay}`);
}
