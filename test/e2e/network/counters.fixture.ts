import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { connect, isCoterieError, type Store } from '../../../src/exports/coterie.ts';
import type { TestCluster } from '../../support/servers/cluster.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';

const COUNTERS = 20;
const INCREMENTS_BETWEEN_FAULTS = 1_000;

/**
 * Increments counters through a proxy, with one call in flight per counter, while members are killed and stopped. Each
 * counter must then include every successful increment, plus at most those with an unknown outcome.
 */
export async function assertCountsThroughKills(t: TestContext, cluster: TestCluster, store: Store): Promise<void> {
  const counters = Array.from({ length: COUNTERS }, () => ({
    key: randomUUID(),
    ok: 0,
    unknownOutcome: 0,
    unavailable: 0,
  }));
  const sum = (field: string): number => counters.reduce((total, counter) => total + counter[field], 0);
  const progress = () => {
    const goal = sum('ok') + INCREMENTS_BETWEEN_FAULTS;
    return eventually(() => sum('ok') >= goal, 'increments to succeed');
  };
  let isRunning = true;
  const count = async (counter) => {
    while (isRunning) {
      try {
        await store.increment(counter.key);
        counter.ok += 1;
      } catch (error) {
        if (!isCoterieError(error, 'unknownOutcome', 'unavailable')) throw error;
        counter[error.code] += 1;
        await setTimeout(20);
      }
    }
  };
  const disturb = async () => {
    for (const [role, end] of [
      ['follower', 'kill'],
      ['follower', 'kill'],
      ['leader', 'kill'],
      ['follower', 'stop'],
      ['follower', 'kill'],
    ]) {
      await progress();
      const node = await cluster[role]();
      await node[end]();
      await node.start();
    }
    await progress();
  };
  await Promise.all([...counters.map(count), disturb().finally(() => (isRunning = false))]);
  t.diagnostic(['ok', 'unknownOutcome', 'unavailable'].map((field) => `${field}: ${sum(field)}`).join(', '));
  await using direct = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  for (const counter of counters) {
    const stored = Number((await direct.get(counter.key))?.valueText ?? 0);
    const isRight = stored >= counter.ok && stored <= counter.ok + counter.unknownOutcome;
    assert.ok(isRight, `${stored} is stored for ${JSON.stringify(counter)}`);
  }
}
