/** Jobs whose transactions cross shards. The store has three ranges, which begin at '', 'h' and 'p'. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deployment } from '../deployment.ts';

const ORDERS = 120;
/**
 * Budget of commands per order. A checkout costs three commands in each of three shards. Without batching, its job
 * would cost as many again, three more in the lease group, and a claim.
 */
const COMMANDS_MAX = 15;
/**
 * Limits on the order rate and the log entries, relative to a run with `batchCompletions`. Both vary by seed. With one
 * counter for all completions, they are about 0.15 and 5.
 */
const RELATIVE_RATE_MIN = 0.75;
const RELATIVE_LOG_ENTRIES_MAX = 2;
/** Maximum delay of a job: about 250 ms of waiting for the batch in flight, plus the job's own requests. */
const DELAY_MS_MAX = 500;

const pay = (job) =>
  job.transact(async (tx) => {
    await tx.increment(`k/orders/${job.value}`);
    tx.put(`a/paid/${job.value}`, '');
  });

/** Returns what an order and its job cost, and their rate in virtual time. */
async function measureOrders(handler, { batchCompletions = false, instances = 2, callers = 12, orders = ORDERS } = {}) {
  let measured = null;
  await Deployment.run('sharded', 1, async (deployment) => {
    const stores = Array.from({ length: instances }, () => deployment.addInstance().store);
    let [placed, paid] = [0, 0];
    for (const store of stores) {
      const worker = store.queue('payments').work(handler, { concurrency: 16, batchCompletions });
      worker.on('completed', () => (paid += 1));
    }
    const placeOrders = async (count: number): Promise<void> => {
      const call = async (store) => {
        while (placed < count) {
          const order = placed++;
          await store.transact(async (tx) => {
            await tx.increment(`a/stock/${order}`, -1);
            tx.put(`k/orders/${order}`, '0');
            store.queue('payments').in(tx).add(order);
          });
        }
      };
      await Promise.all(stores.flatMap((store) => Array.from({ length: callers }, () => call(store))));
      await deployment.until('the orders are paid', () => paid === count);
    };
    await placeOrders(4);
    const startMs = stores[0].clock.now();
    const { commands, writes } = await deployment.meter.count(() => placeOrders(4 + orders));
    const perSecond = (1_000 * orders) / (stores[0].clock.now() - startMs);
    measured = { commands: commands / orders, logEntries: writes / orders, perSecond };
  });
  return measured;
}

for (const [ending, handler, batchCompletions] of [
  ['job.transact in batches', pay, true],
  ['a return', () => {}, false],
]) {
  test(`an order across shards costs at most ${COMMANDS_MAX} commands, if its job ends with ${ending}`, async (t) => {
    const { commands } = await measureOrders(handler, { batchCompletions });
    t.diagnostic(`${commands.toFixed(1)} commands`);
    assert.ok(commands <= COMMANDS_MAX, `${commands} commands for an order`);
  });
}

test("job completions that commit individually do not wait for each other's locks", async (t) => {
  const load = { instances: 3, callers: 16, orders: 2 * ORDERS };
  const alone = await measureOrders(pay, load);
  const batched = await measureOrders(pay, { ...load, batchCompletions: true });
  const figures = JSON.stringify({ alone, batched });
  t.diagnostic(figures);
  assert.ok(alone.perSecond >= RELATIVE_RATE_MIN * batched.perSecond, figures);
  assert.ok(alone.logEntries <= RELATIVE_LOG_ENTRIES_MAX * batched.logEntries, figures);
});

for (const moment of ['before', 'during']) {
  test(`each job of a batch completes once, if a shard that one of them needs fails ${moment} the commit`, () =>
    Deployment.run('sharded', 2, async (deployment) => {
      const { group } = deployment.map.shards.find(({ from }) => from === 'h');
      // otherwise placement would add replicas again
      await deployment.request({ type: 'grow', settings: { movesMax: 0 } });
      await deployment.request({ type: 'move', group, to: ['c'] });
      await deployment.until('the shard has moved', () => deployment.map.groups.get(group).move === null);
      const { store } = deployment.addInstance();
      const queue = store.queue('payments', { attempts: 1 });
      const keys = ['a/0', 'a/1', 'k/2', 'a/3'];
      const go = Promise.withResolvers<void>();
      const completed: string[] = [];
      let started = 0;
      const handler = async (job) => {
        if (job.value === null) return;
        started += 1;
        await go.promise;
        await job.transact((tx) => tx.put(job.value, ''));
        completed.push(job.value);
      };
      queue.work(handler, { concurrency: keys.length, ttlSeconds: 60, batchCompletions: true });
      // How long a worker waits for a batch depends on its recent round trips, and its first claim is slow.
      for (let turn = 0; turn < 3; turn += 1) await queue.add(null).then(() => deployment.sleep(100));
      await queue.addMany(keys.map((value) => ({ value })));
      await deployment.until('the jobs have started', () => started === keys.length);

      await store.put('k/warm', '');
      const killed = deployment.kill(deployment.members.find(({ name }) => name === 'c'));
      if (moment === 'before') await deployment.sleep(3_000);
      go.resolve();
      await Promise.all([killed, deployment.sleep(DELAY_MS_MAX)]);
      if (moment === 'before') assert.deepEqual(completed.toSorted(), ['a/0', 'a/1', 'a/3']);

      await deployment.restart('c');
      await deployment.until('all jobs have completed', () => completed.length === keys.length);
      assert.deepEqual(
        (await store.getMany(keys)).map(({ version }) => version),
        [1, 1, 1, 1],
      );
    }));
}
