import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect } from '../../../src/exports/coterie.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';

/** Amount of data to write. It exceeds the log that members retain in memory for a lagging peer. */
const MEGABYTES = 100;

describe("a member's log output", () => {
  it('a member logs leader changes with their reason, quorum loss, and process stalls', async (t) => {
    const cluster = await TestCluster.start();
    t.after(() => cluster.close());
    const first = await cluster.leader();
    await first.complaint(/ was elected leader in round \d+$/);
    await first.pause();
    const second = await cluster.leader([first]);
    await second.complaint(new RegExp(` follows "${first.name}"$`));
    await second.complaint(/ was elected leader in round \d+$/);
    const followers = cluster.nodes.filter((node) => node !== first);
    await Promise.any(
      followers.map((node) =>
        node.complaint(new RegExp(` has had no heartbeat from leader "${first.name}" for at least 250 ms`)),
      ),
    );
    await setTimeout(2_000); // a pause must last longer than an election to be logged
    first.resume();
    await first.complaint(/ the event loop was blocked for \d+ ms, /);
    await first.complaint(new RegExp(` follows "${second.name}"$`));
    for (const node of cluster.nodes) if (node !== second) await node.kill();
    await second.complaint(/ stepped down as leader: it cannot reach a quorum/);
  });

  it('a member logs that it lags, and when it has caught up', async (t) => {
    const cluster = await TestCluster.start();
    t.after(() => cluster.close());
    const away = await cluster.follower();
    await away.kill();
    await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    const value = new Uint8Array(1_000_000).fill(7);
    for (let index = 0; index < MEGABYTES; index += 1) await store.put(`key/${index}`, value);
    await away.start();
    await away.complaint(/ lags too far to catch up from the log/);
    await away.complaint(/ has received the missing state/);
    await using own = connect(away.client, { discover: false, timeoutMs: PATIENCE_MS });
    assert.deepEqual((await own.get('key/0'))?.value, value);
  });
});
