/** Calls every method of the queue at random, and checks that each result was true at some revision during its call. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { NewJob, Queue, Store } from '../../../src/exports/coterie.ts';
import { changeBooking } from './booking.ts';
import { describeJob, hasDelayAt, hasEnded, isUnfinished, QUEUE, type State, stateAt } from './history.ts';
import type { CallKind } from './plan.ts';
import { codeOf, padding, type Result, type Scenario, type Value } from './scenario.ts';

const STATES = ['waiting', 'delayed', 'active', 'failed'] as const;
export const EXPECTED_ERRORS = ['unavailable', 'unknownOutcome', 'answerGone', 'noSpace', 'compacted'];
const VALUE_BYTES = 400_000;

/** Hands out the jobs that producers add. An id is replaced some time after it has completed and become a duplicate. */
export class JobSource {
  readonly #scenario: Scenario;
  readonly #ids: string[];
  readonly #targeted = new Set<string>();
  #serial = 0;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#ids = Array.from({ length: scenario.plan.ids }, (_, index) => `first-${index}`);
  }

  id(): string {
    const { random, history } = this.#scenario;
    const index = random.integer(this.#ids.length);
    const state = history.jobAt(this.#ids[index])?.steps.at(-1)?.state;
    const isUsedUp = state === 'completed' ? random.chance(0.6) : state === 'failed' && random.chance(0.15);
    if (isUsedUp) this.#ids[index] = `id-${this.#nextSerial()}`;
    return this.#ids[index];
  }

  /**
   * Returns the id of an active or waiting job. No id is returned twice, because a cancellation could hide a stuck job.
   */
  unfinishedId(): string | undefined {
    const { random, history } = this.#scenario;
    const state = random.pick(this.#scenario.plan.replacedStates);
    const jobs = [...history.jobs.values()].filter(
      ({ id, steps }) => steps.at(-1)?.state === state && !this.#targeted.has(id),
    );
    if (jobs.length === 0) return undefined;
    const { id } = random.chance(0.5) ? random.pick(jobs) : jobs[jobs.length - 1];
    this.#targeted.add(id);
    return id;
  }

  /** Returns the id of a job that has a due time. */
  delayedId(): string | undefined {
    const { random, history } = this.#scenario;
    const jobs = [...history.jobs.values()].filter((job) => hasDelayAt(job, history.revision));
    return jobs.length === 0 ? undefined : random.pick(jobs).id;
  }

  /** Returns the id of the oldest waiting job without a group, which a worker is likely to claim soon. */
  nextId(): string | undefined {
    const { history, groups } = this.#scenario;
    const jobs = [...history.jobs.values()];
    return jobs.find(({ serial, steps }) => steps.at(-1)?.state === 'waiting' && !groups.has(serial))?.id;
  }

  job(id: string | undefined): NewJob<Value> {
    const { random, plan, groups } = this.#scenario;
    const kind = random.chance(plan.crashShare) ? 'crash' : 'normal';
    const value = { serial: this.#nextSerial(), kind, padding: padding(this.#scenario, VALUE_BYTES) } as const;
    const group = plan.groups.length > 0 && random.chance(0.7) ? random.pick(plan.groups) : undefined;
    if (group !== undefined) groups.set(value.serial, group);
    return {
      value,
      ...(id !== undefined && { id }),
      ...(group === undefined ? { priority: random.pick([0, 0, 0, 1, -1]) } : { group }),
      ...(random.chance(0.15) && { delayMs: random.integer(1_500) }),
      ...(random.chance(0.1) && { timeoutMs: 300 }),
    };
  }

  probe(): NewJob<Value> {
    return { value: { serial: this.#nextSerial(), kind: 'probe', padding: '' }, timeoutMs: 3_600_000 };
  }

  #nextSerial(): number {
    this.#serial += 1;
    return this.#serial;
  }
}

export class Producer {
  readonly #scenario: Scenario;
  readonly #source: JobSource;
  readonly #store: Store;
  readonly #queue: Queue<Value, Result>;
  /** The calls of `result()` that are still waiting, with their job ids. */
  readonly waiting = new Set<{ readonly id: string }>();

  constructor(scenario: Scenario, source: JobSource, store: Store) {
    this.#scenario = scenario;
    this.#source = source;
    this.#store = store;
    this.#queue = store.queue(QUEUE, scenario.plan.options);
  }

  async run(calls: readonly CallKind[], gapMs: number): Promise<void> {
    const { random, calm } = this.#scenario;
    while (!calm.aborted) {
      await this.#call(random.pick(calls)).catch((error: unknown) => {
        if (!EXPECTED_ERRORS.includes(codeOf(error))) throw error;
      });
      await this.#store.clock.wait(random.exponential(gapMs));
    }
  }

  async #call(kind: CallKind): Promise<void> {
    const { random, fail } = this.#scenario;
    const id = this.#source.id();
    const newJobs = (max: number): NewJob<Value>[] =>
      Array.from({ length: 1 + random.integer(max) }, () =>
        this.#source.job(random.chance(0.4) ? this.#source.id() : undefined),
      );
    switch (kind) {
      case 'add':
        return this.#add('add', [this.#source.job(random.chance(0.8) ? id : undefined)]);
      case 'adds':
        // One transaction cannot write a key twice.
        return this.#add('adds', [this.#source.job(id), this.#source.job(undefined)]);
      case 'addMany':
        return this.#add('addMany', newJobs(8));
      case 'cancel':
        return this.#cancel(id);
      case 'replace':
        return this.#replace(this.#source.unfinishedId());
      case 'transact':
        return this.#transact(id);
      case 'retry':
      case 'discard':
        return this.#resolveFailed(kind, random.chance(0.7) ? id : undefined);
      case 'drain':
        // Drain only rarely, because a drain could hide a stuck job.
        return random.chance(0.1) ? this.#drain() : undefined;
      case 'get':
        return this.#get(id);
      case 'result':
        return void this.#result(id).catch(fail);
      case 'counts':
        return this.#counts();
      case 'list':
        return this.#list(random.pick(STATES));
      case 'pause':
        return random.chance(0.3) ? this.#queue.pause() : this.#queue.resume();
      default:
        return kind satisfies never;
    }
  }

  async #add(call: 'add' | 'adds' | 'addMany', jobs: readonly NewJob<Value>[]): Promise<void> {
    const { history, checks, faults, random, fail } = this.#scenario;
    const from = faults.revision;
    const duplicates: string[] = [];
    const onDuplicate = (id: string): void => void duplicates.push(id);
    const [{ value, ...options }] = jobs;
    let ids = jobs.map(({ id }) => id);
    try {
      if (call === 'add') ids = [await this.#queue.add(value, { ...options, onDuplicate })];
      else if (call === 'addMany') ids = await this.#queue.addMany(jobs, { onDuplicate });
      else await this.#store.commit({ success: jobs.map(({ value, ...rest }) => this.#queue.adds(value, rest)) });
    } catch (error) {
      if (call !== 'addMany' && ['unavailable', 'noSpace'].includes(codeOf(error)))
        checks.push(() => assert.ok(!history.jobs.has(value.serial), `${call} added job ${value.serial}: ${error}`));
      throw error;
    }
    const added = (index: number) => history.jobs.get(jobs[index].value.serial);
    for (const [index, id] of ids.entries()) {
      this.#expect(from, `${call} added job ${jobs[index].value.serial} or found its id ${id} in use`, (revision) => {
        const job = added(index);
        if (job !== undefined) return stateAt(job, revision) !== undefined && job.id === (id ?? job.id);
        const state = id === undefined ? undefined : this.#stateOf(id, revision);
        return state === 'completed' || (state !== undefined && !hasEnded(state));
      });
    }
    if (call === 'adds') return;
    checks.push(() =>
      assert.deepEqual(
        duplicates.toSorted(),
        ids.filter((_, index) => !added(index)).toSorted(),
        'onDuplicate is wrong',
      ),
    );
    if (random.chance(0.2)) this.#result(String(ids[0])).catch(fail);
  }

  async #cancel(id: string): Promise<void> {
    const { history, removals, faults } = this.#scenario;
    const from = faults.revision;
    removals.push({ call: 'cancel', id, from });
    const wasCancelled = await this.#queue.cancel(id);
    this.#expect(
      from,
      `cancel(${id}) is ${wasCancelled}`,
      (revision) => {
        if (!wasCancelled) return !isUnfinished(this.#stateOf(id, revision));
        const last = history.jobAt(id, revision)?.steps.at(-1);
        return last?.revision === revision && revision > from && ['cancelled', 'removed'].includes(last.state);
      },
      id,
    );
  }

  /**
   * Runs a transaction that changes a job whose id other producers also use, and often a delayed job, an active job and
   * the next job to be claimed.
   */
  #transact(id: string): Promise<void> {
    const source = this.#source;
    const ids = new Set(
      [id, source.unfinishedId(), source.delayedId(), source.nextId()].filter((each) => each !== undefined),
    );
    const added = [source.job(undefined), { ...source.job(undefined), delayMs: this.#scenario.random.integer(1_500) }];
    return changeBooking(this.#scenario, this.#store, this.#queue, [...ids], added);
  }

  /**
   * Cancels a job and adds it again. Without an id, it only sometimes adds a job, so that the queue stays short and
   * workers soon reach a replacement.
   */
  async #replace(id: string | undefined): Promise<void> {
    if (id !== undefined) await this.#cancel(id);
    else if (this.#scenario.random.chance(0.85)) return;
    await this.#add('add', [this.#source.job(id)]);
  }

  async #resolveFailed(call: 'retry' | 'discard', id: string | undefined): Promise<void> {
    const { history, removals, faults, checks } = this.#scenario;
    const from = faults.revision;
    if (call === 'discard') removals.push({ call, id, from });
    const count = await (id === undefined ? this.#queue[call]() : this.#queue[call](id));
    const to = faults.revision;
    checks.push(() => {
      const jobs = [...history.jobs.values()].filter((job) => job.id === (id ?? job.id));
      const moves = jobs.flatMap(({ steps }) =>
        steps.filter(
          ({ revision }, index) => steps[index - 1]?.state === 'failed' && revision > from && revision <= to,
        ),
      );
      const moved = moves.filter(({ state }) => hasEnded(state) === (call === 'discard')).length;
      assert.ok(count <= moved, `${call}(${id}) is ${count}, but moved at most ${moved} jobs`);
      const missed = jobs.find(
        (job) =>
          stateAt(job, from) === 'failed' && !job.steps.some(({ revision }) => revision > from && revision <= to),
      );
      assert.ok(missed === undefined, missed && `${call}(${id}) from ${from} to ${to} missed ${describeJob(missed)}`);
    });
  }

  async #drain(): Promise<void> {
    const { history, removals, faults, checks } = this.#scenario;
    const from = faults.revision;
    removals.push({ call: 'cancel', id: undefined, from });
    const count = await this.#queue.drain();
    const to = faults.revision;
    checks.push(() => {
      let removed = 0;
      for (const job of history.jobs.values()) {
        const during = job.steps.filter(({ revision }) => revision > from && revision <= to).map(({ state }) => state);
        if (during.includes('cancelled') || during.includes('removed')) removed += 1;
        const isMissed = [stateAt(job, from), ...during].every((state) => state === 'waiting' || state === 'delayed');
        assert.ok(!isMissed, `drain() from ${from} to ${to} missed ${describeJob(job)}`);
      }
      assert.ok(count <= removed, `drain() is ${count}, but removed at most ${removed} jobs`);
    });
  }

  async #get(id: string): Promise<void> {
    const { history, faults } = this.#scenario;
    const from = faults.revision;
    const found = await this.#queue.get(id);
    const serial = (found?.value ?? found?.result)?.serial;
    this.#expect(
      from,
      `get(${id}) is ${found?.state ?? null}, for job ${serial}`,
      (revision) => {
        const state = this.#stateOf(id, revision);
        if (found === null) return state === undefined || state === 'discarded' || state === 'removed';
        if (serial !== undefined && history.jobAt(id, revision)?.serial !== serial) return false;
        return state === found.state || (state === 'removed' && found.state === 'cancelled');
      },
      id,
    );
  }

  async #result(id: string): Promise<void> {
    const { history, faults, attempts } = this.#scenario;
    const from = faults.revision;
    const call = { id };
    this.waiting.add(call);
    const answer = await this.#queue.result(id).then((result) => result?.serial, codeOf);
    this.waiting.delete(call);
    // A watch may deliver a revision that no response has shown yet.
    const { revision: to } = await this.#scenario.cluster.store
      .commit({})
      .catch(() => ({ revision: Number.POSITIVE_INFINITY }));
    faults.observe(Number.isFinite(to) ? to : 0);
    if (!Number.isFinite(to)) return;
    this.#expect(
      from,
      `result(${id}) is ${answer}`,
      (revision) => {
        const state = this.#stateOf(id, revision);
        if (answer === 'jobFailed') return state === 'failed' || state === 'discarded';
        if (answer === 'jobCancelled') return state === 'cancelled' || state === 'removed';
        if (answer === 'jobNotFound') return state === undefined || state === 'removed';
        const job = history.jobAt(id, revision);
        if (job === undefined || state !== 'completed') return false;
        const last = attempts.find(
          ({ serial, token }) => serial === job.serial && token === job.steps.at(-2)?.revision,
        );
        return answer === (last?.action === 'done' ? undefined : job.serial);
      },
      id,
    );
  }

  async #counts(): Promise<void> {
    const { history, faults } = this.#scenario;
    const from = faults.revision;
    const counts = await this.#queue.counts();
    this.#expect(from, `counts() is ${JSON.stringify(counts)}`, (revision) => {
      const states = [...history.jobs.values()].map((job) => stateAt(job, revision));
      const actual = STATES.map((state) => [state, states.filter((each) => each === state).length]);
      return isDeepStrictEqual({ ...counts }, Object.fromEntries(actual));
    });
  }

  async #list(state: (typeof STATES)[number]): Promise<void> {
    const { history, faults } = this.#scenario;
    const from = faults.revision;
    for (const { id, value } of await Array.fromAsync(this.#queue.list(state))) {
      const isListed = (revision: number): boolean =>
        history.jobAt(id, revision)?.serial === value.serial && this.#stateOf(id, revision) === state;
      this.#expect(from, `list(${state}) has job ${value.serial}`, isListed, id);
    }
  }

  #stateOf(id: string, revision: number): State | undefined {
    const job = this.#scenario.history.jobAt(id, revision);
    return job && stateAt(job, revision);
  }

  /** Registers a check that `isTrueAt` holds at some revision between `from` and now. */
  #expect(from: number, claim: string, isTrueAt: (revision: number) => boolean, id?: string): void {
    const { checks, faults, history } = this.#scenario;
    const to = faults.revision;
    checks.push(() => {
      for (let revision = to; revision >= from; revision -= 1) if (isTrueAt(revision)) return;
      assert.fail(`untrue from revision ${from} to ${to}: ${claim}\n${history.describe(id)}`);
    });
  }
}
