import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calm } from '../client/calm.fixture.ts';
import { op } from '../client/kv/operations.ts';
import { MINUTE_MS, MINUTES_KEPT, STRIPES, ThroughputCounter } from '../recipes/queue/records/throughput.ts';
import { visitor } from './console.fixture.ts';
import { queueKeys } from './job-links.ts';

for (const [page, minutes, batchSizes] of [
  ['queues', 15, 26],
  ['queue?name=q', MINUTES_KEPT, 83],
]) {
  test(`the chart of "${page}" is complete if each minute uses every counter stripe and ${batchSizes} batch sizes`, () =>
    calm(async ({ store }) => {
      await store.queue('q').add(0);
      const counter = new ThroughputCounter(queueKeys('q'), 'worker');
      const nowMs = store.clock.date().getTime();
      let completed = 0;
      for (let ago = minutes - 1; ago >= 0; ago -= 1) {
        const success = [];
        const count = (jobs, stripe) => {
          success.push(op.txn({ success: counter.count('completed', jobs, nowMs - ago * MINUTE_MS, stripe) }));
          completed += jobs;
        };
        for (let stripe = 0; stripe < STRIPES; stripe += 1) count(1, stripe);
        for (let jobs = 1; jobs <= batchSizes; jobs += 1) count(jobs, null);
        await store.commit({ success });
      }
      const { markup } = await visitor(() => store)(page);
      const label = /aria-label="([\d,]+ completed.*? min)/.exec(markup)?.[1].replaceAll(',', '');
      assert.equal(label, `${completed} completed and 0 failed in the last ${minutes} min`);
    }));
}
