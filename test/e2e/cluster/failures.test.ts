import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, UnavailableError, UnknownOutcomeError } from '../../../src/exports/coterie.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { Load } from '../../support/servers/load.ts';
import { eventually, until } from '../../support/until.ts';

/** Longer than any leader lease (about a second), so a paused leader's lease has expired after this time. */
const LONGER_THAN_LEASE_MS = 2_500;
/** Time for which the old leader stays isolated, long enough for it to answer any request that it would answer. */
const ALONE_MS = 500;

describe('a cluster of three under load', () => {
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.start();
  });

  // This also cleans up after a test that failed halfway.
  beforeEach(async () => {
    for (const node of cluster.nodes) cluster.rejoin(node);
    await cluster.startAll();
  });

  after(() => cluster.close());

  it('no acknowledged write is lost when all members are killed at once, repeatedly', async () => {
    await using load = new Load(cluster.endpoints);
    for (const writes of [500, 100]) {
      await load.progress(writes);
      await cluster.killAll();
      await cluster.startAll();
    }
    await load.progress(100);
    await load.stop();
    await load.verify(cluster.endpoints);
  });

  it('the cluster keeps serving while each member is stopped gracefully and restarted', async () => {
    await using load = new Load(cluster.endpoints);
    for (const node of cluster.nodes) {
      await load.progress(100);
      assert.equal(await node.stop(), 0, node.complaints);
      await load.progress(100);
      await node.start();
      await cluster.leader();
    }
    await load.stop();
    await load.verify(cluster.endpoints);
  });

  it('watches miss and repeat no event while members are killed and partitioned', async () => {
    await cluster.startAll();
    await using store = connect(cluster.endpoints);
    const seen: number[] = [];
    const written = [0];
    await insist(() => store.put('watched', '0'));
    const watched = (async () => {
      for await (const { kv } of store.watch('watched', { initial: true })) {
        if (kv?.valueText === 'end') return;
        seen.push(Number(kv?.valueText));
      }
    })();
    await until(
      () => seen[0],
      () => 'the watch has not begun',
    );
    const writeSome = async (): Promise<void> => {
      for (let count = 0; count < 20; count += 1) {
        const next = (written.at(-1) ?? 0) + 1;
        written.push(next);
        await insist(() => store.put('watched', `${next}`));
      }
    };
    // The watch starts at the first of these members, and fails over to the second.
    for (const node of cluster.nodes.slice(0, 2)) {
      await writeSome();
      await node.kill();
      await writeSome();
      await node.start();
      cluster.isolate(node);
      await writeSome();
      cluster.rejoin(node);
    }
    await insist(() => store.put('watched', 'end'));
    await watched;
    // A write with an unknown outcome was retried, so it may have been applied twice.
    assert.deepEqual([...new Set(seen)], written);
    assert(seen.length < written.length + 20, `${seen.length} changes of ${written.length} writes`);
  });

  it('a leader paused for longer than its lease serves no stale read and loses no write', async () => {
    for (let round = 1; round <= 2; round += 1) {
      const paused = await cluster.leader();
      await using around = connect(cluster.endpoints.filter((endpoint) => endpoint !== paused.client));
      await using through = connect(paused.client, { discover: false });
      await through.put('k', `before ${round}`);

      await paused.pause();
      try {
        // Isolate the paused leader, so that it does not learn of its successor as soon as it resumes.
        cluster.isolate(paused);
        await setTimeout(LONGER_THAN_LEASE_MS);
        assert.notEqual(await cluster.leader([paused]), paused);
        await around.put('k', `after ${round}`);
        const reads = Array.from({ length: 20 }, () => readOrUnavailable(through, 'k'));
        const write = through.put('w', String(round)).then(() => 'acknowledged', codeOf);
        paused.resume();
        await setTimeout(ALONE_MS);
        assert.notEqual(
          await Promise.race([write, 'waiting']),
          'acknowledged',
          'a write was acknowledged by one of three',
        );
        cluster.rejoin(paused);

        for (const read of await Promise.all(reads)) assert.notEqual(read, `before ${round}`);
        if ((await write) === 'acknowledged') assert.equal((await around.get('w'))?.valueText, String(round));
        assert.equal(await eventually(() => readOrUnavailable(through, 'k')), `after ${round}`);
      } finally {
        paused.resume();
        cluster.rejoin(paused);
      }
    }
  });

  it('a leader whose messages no longer reach the others serves no stale read and loses no write', async () => {
    const alone = await cluster.leader();
    await using around = connect(cluster.endpoints.filter((endpoint) => endpoint !== alone.client));
    await using through = connect(alone.client, { discover: false });
    await through.put('k', 'before');
    cluster.isolate(alone);
    assert.notEqual(await cluster.leader([alone]), alone);
    await around.put('k', 'after');
    const reads = Array.from({ length: 20 }, () => readOrUnavailable(through, 'k'));
    const write = through.put('w', 'v').then(() => 'acknowledged', codeOf);
    await setTimeout(ALONE_MS);
    assert.notEqual(await Promise.race([write, 'waiting']), 'acknowledged', 'a write was acknowledged by one of three');
    assert.equal((await through.get('k', { consistency: 'stale' }))?.valueText, 'before');
    cluster.rejoin(alone);
    for (const read of await Promise.all(reads)) assert.notEqual(read, 'before');
    if ((await write) === 'acknowledged') assert.equal((await around.get('w'))?.valueText, 'v');
    assert.equal(await eventually(() => readOrUnavailable(through, 'k')), 'after');
  });
});

/** Returns the value; null if the store cannot serve it. */
async function readOrUnavailable(store: ReturnType<typeof connect>, key: string): Promise<string | null> {
  try {
    return (await store.get(key))?.valueText ?? 'the key is missing';
  } catch (error) {
    assert.equal(codeOf(error), 'unavailable');
    return null;
  }
}

function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error ? String(error.code) : 'none';
}

function insist<T>(write: () => Promise<T>): Promise<T> {
  return eventually(() =>
    write().catch((error: unknown) => {
      if (error instanceof UnavailableError || error instanceof UnknownOutcomeError) return null;
      throw error;
    }),
  );
}
