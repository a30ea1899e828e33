// Slow: the quick run omits this file.
// What waits on quiet keys outlives the history of its start, while the rest of the store is busy and compacts.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment, TOPOLOGIES } from '../service-levels/deployment.ts';

/** Length of a round. It is long enough for a progress notification to follow the previous round's writes. */
const ROUND_MS = 150_000;
const SETTLE_MS = 5_000;

/** Writes other keys for a while, and returns a revision from the start of that time. */
async function keepBusy(deployment, store): Promise<number> {
  await deployment.sleep(SETTLE_MS);
  for (let count = 0; count < 3; count += 1) await store.put('a', '');
  const { revision } = await store.put('a', '');
  for (let ms = 0; ms < ROUND_MS; ms += 5_000) await Promise.all([store.put('a', ''), deployment.sleep(5_000)]);
  return revision;
}

async function first(items) {
  for await (const item of items) return item;
}

/** Starts every kind of waiting operation. Each promise resolves with the value that `wakeAll` sends. */
async function startWaiting(store) {
  const cronRuns = Promise.withResolvers();
  const leaders = store.leaders('y/boss')[Symbol.asyncIterator]();
  await leaders.next();
  const id = await store.queue('later').add('job');
  store.queue('idle').work(({ value }) => `${value} done`);
  await store.cron('yearly', '0 0 29 2 *', () => cronRuns.resolve('run'));
  const waits = {
    watch: first(store.watch('x')).then(({ kv }) => kv.valueText),
    previous: first(store.watch('z', { previous: true })).then(({ previous }) => previous.valueText),
    message: first(store.topic('news').subscribe()).then(({ value }) => value),
    lock: store.lock('y/lock', { ttlSeconds: 60 }).then(() => 'held'),
    leader: leaders.next().then(({ value }) => value.valueText),
    result: store.queue('later').result(id),
    cron: cronRuns.promise,
  };
  for (const wait of Object.values(waits)) wait.catch(() => {}); // awaited by the test
  return waits;
}

for (const topology of TOPOLOGIES) {
  test(`watches of idle keys continue after a compaction and a failover (${topology})`, () =>
    Deployment.run(topology, 1, async (deployment) => {
      const [{ store }, { store: other }] = [deployment.addInstance(), deployment.addInstance()];
      const change = first(store.watch('x'));
      change.catch(() => {}); // awaited below
      await other.compact(await keepBusy(deployment, other));
      await restartAll(deployment);
      await other.put('x', 'new');
      assert.equal((await change).kv.valueText, 'new');
    }));

  test(`waiting recipes continue after a compaction and a failover (${topology})`, () =>
    Deployment.run(topology, 1, async (deployment) => {
      const [{ store }, { store: other }] = [deployment.addInstance(), deployment.addInstance()];
      await other.put('z', 'old');
      const held = await other.lock('y/lock', { ttlSeconds: 60 });
      const waits = await startWaiting(store);
      await other.compact(await keepBusy(deployment, other));
      await restartAll(deployment);

      await other.put('x', 'new');
      await other.put('z', 'new');
      await other.topic('news').publish('hello');
      await held.release();
      await other.elect('y/boss', { value: 'ada' });
      other.queue('later').work(() => 'late');
      await other.triggerCron('yearly');
      assert.equal(await other.queue('idle').result(await other.queue('idle').add('job')), 'job done');
      assert.deepEqual(await Promise.all(Object.values(waits)), ['new', 'old', 'hello', 'held', 'ada', 'late', 'run']);
    }));
}

async function restartAll(deployment): Promise<void> {
  for (const member of deployment.members) {
    await deployment.kill(member);
    await deployment.sleep(SETTLE_MS);
    await deployment.restart(member.name);
  }
}
