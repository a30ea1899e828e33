/**
 * Runs workers whose handlers end their attempts in every possible way, and checks what the workers report to the
 * handlers.
 */
import assert from 'node:assert/strict';
import { type Job, NonRetryableError, op, type Store, type Worker } from '../../../src/exports/coterie.ts';
import { startFault } from '../../../src/runtimes/sim/faults.ts';
import { counterOf, describeJob, QUEUE, type State, type StoredJob, WRITES } from './history.ts';
import { type Action, stuckMs } from './plan.ts';
import { type Attempt, codeOf, padding, type Result, type Scenario, type Value } from './scenario.ts';

const PROGRESS_BYTES = 16_000;
const RESULT_BYTES = 400_000;
const HANG_MS = 3_000;
/** Error codes of `done()` that guarantee that nothing was written. */
const NOT_WRITTEN = ['leaseLost', 'jobCancelled', 'jobTimedOut', 'workerClosed'];

/** The workers of one machine, from one boot until its crash. */
export class Consumer {
  readonly #scenario: Scenario;
  readonly #store: Store;
  readonly #machine: string;
  readonly #life: number;
  readonly #onProbe: (machine: string) => Promise<void>;
  #tick: Promise<void> | null = null;

  constructor(scenario: Scenario, store: Store, machine: string, onProbe: (machine: string) => Promise<void>) {
    this.#scenario = scenario;
    this.#store = store;
    this.#machine = machine;
    this.#life = scenario.cluster.simulation.life(machine);
    this.#onProbe = onProbe;
  }

  /** Starts and closes workers repeatedly. Resolves once the final workers, which are never closed, have started. */
  async run(concurrency: number): Promise<void> {
    const length = Math.min(this.#scenario.plan.workersPerMachine, concurrency);
    await Promise.all(Array.from({ length }, () => this.#runWorkersInTurn(concurrency / length)));
  }

  async #runWorkersInTurn(concurrency: number): Promise<void> {
    const { plan, random, calm, fail } = this.#scenario;
    const { clock } = this.#store;
    const queue = this.#store.queue<Value, Result>(QUEUE, plan.options);
    const { ttlSeconds, batchCompletions } = plan;
    for (;;) {
      const worker = queue.work((job) => this.#handle(job), {
        concurrency,
        ttlSeconds,
        batchCompletions,
        onError() {},
      });
      const onStopped = (): void => fail(new Error(`the worker on ${this.#machine} stopped: ${worker.signal.reason}`));
      worker.signal.addEventListener('abort', onStopped);
      this.#checkEvents(worker);
      if (!plan.closesWorkers) return;
      await clock.wait(random.between(0, 4_000));
      if (calm.aborted) return;
      worker.signal.removeEventListener('abort', onStopped);
      const timeoutMs = random.pick([0, 200, undefined]);
      const onLate = (): void => fail(new Error(`close({ timeoutMs: ${timeoutMs} }) did not keep its deadline`));
      const isTimed = timeoutMs !== undefined && !plan.hasMachineFaults;
      const stopTimer = clock.after(isTimed ? timeoutMs + 1_100 : 3 * stuckMs(plan), onLate);
      await worker.close(timeoutMs === undefined ? {} : { timeoutMs });
      stopTimer();
    }
  }

  /**
   * Whether this machine has crashed. Code that was running at the crash continues until its next `await`, and must
   * have no effects.
   */
  get #hasCrashed(): boolean {
    const { simulation } = this.#scenario.cluster;
    return !simulation.isUp(this.#machine) || simulation.life(this.#machine) !== this.#life;
  }

  async #handle(job: Job<Value, Result>): Promise<Result | undefined> {
    const { plan, random, calm, attempts, faults, cluster } = this.#scenario;
    const { clock } = this.#store;
    if (this.#hasCrashed) return new Promise(() => {});
    const { serial, kind } = job.value;
    const attempt: Attempt = { serial, token: job.token, action: null, ending: null, endRevision: 0 };
    attempts.push(attempt);
    const end = (ending: string): void => {
      if (attempt.ending === null) Object.assign(attempt, { ending, endRevision: faults.revision });
    };
    const onAbort = (): void => {
      const code = codeOf(job.signal.reason);
      end(code);
      if (code === 'jobCancelled') this.#expectCancelled(job, 'its signal');
    };
    if (job.signal.aborted) onAbort();
    job.signal.addEventListener('abort', onAbort);
    if (kind === 'probe') await this.#onProbe(this.#machine);
    if (random.chance(0.3)) void job.progress(padding(this.#scenario, PROGRESS_BYTES));
    if (plan.endsTogether) {
      this.#tick ??= clock.wait(plan.handlerMs).then(() => {
        this.#tick = null;
      });
      await this.#tick;
    } else if (plan.handlerMs > 0 && random.chance(0.8)) await clock.wait(random.between(0, plan.handlerMs));
    if (kind === 'crash') {
      const { simulation } = cluster;
      startFault(simulation, { type: 'crash', nodes: [this.#machine], atMs: simulation.nowMs, forMs: 300 });
      return new Promise(() => {});
    }
    let action = calm.aborted ? random.pick(['return', 'done'] as const) : random.pick(plan.actions);
    if (action === 'hang') action = await clock.wait(HANG_MS).then(() => 'done' as const);
    attempt.action = action;
    end(action);
    return this.#act(job, action);
  }

  async #act(job: Job<Value, Result>, action: Exclude<Action, 'hang'>): Promise<Result | undefined> {
    const { random } = this.#scenario;
    const result = { serial: job.value.serial, padding: padding(this.#scenario, RESULT_BYTES) };
    if (action === 'return') return result;
    if (action === 'throw') throw new Error('thrown');
    if (action === 'throwFinal') throw new NonRetryableError('thrown');
    if (action === 'done' || action === 'doneWith') {
      await this.#complete(job, action === 'done' ? undefined : result);
    } else {
      await (action === 'release' ? job.release() : job.retryAfter(random.integer(500)));
      this.#expectNext(job, `${action}() resolved`, ['waiting', 'delayed']);
    }
    return undefined;
  }

  async #complete(job: Job<Value, Result>, result: Result | undefined): Promise<void> {
    const { history } = this.#scenario;
    const key = `${WRITES}${job.value.serial}/${job.token}`;
    try {
      if (counterOf(job.value.serial) !== null) await this.#transact(job, key, result);
      else await (result === undefined ? job.done(op.put(key, '')) : job.doneWith(result, op.put(key, '')));
      this.#expect(job, 'done() resolved, but wrote nothing', () => history.writes.has(key));
    } catch (error) {
      const code = codeOf(error);
      if (code === 'jobCancelled') this.#expectCancelled(job, 'done()');
      if (code !== 'unknownOutcome') {
        const notWritten = counterOf(job.value.serial) === null ? NOT_WRITTEN : [...NOT_WRITTEN, 'unavailable'];
        this.#expect(job, `done() rejected with ${error}`, () => notWritten.includes(code));
        this.#expect(job, `done() rejected with ${code}, but wrote`, () => !history.writes.has(key));
      }
      throw error;
    }
  }

  async #transact(job: Job<Value, Result>, key: string, result: Result | undefined): Promise<void> {
    const { serial } = job.value;
    try {
      await job.transact(async (tx) => {
        await tx.increment(counterOf(serial));
        tx.put(key, '');
        return result;
      });
    } catch (error) {
      // Unlike after `done()`, the attempt can still time out while the function of `job.transact` runs.
      const attempt = this.#scenario.attempts.find((each) => each.serial === serial && each.token === job.token);
      if (codeOf(error) === 'jobTimedOut') attempt.ending = 'jobTimedOut';
      throw error;
    }
  }

  #checkEvents(worker: Worker<Value, Result>): void {
    const { history } = this.#scenario;
    const reported = new Set<string>();
    const once = (job: Job<Value>, event: string): void => {
      const isFirst = !reported.has(`${job.id} ${job.token}`);
      reported.add(`${job.id} ${job.token}`);
      this.#expect(job, `a second event, ${event}`, () => isFirst);
    };
    worker.on('completed', (job) => {
      once(job, 'completed');
      this.#expectNext(job, "the event 'completed'", ['completed']);
    });
    worker.on('failed', (job, _, { willRetry }) => {
      once(job, 'failed');
      this.#expectNext(
        job,
        `the event 'failed' with willRetry ${willRetry}`,
        willRetry ? ['waiting', 'delayed'] : ['failed'],
      );
    });
    worker.on('stalled', (job) => {
      this.#expect(job, "the event 'stalled'", ({ steps }) =>
        steps.some(({ worker: name = '', revision }) => revision <= job.token && history.workerEnds.has(name)),
      );
    });
  }

  #expectCancelled(job: Job<Value>, source: string): void {
    this.#expect(job, `${source} reported jobCancelled`, ({ steps }) =>
      ['cancelled', 'removed'].includes(String(steps.at(-1)?.state)),
    );
  }

  #expectNext(job: Job<Value>, claim: string, states: readonly State[]): void {
    this.#expect(job, claim, ({ steps }) => {
      const next = steps.find(({ revision }) => revision > job.token);
      return next !== undefined && states.includes(next.state);
    });
  }

  #expect({ value, token }: Job<Value>, claim: string, isTrue: (job: StoredJob) => boolean): void {
    const { checks, history } = this.#scenario;
    if (this.#hasCrashed) return;
    checks.push(() => {
      const job = history.jobs.get(value.serial);
      assert.ok(job !== undefined, `job ${value.serial} ran, but was never added`);
      assert.ok(isTrue(job), `untrue for the claim at ${token}: ${claim}; ${describeJob(job)}`);
    });
  }
}
