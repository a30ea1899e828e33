/**
 * Simulates real producers and workers of one queue.
 *   1. For `FAULTS_MS`, producers make random calls on a few ids, while requests, machines and the store have faults.
 *   2. Faults and calls stop. The queue must drain, every `result()` must settle, and every worker must still take jobs.
 *   3. Everything that the API has reported is compared with the store's history.
 */
import assert from 'node:assert/strict';
import type { Change, Store } from '../../../src/exports/coterie.ts';
import { simulate } from '../../../src/exports/testing.ts';
import { Random } from '../../../src/kernel/random.ts';
import { LIMITS } from '../../../src/store/recipes/queue/limits.ts';
import { retryTransient } from '../../../src/store/recipes/retry.ts';
import { Consumer } from './consumer.ts';
import {
  COUNTERS,
  counterOf,
  DEAD_LETTERS,
  describeJob,
  followChanges,
  History,
  isUnfinished,
  QUEUE,
} from './history.ts';
import { drawPlan, type Plan, stuckMs } from './plan.ts';
import { JobSource, Producer } from './producer.ts';
import { checkProperties } from './properties.ts';
import { REQUEST_DELAY_MS_MAX, RequestFaults } from './request-faults.ts';
import type { Scenario, Value } from './scenario.ts';

const FAULTS_MS = 8_000;
const REPLACE_GAP_MS = 40;
const BOOKING_GAP_MS = 150;

export function planOf(seed: number): Plan {
  return drawPlan(new Random(`queue/${seed}`), seed);
}

/**
 * Rejects with an error that names the seed and the command that replays it.
 * @param features  replace those that the seed draws, so that a planted bug shows sooner
 */
export async function simulateQueue(seed: number, features: Partial<Plan> = {}): Promise<void> {
  const random = new Random(`queue/${seed}`);
  const plan = { ...drawPlan(random, seed), ...features };
  using faults = new RequestFaults(random, plan.requestFaults, plan.requestFaultShare, plan.placement);
  const options = { seed, members: plan.members, faultsUntilMs: FAULTS_MS, withinMs: 1_800_000, shrink: false };
  const limits = { ...LIMITS };
  Object.assign(LIMITS, plan.limits);
  try {
    await simulate(plan.hasMachineFaults ? options : { ...options, faults: [] }, (cluster) => {
      const { promise: failed, reject: fail } = Promise.withResolvers<void>();
      const calm = new AbortController();
      const records = { history: new History(), attempts: [], groups: new Map(), removals: [], checks: [] };
      faults.exempt = cluster.store.clock;
      return Promise.race([failed, run({ cluster, plan, random, faults, ...records, calm: calm.signal, fail }, calm)]);
    });
  } catch (error) {
    const cause = (error as Error).cause ?? error;
    const replay = `SEED=${seed} npm test -- test/simulation/queue/queue.test.ts -t 'every property'`;
    throw new Error(`seed ${seed}: ${(cause as Error).message}\nto replay: ${replay}\n${JSON.stringify(plan)}`, {
      cause,
    });
  } finally {
    Object.assign(LIMITS, limits);
  }
}

async function run(scenario: Scenario, calm: AbortController): Promise<void> {
  const { cluster, plan, random, faults, history, fail } = scenario;
  const { store } = cluster;
  const queue = store.queue<Value>(QUEUE, plan.options);
  const insist = <R>(call: () => Promise<R>): Promise<R> => retryTransient(store.clock, undefined, call);
  const skewed = (client: Store): Store => {
    const { date } = client.clock;
    const skewMs = random.between(-plan.skewMs, plan.skewMs);
    client.clock.date = () => new Date(date().getTime() + skewMs);
    return client;
  };
  const catchUp = recordHistory(scenario);
  const probed = new Set<string>();
  const allProbed = Promise.withResolvers<void>();
  const onProbe = (machine: string): Promise<void> => {
    if (probed.add(machine).size === plan.workers.length) allProbed.resolve();
    return allProbed.promise;
  };
  for (const [index, concurrency] of plan.workers.entries()) {
    const machine = `worker-${index}`;
    void cluster.run(machine, (own) =>
      new Consumer(scenario, skewed(own), machine, onProbe).run(concurrency).catch(fail),
    );
  }
  const source = new JobSource(scenario);
  const backlog = Array.from({ length: plan.backlog }, (_, index) => source.job(`backlog-${index}`));
  await insist(() => queue.addMany(backlog));
  const producers = Array.from(
    { length: plan.producers },
    (_, index) => new Producer(scenario, source, skewed(cluster.connect(`producer-${index}`))),
  );
  const replacing = plan.replacesJobs && new Producer(scenario, source, store).run(['replace'], REPLACE_GAP_MS);
  // Few transactions commit under request faults, so a client without such faults also races with the workers.
  const booking =
    plan.calls.includes('transact') && new Producer(scenario, source, store).run(['transact'], BOOKING_GAP_MS);
  const producing = Promise.all([
    ...producers.map((producer) => producer.run(plan.calls, plan.callGapMs)),
    replacing,
    booking,
    disturbStore(scenario),
  ]).catch(fail);

  await store.clock.wait(FAULTS_MS);
  calm.abort();
  faults.share = 0;
  await Promise.all([producing, cluster.healed(), store.clock.wait(REQUEST_DELAY_MS_MAX)]);
  await insist(() => queue.resume());

  const unfinished = () => [...history.jobs.values()].filter(({ steps }) => isUnfinished(steps.at(-1)?.state));
  const settle = async (describeRest: () => string[]): Promise<void> => {
    const countSteps = (): number => [...history.jobs.values()].reduce((sum, { steps }) => sum + steps.length, 0);
    await catchUp();
    for (let idleMs = 0; describeRest().length > 0;) {
      assert.ok(idleMs < stuckMs(plan), `stuck: ${describeRest().join('\n')}`);
      const before = countSteps();
      await store.clock.wait(500);
      idleMs = countSteps() === before ? idleMs + 500 : 0;
    }
  };
  await settle(() => unfinished().map(describeJob));
  await settle(() =>
    producers.flatMap(({ waiting }) => [...waiting].map(({ id }) => `result(${id}) for ${history.describe(id)}`)),
  );
  await queue.addMany(plan.workers.flatMap((slots) => Array.from({ length: slots }, () => source.probe())));
  await settle(() => (unfinished().length === 0 ? [] : [`only [${[...probed]}] of the workers take jobs`]));
  await catchUp();

  checkProperties(scenario);
  for (const check of scenario.checks) check();
  await checkCounts(scenario);
  await checkDeadLetters(scenario);
}

/** Follows all changes. Returns a function that waits until the history has every earlier write. */
function recordHistory({ cluster: { store }, history, faults, fail }: Scenario): () => Promise<void> {
  const apply = (changes: readonly Change[]): void => history.apply(changes[0].revision, changes);
  followChanges(store, apply, (revision) => faults.observe(revision)).catch(fail);
  return async () => {
    const { revision } = await retryTransient(store.clock, undefined, () => store.put('marker', ''));
    while (history.revision < revision) await store.clock.wait(10);
  };
}

/** Compacts the store's history, and fills and frees its quota. */
async function disturbStore({ cluster: { store }, plan, random, faults, history, calm }: Scenario): Promise<void> {
  while (!calm.aborted) {
    faults.isFull = plan.fillsQuota && random.chance(faults.isFull ? 0.7 : 0.15);
    if (plan.compacts) store.compact(history.revision).catch(() => {});
    await store.clock.wait(random.between(0, 600));
  }
  faults.isFull = false;
}

/**
 * Checks that the queue's totals count each finished job once, and that no transaction overwrote another's increment.
 */
async function checkCounts({ cluster: { store }, history }: Scenario): Promise<void> {
  const steps = [...history.jobs.values()].flatMap((job) => job.steps);
  for (const state of ['completed', 'failed']) {
    const prefix = `queue/${QUEUE}/_totals/${state}/`;
    let total = 0;
    for await (const { keyText, version } of store.range({ prefix }))
      total += version * Number.parseInt(keyText.slice(prefix.length), 10);
    assert.equal(total, steps.filter((step) => step.state === state).length, `the total of ${state} jobs is wrong`);
  }
  let increments = 0;
  for await (const { valueText } of store.range({ prefix: COUNTERS })) increments += Number(valueText);
  const serials = [...history.writes.keys()].map((key) => Number(key.split('/')[1]));
  assert.equal(increments, serials.filter((serial) => counterOf(serial) !== null).length, 'an increment was lost');
}

/** Checks that a worker of the dead-letter queue gets each failure once, with the job's value and origin. */
async function checkDeadLetters({ cluster: { store }, history }: Scenario): Promise<void> {
  const expected = [...history.jobs.values()].flatMap(({ id, serial, deadLetters }) =>
    deadLetters.map(() => `${QUEUE} ${id} ${serial}`),
  );
  if (expected.length === 0) return;
  const queue = store.queue<Value>(DEAD_LETTERS);
  const received: string[] = [];
  const worker = queue.work(
    async ({ value, deadLetterOf }) => void received.push(`${deadLetterOf?.queue} ${deadLetterOf?.id} ${value.serial}`),
    { concurrency: 16 },
  );
  while (Object.values(await queue.counts()).some((count) => count > 0)) await store.clock.wait(200);
  await worker.close();
  assert.deepEqual(received.toSorted(), expected.toSorted());
}
