import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaseLostError } from '../../../src/exports/coterie.ts';
import { BackedKeyValueStore } from '../../../src/store/client/kv/backed-key-value-store.ts';
import { Attempt } from '../../../src/store/client/kv/transact/transact-attempt.ts';
import { LIMITS } from '../../../src/store/recipes/queue/limits.ts';
import { HeldJob } from '../../../src/store/recipes/queue/worker/attempt/held-job.ts';
import { Endings } from '../../../src/store/recipes/queue/worker/attempt/job-endings.ts';
import { QueuePolicy } from '../../../src/store/recipes/queue/worker/attempt/queue-policy.ts';
import { DispatcherClient } from '../../../src/store/recipes/queue/worker/dispatcher-client.ts';
import { seedCount } from '../../support/seeds.ts';
import type { Plan } from './plan.ts';
import { planOf, simulateQueue } from './run.ts';

/** Runs the first `count` seeds whose plan has the wanted features, by default after those of the short test. */
async function simulateSeeds(count: number, isWanted: (plan: Plan) => boolean = () => true, first = 3): Promise<void> {
  for (let seed = first, left = count; left > 0; seed += 1) {
    if (!isWanted(planOf(seed))) continue;
    await simulateQueue(seed);
    left -= 1;
  }
}

/** The search for a planted bug ends at the first seed that catches it. */
const SEARCH_SEEDS = 30;
const MORE_SEEDS = seedCount(1, 8);

/** A plan with a backlog of plain jobs and only request faults. It exposes bugs that few random plans would. */
const BACKLOG: Partial<Plan> = {
  members: 1,
  placement: 'member',
  hasMachineFaults: false,
  requestFaultShare: 0.1,
  fillsQuota: false,
  closesWorkers: false,
  options: { attempts: 3 },
  limits: { ...LIMITS },
  ttlSeconds: 15,
  workers: [2, 2, 2],
  producers: 1,
  backlog: 200,
  groups: [],
  calls: ['add'],
  replacesJobs: false,
  actions: ['return'],
  handlerMs: 50,
  crashShare: 0,
  largeShare: 0,
};

async function simulateBacklog(features: Partial<Plan>): Promise<void> {
  for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) await simulateQueue(seed, { ...BACKLOG, ...features });
}

// `npm run hunt` runs hundreds of seeds of `queue.test.ts`.
test(`a queue satisfies every property under faults, in ${MORE_SEEDS} more seeds`, () => simulateSeeds(MORE_SEEDS));

test('simulation catches a worker that completes a job that it should requeue', async (t) => {
  const planted = t.mock.method(HeldJob.prototype, 'abandon', function () {
    this.done().catch(() => {});
  });
  const search = simulateSeeds(SEARCH_SEEDS, (plan) => plan.closesWorkers && plan.handlerMs > 100);
  // The handler continues after the injected completion, so the error message depends on what it did next.
  await assert.rejects(
    search,
    /completed after (nothing|release|retryAfter)|taken from a live worker|done\(\) wrote at/,
  );
  // Without the planted bug, the same seed passes.
  planted.mock.restore();
  const [, seed] = await search.catch((error) => error.message.match(/^seed (\d+):/));
  await simulateQueue(Number(seed));
});

test('simulation catches a done() that reports leaseLost for a write with an unknown outcome', async (t) => {
  const { commit } = Endings.prototype;
  t.mock.method(Endings.prototype, 'commit', function (ending) {
    return commit.call(this, ending).catch((error) => {
      throw error.code === 'unknownOutcome' ? new LeaseLostError(0n, 'planted') : error;
    });
  });
  // A worker that closes at its deadline revokes its lease while a reply is still missing.
  const search = simulateBacklog({
    requestFaults: ['lostReply'],
    actions: ['done'],
    closesWorkers: true,
    workers: [16, 16, 16],
    handlerMs: 600,
  });
  await assert.rejects(search, /rejected with leaseLost, but wrote/);
});

test('simulation catches a worker that does not rewrite its key after a broken stream', async (t) => {
  const { commit } = BackedKeyValueStore.prototype;
  t.mock.method(BackedKeyValueStore.prototype, 'commit', async function (txn, options) {
    const rewrite = txn.success?.find(({ type, key }) => type === 'put' && Buffer.from(key).includes('/workers/'));
    const registered = rewrite && (await this.get(rewrite.key));
    if (!registered) return commit.call(this, txn, options);
    const result = await commit.call(this, { ...txn, success: txn.success.filter((each) => each !== rewrite) });
    return { ...result, revision: registered.modRevision };
  });
  // A delayed dispatcher step then claims or completes a job without the worker's knowledge.
  const search = simulateBacklog({ requestFaults: ['lateRequest', 'slowRequest'], requestFaultShare: 0.3 });
  await assert.rejects(search, /stuck: job|reported jobCancelled/);
});

test('simulation catches a worker that, after a broken stream, ignores the receipt for completions already written', async (t) => {
  const { settle } = DispatcherClient.prototype;
  t.mock.method(DispatcherClient.prototype, 'settle', function () {
    settle.call(this, undefined);
  });
  await assert.rejects(simulateBacklog({ requestFaults: ['lostReply'] }), /reported jobCancelled/);
});

test('simulation catches a transaction that cancels a job without noticing its concurrent claim', async (t) => {
  // Every other state transition also writes the job's body or its index key.
  const { compares } = Attempt.prototype;
  t.mock.method(Attempt.prototype, 'compares', function () {
    return compares.call(this).filter(({ key }) => !Buffer.from(key).includes('/waiting/'));
  });
  // The job must still be running at the commit. That is rare, so the search starts at a seed known to reach it.
  const search = simulateSeeds(SEARCH_SEEDS, (plan) => plan.calls.includes('transact') && plan.handlerMs > 100, 64);
  await assert.rejects(search, /untrue: .* in the transaction at/);
});

test('simulation catches a failed job that keeps its slot in its group', async (t) => {
  const { failed } = QueuePolicy.prototype;
  t.mock.method(QueuePolicy.prototype, 'failed', function (...given) {
    return failed.apply(this, given).filter(({ type }) => type !== 'delete');
  });
  const failsInGroups = ({ groups, actions, options }: Plan): boolean =>
    groups.length > 0 && actions.includes('throwFinal') && options.groupConcurrency === 1;
  await assert.rejects(simulateSeeds(SEARCH_SEEDS, failsInGroups), /stuck: job/);
});
