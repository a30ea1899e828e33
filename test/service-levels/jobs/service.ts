/** A shop whose instances all run transactions, workers and a cron. The load is the same for any number of instances. */

import type { Job, Store } from '../../../src/exports/coterie.ts';
import { Random } from '../../../src/kernel/random.ts';
import { STALLS_BEFORE_ISOLATION } from '../../../src/store/recipes/queue/worker/recovery/isolation.ts';
import type { Deployment, Instance } from '../deployment.ts';
import { Load } from '../load.ts';

export const TTL_MS = 3_000;
export const CRON_INTERVAL_MS = 2_000;
const CRON_RUN_MS = 1_000;
/** Duration of a long job, chosen so that two consecutive events interrupt the same job. */
export const LONG_JOB_MS = 6_000;
const SHORT_JOB_MS = 20;
const BACKOFF_MS = 100;
const ITEMS = ['a/stock/0', 'a/stock/1'];
const WORKER = { ttlSeconds: TTL_MS / 1_000, onError: () => {} };

/** Baseline duration of each operation. A job's time runs from `add` to the commit of its completion. */
export const OWN_MS = {
  checkout: 0,
  job: SHORT_JOB_MS,
  'grouped job': SHORT_JOB_MS,
  'retried job': BACKOFF_MS + SHORT_JOB_MS,
  'long job': LONG_JOB_MS,
  // Measured from any moment until the next run ends.
  cron: CRON_INTERVAL_MS,
};

interface Task {
  readonly kind: keyof typeof OWN_MS;
  readonly number: number;
}

export interface ServiceInstance extends Instance {
  /** Number of handlers that are running. */
  running: number;
  readonly workers: { close(options: { timeoutMs: number }): Promise<void> }[];
  readonly requests: Set<Promise<unknown>>;
}

export class Service {
  /** The instances that get requests. */
  readonly instances: ServiceInstance[] = [];
  readonly load: Load;
  /** Correctness violations, which no event's budget allows. */
  readonly violations: string[] = [];
  readonly #deployment: Deployment;
  readonly #random: Random;
  /** A client that only watches the results, and has no faults of its own. */
  readonly #observer: Store;
  readonly #endings = new Map<number, PromiseWithResolvers<void>>();
  /** The due times of the cron runs that have started and not committed. */
  readonly #openRuns = new Set<string>();
  #nextRun = Promise.withResolvers<void>();

  constructor(deployment: Deployment) {
    this.#deployment = deployment;
    this.#random = new Random(`${deployment.simulation.seed}/service`);
    this.load = new Load(deployment, { instances: 1, operations: {}, activities: [] });
    this.#observer = this.load.instances[0].store;
  }

  async start(instances: number): Promise<void> {
    const { revision } = await this.#observer.put('start', '');
    this.#watchResults(revision).catch((error) => {
      if (error.code !== 'closed') this.violations.push(`the observer failed: ${error}`);
    });
    await Promise.all(Array.from({ length: instances }, () => this.addInstance()));
    await this.#nextRun.promise;
    const { load } = this;
    load.repeat(2, (turn) => load.measure('checkout', () => this.#request((store) => checkout(store, turn))));
    load.repeat(1, () => load.measure('cron', () => this.#nextRun.promise));
    load.repeat(1, () => this.#runJob('job'));
    load.repeat(1, (turn) => this.#runJob('grouped job', `customer-${turn % 2}`));
    load.repeat(0.5, () => this.#runJob('retried job'));
    load.repeat(0.5, () => this.#runJob('long job'));
  }

  async stop(): Promise<void> {
    const begun = [...this.#openRuns];
    await this.load.stop().catch((error) => this.violations.push(error.message));
    for (const at of begun) if (this.#openRuns.has(at)) this.violations.push(`the cron run of ${at} was dropped`);
  }

  async addInstance(): Promise<void> {
    const instance: ServiceInstance = {
      ...this.#deployment.addInstance(),
      running: 0,
      workers: [],
      requests: new Set(),
    };
    const { store, workers } = instance;
    for (const kind of ['job', 'retried job'] as const) {
      const worker = queueFor(store, kind).work((job) => this.#handle(instance, job), { ...WORKER, concurrency: 25 });
      workers.push(worker);
    }
    const tick = async (run) => {
      const at = run.at.toISOString();
      this.#openRuns.add(at);
      await store.clock.wait(CRON_RUN_MS, run.signal);
      await run.transact((tx) => tx.put(`results/cron/${at}`, ''));
    };
    workers.push(await store.cron('tick', `*/${CRON_INTERVAL_MS / 1_000} * * * * *`, tick, WORKER));
    this.instances.push(instance);
  }

  /** Removes an instance as a load balancer would: sends it no more requests, and waits for those in flight. */
  async deregister(instance: ServiceInstance): Promise<void> {
    this.instances.splice(this.instances.indexOf(instance), 1);
    await Promise.allSettled(instance.requests);
  }

  /**
   * Sends a request to an instance. The oldest instance gets half of all requests, so that an event there has a visible
   * effect.
   */
  #request(call: (store: Store) => Promise<unknown>): Promise<unknown> {
    const { store, requests } = this.instances[this.#random.integer(2) * this.#random.integer(this.instances.length)];
    const request = call(store).finally(() => requests.delete(request));
    requests.add(request);
    return request;
  }

  #runJob(kind: Task['kind'], group?: string): Promise<void> {
    const number = this.#endings.size;
    const ending = Promise.withResolvers<void>();
    this.#endings.set(number, ending);
    const add = (store: Store) => queueFor(store, kind).add({ kind, number }, { group });
    return this.load.measure(kind, () => Promise.all([this.#request(add), ending.promise]));
  }

  async #handle(instance: ServiceInstance, job: Job<Task>): Promise<void> {
    const { kind, number } = job.value;
    if (kind === 'retried job' && job.attempt === 1) throw new Error('the first attempt fails');
    if (job.attempt > (kind === 'retried job' ? 2 : 1)) this.#deployment.meter.fired.add('second run');
    if (job.stalls > 0) this.#deployment.meter.fired.add('stall');
    if (job.stalls >= STALLS_BEFORE_ISOLATION) this.#deployment.meter.fired.add('isolation');
    instance.running += 1;
    try {
      await instance.store.clock.wait(kind === 'long job' ? LONG_JOB_MS : SHORT_JOB_MS, job.signal);
      await job.transact((tx) => tx.put(`results/job/${number}`, ''));
    } finally {
      instance.running -= 1;
    }
  }

  async #watchResults(revision: number): Promise<void> {
    // Each job has only one attempt, so every attempt that is used up leaves a dead letter.
    this.#observer.queue<Task>('refunds').work(({ value }) => {
      this.#deployment.meter.fired.add('used-up attempt');
      this.#endings.get(value.number).resolve();
    }, WORKER);
    for await (const { kv } of this.#observer.watch({ prefix: 'results/' }, { revision })) {
      const [, type, name] = kv.keyText.split('/');
      if (kv.version > 1) this.violations.push(`${type} ${name} completed twice`);
      if (type === 'job') {
        this.#endings.get(Number(name)).resolve();
        continue;
      }
      this.#openRuns.delete(name);
      this.#nextRun.resolve();
      this.#nextRun = Promise.withResolvers();
    }
  }
}

function queueFor(store: Store, kind: Task['kind']) {
  const [name, attempts] = kind === 'retried job' ? ['payments', 2] : ['shipments', 1];
  return store.queue<Task>(name, { attempts, backoffMs: BACKOFF_MS, deadLetter: 'refunds' });
}

/** Runs a checkout transaction. In a sharded store, it writes to two shards. */
function checkout(store: Store, turn: number): Promise<void> {
  return store.transact(async (tx) => {
    await tx.increment(ITEMS[turn % ITEMS.length], -1);
    tx.put(`k/orders/${turn}`, '');
  });
}
