/** Workers fail over when the member that runs their dispatcher fails, and no job runs twice. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../../src/exports/coterie.ts';
import { TestCluster, type TestNode } from '../../support/servers/cluster.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

const JOBS = 400;
const FAULTS: Record<string, (cluster: TestCluster, leader: TestNode) => unknown> = {
  killed: (_, leader) => leader.kill(),
  paused: (_, leader) => leader.pause(),
  'cut off from its peers': (cluster, leader) => cluster.isolate(leader),
};

for (const [fault, strike] of Object.entries(FAULTS)) {
  test(`each job runs once if the leader is ${fault}`, async (t) => {
    const cluster = await TestCluster.start();
    t.after(() => cluster.close());
    const leader = await cluster.leader();
    await using one = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    await using other = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    const values = Array.from({ length: JOBS }, (_, value) => value);
    await one.queue('mail').addMany(values.map((value) => ({ value })));
    const ran: number[] = [];
    let [lastStartMs, longestGapMs] = [Number.POSITIVE_INFINITY, 0];
    const handle = async ({ value }) => {
      longestGapMs = Math.max(longestGapMs, performance.now() - lastStartMs);
      lastStartMs = performance.now();
      if (ran.push(value) === JOBS / 4) await strike(cluster, leader);
      await setTimeout(value % 5);
    };
    for (const store of [one, other]) store.queue('mail').work(handle, { concurrency: 4, ttlSeconds: 60 });
    await eventually(async () => Object.values(await one.queue('mail').counts()).every((count) => count === 0));
    t.diagnostic(`no job started for ${Math.round(longestGapMs)} ms`);
    assert.deepEqual(
      ran.sort((a, b) => a - b),
      values,
    );
  });
}
