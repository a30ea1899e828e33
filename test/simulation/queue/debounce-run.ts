/**
 * Simulates producers that add debounced jobs for a few keys, and cancel, move and retry them, under faults.
 *
 * - A key has at most one admitted job and one successor, and no value is claimed after a newer one.
 * - An acknowledged value, or a later one of its producer, is stored during the call in the job whose id the call returns.
 * - The last value of a key is claimed, unless its job was cancelled.
 * - In the end, no key is left without a TTL.
 */
import assert from 'node:assert/strict';
import { NonRetryableError, type Queue, type Store } from '../../../src/exports/coterie.ts';
import { type SimulatedCluster, simulate } from '../../../src/exports/testing.ts';
import { Random } from '../../../src/kernel/random.ts';
import { leftovers } from '../../../src/store/recipes/queue/producer/debounce.fixture.ts';
import { retryTransient } from '../../../src/store/recipes/retry.ts';
import { type DebouncedValue, DebounceHistory } from './debounce-history.ts';
import { followChanges, QUEUE } from './history.ts';
import { drawPlan, type Plan, stuckMs } from './plan.ts';
import { EXPECTED_ERRORS } from './producer.ts';
import { REQUEST_DELAY_MS_MAX, RequestFaults } from './request-faults.ts';
import { codeOf } from './scenario.ts';

const FAULTS_MS = 8_000;
const KEYS = ['a', 'b'];

export async function simulateDebounce(seed: number): Promise<void> {
  const random = new Random(`debounce/${seed}`);
  const plan = drawPlan(random, seed);
  using faults = new RequestFaults(random, plan.requestFaults, plan.requestFaultShare, plan.placement);
  const options = { seed, members: plan.members, faultsUntilMs: FAULTS_MS, withinMs: 1_800_000, shrink: false };
  try {
    await simulate(plan.hasMachineFaults ? options : { ...options, faults: [] }, (cluster) =>
      new Run(cluster, plan, random, faults).run(),
    );
  } catch (error) {
    const cause = (error as Error).cause ?? error;
    const replay = `SEED=${seed} npm test -- test/simulation/queue/debounce.test.ts --name 'every property'`;
    throw new Error(`seed ${seed}: ${(cause as Error).message}\nto replay: ${replay}`, { cause });
  }
}

class Run {
  readonly #cluster: SimulatedCluster;
  readonly #plan: Plan;
  readonly #random: Random;
  readonly #faults: RequestFaults;
  readonly #history = new DebounceHistory();
  readonly #acknowledged: { value: DebouncedValue; id: string; from: number; to: number }[] = [];
  readonly #cancelledIds = new Set<string>();
  #serial = 0;
  #isCalm = false;

  constructor(cluster: SimulatedCluster, plan: Plan, random: Random, faults: RequestFaults) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#random = random;
    this.#faults = faults;
    faults.exempt = cluster.store.clock;
  }

  run(): Promise<void> {
    const following = followChanges(this.#cluster.store, (changes) => this.#history.apply(changes));
    return Promise.race([following, this.#exercise().then(() => this.#check())]);
  }

  async #exercise(): Promise<void> {
    const [cluster, plan, faults] = [this.#cluster, this.#plan, this.#faults];
    const { clock } = cluster.store;
    for (const [index, concurrency] of plan.workers.entries())
      void cluster.run(`worker-${index}`, async (store) => this.#work(store, concurrency));
    const names = Array.from({ length: plan.producers }, (_, index) => `producer-${index}`);
    const disturb = async (): Promise<void> => {
      for (const endMs = clock.now() + FAULTS_MS; clock.now() < endMs; await clock.wait(300))
        faults.isFull = plan.fillsQuota && this.#random.chance(0.25);
      this.#isCalm = true;
      Object.assign(faults, { isFull: false, share: 0 });
    };
    await Promise.all([disturb(), ...names.map((name) => this.#produce(cluster.connect(name), name))]);
    await Promise.all([cluster.healed(), clock.wait(REQUEST_DELAY_MS_MAX)]);
  }

  #work(store: Store, concurrency: number): void {
    const { options, ttlSeconds, batchCompletions, handlerMs } = this.#plan;
    const queue = store.queue<DebouncedValue>(QUEUE, options);
    queue.work(
      async (job) => {
        await store.clock.wait(this.#random.between(0, handlerMs + 100));
        const action = this.#random.pick(['return', 'return', 'throw', 'throwFinal', 'retryAfter', 'addNext']);
        if (action === 'throw') throw new Error('again');
        if (action === 'throwFinal') throw new NonRetryableError('never');
        if (action === 'retryAfter') await job.retryAfter(100);
        if (action !== 'addNext' || this.#isCalm) return;
        const { value, ...rest } = this.#job('worker', job.value.key);
        await job.transact((tx) => queue.in(tx).add(value, rest));
      },
      { concurrency, ttlSeconds, batchCompletions, onError() {} },
    );
  }

  async #produce(store: Store, producer: string): Promise<void> {
    const queue = store.queue<DebouncedValue>(QUEUE, this.#plan.options);
    while (!this.#isCalm) {
      const call = this.#random.chance(0.6) ? this.#add(store, queue, producer) : this.#administer(store, queue);
      await call.catch((error: unknown) => {
        if (!EXPECTED_ERRORS.includes(codeOf(error))) throw error;
      });
      await store.clock.wait(this.#random.exponential(2 * this.#plan.callGapMs));
    }
  }

  #job(producer: string, key: string = this.#random.pick(KEYS)) {
    this.#serial += 1;
    const [delayMs, priority] = [this.#random.pick([0, 0, 400]), this.#random.pick([0, 0, 1])];
    return { value: { key, producer, serial: this.#serial }, debounceKey: key, delayMs, priority };
  }

  async #add(store: Store, queue: Queue<DebouncedValue>, producer: string): Promise<void> {
    const jobs = Array.from({ length: 1 + this.#random.integer(3) }, () => this.#job(producer));
    const addEach = async (): Promise<string[]> => {
      const adding = jobs.map(({ value, ...options }) => queue.add(value, options));
      await Promise.allSettled(adding);
      return Promise.all(adding);
    };
    const from = this.#faults.revision;
    const ids = await this.#random.pick([
      addEach,
      () => queue.addMany(jobs),
      () => store.transact((tx) => queue.in(tx).addMany(jobs)),
    ])();
    for (const [index, id] of ids.entries())
      this.#acknowledged.push({ value: jobs[index].value, id, from, to: this.#faults.revision });
  }

  async #administer(store: Store, queue: Queue<DebouncedValue>): Promise<void> {
    const id = this.#history.values.at(-1 - this.#random.integer(3))?.id ?? 'none';
    const call = this.#random.pick(['retry', 'retry', 'changeDelay', 'cancel']);
    if (call === 'retry') return void (await queue.retry());
    if (call === 'cancel') this.#cancelledIds.add(id);
    const change = (jobs: Pick<typeof queue, 'cancel' | 'changeDelay'>): Promise<boolean> =>
      call === 'cancel' ? jobs.cancel(id) : jobs.changeDelay(id, this.#random.pick([0, 700]));
    await (this.#plan.calls.includes('transact') ? store.transact((tx) => change(queue.in(tx))) : change(queue));
  }

  async #check(): Promise<void> {
    const { store } = this.#cluster;
    const history = this.#history;
    const insist = <R>(call: () => Promise<R>): Promise<R> => retryTransient(store.clock, undefined, call);
    const waitUntilEmpty = async (what: string, rest: () => Promise<string[]> | string[]): Promise<void> => {
      for (const endMs = store.clock.now() + 2 * stuckMs(this.#plan); (await rest()).length > 0;) {
        assert.ok(store.clock.now() < endMs, `${what}: ${await rest()}`);
        await store.clock.wait(500);
      }
    };
    const { revision } = await insist(() => store.put('marker', ''));
    while (history.revision < revision) await store.clock.wait(10);
    await waitUntilEmpty('stuck', () => history.unfinished);
    await insist(() => store.queue(QUEUE).discard());
    await waitUntilEmpty('leaked', () => insist(() => leftovers(store, QUEUE)));

    for (const { value, id, from, to } of this.#acknowledged) {
      const stored = history.values.findLast(
        (each) => each.id === id && each.producer === value.producer && each.revision > from && each.revision <= to,
      );
      assert.ok(stored?.key === value.key && stored.serial >= value.serial, `value ${value.serial} is not in ${id}`);
    }
    for (const key of KEYS) {
      const last = history.values.findLast((each) => each.key === key);
      const isLost = last !== undefined && !last.isClaimed && !this.#cancelledIds.has(last.id);
      assert.ok(!isLost, `the last value of ${key}, ${last?.serial}, never ran`);
    }
  }
}
