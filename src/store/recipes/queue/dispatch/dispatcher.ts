/**
 * Claims jobs for all attached workers of one queue, and commits the completions that carry no writes of a handler. It
 * sends one request at a time. Each round of its loop has these phases, and the methods appear in the same order:
 *
 * 1. **Check the workers.** Close the streams of those that lack a permission, or whose key or claims have changed.
 * 2. **Recover** the jobs of dead workers (`recovery.ts`).
 * 3. **Read** the queue (`queue-reader.ts`), and **plan** a step, which is one conditional write (`step.ts`).
 * 4. **Commit** the step, and send each worker its share.
 *
 * A dispatcher's memory is only a cache. When the outcome of a step is unknown, it closes the streams. Each worker then
 * rewrites its key, which fences that step, and reads its claims from the store.
 */
import { assert } from '../../../../kernel/assert.ts';
import type { QueueStream, ToDispatcher, WorkerHello } from '../../../api/calls/queue-messages.ts';
import { RefusedError, TooManyWatchesError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import { keysRead, type TxnResult } from '../../../client/kv/results.ts';
import { inBackground } from '../../../client/kv/traces.ts';
import { isGuardFailure, isTooLarge } from '../../../client/kv/transact/commit-if.ts';
import { BatchSize } from '../../batch-size.ts';
import { commitEach, countFitting } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { claimKey, completionBytes, valueIn } from '../records/job-claims.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { ThroughputCounter } from '../records/throughput.ts';
import { RoundTrips } from '../round-trips.ts';
import { NEVER, WakeUp } from '../wake-up.ts';
import { isFatal, isStoreFull } from '../worker/worker-errors.ts';
import type { Taker } from './assign-jobs.ts';
import { AttachedWorker, HEARD_MS, type WorkerLink } from './attached-worker.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { Peers } from './peers.ts';
import { QueueReader } from './queue-reader.ts';
import { Recovery } from './recovery.ts';
import { type Completions, planStep, type QueueRead, type Step } from './step.ts';
import { TaskSchedule } from './task-schedule.ts';

/** The step size grows by one after this many commits. Faster growth would hit a store's low limits more often. */
const COMMITS_PER_GROWTH = 4;

export class Dispatcher {
  readonly #context: DispatchContext;
  readonly #workers: Set<AttachedWorker> = new Set();
  readonly #reader: QueueReader;
  readonly #recovery: Recovery;
  readonly #totals: ThroughputCounter;
  readonly #wakeUp: WakeUp;
  /**
   * Maximum number of completions, admissions and claims in a step. Halves when the store rejects a step, and grows
   * slowly.
   */
  readonly #stepSize: BatchSize = new BatchSize(2 * LIMITS.batchJobs);
  readonly #onEnded: () => void;
  #commitCount = 0;

  /** @param onEnded  called when the last worker has left. No worker may attach afterwards. */
  constructor(store: KeyValueStore, keys: JobKeys, onEnded: () => void) {
    this.#wakeUp = new WakeUp(store.clock);
    this.#context = {
      store,
      keys,
      workers: this.#workers,
      peers: new Peers(keys, this.#workers),
      tasks: new TaskSchedule(store.clock, (error) => this.#report(error)),
      roundTrips: new RoundTrips(store.clock),
      wake: () => this.#wakeUp.wake(),
      // Report only a watch limit. Any other persistent error also fails the main loop's requests, which report it.
      onWatchError: (error) => error instanceof TooManyWatchesError && this.#report(error),
    };
    this.#reader = new QueueReader(this.#context);
    this.#recovery = new Recovery(this.#context);
    this.#totals = new ThroughputCounter(keys, '');
    this.#onEnded = onEnded;
  }

  attach(hello: WorkerHello, link: WorkerLink): QueueStream {
    const { store, peers } = this.#context;
    const isFirst = this.#workers.size === 0;
    const worker = new AttachedWorker(store.clock, hello, link);
    this.#workers.add(worker);
    peers.onOwnChanged();
    // Restart the watches: a lost lease may mean that the store was restored to a lower revision, and the old watches
    // would then get no events.
    if (isFirst || hello.hasLostLease) {
      this.#reader.reset();
      inBackground(() => this.#recovery.start());
    }
    if (isFirst) void inBackground(() => this.#run());
    this.#reader.requireLook();
    return { send: (message) => this.#receive(worker, message), close: () => this.#detach(worker) };
  }

  #receive(worker: AttachedWorker, message: ToDispatcher): void {
    if (!this.#workers.has(worker)) return;
    worker.receive(message);
    if (message.isPong) this.#reader.requireLook();
    else this.#reader.onSlotsFreed();
    this.#wakeUp.wake();
  }

  #detach(worker: AttachedWorker): void {
    if (!this.#workers.delete(worker)) return;
    this.#context.peers.onOwnChanged();
    // Jobs that were waiting for this worker's pong must be assigned to another worker.
    if (worker.pongDueAtMs !== NEVER) this.#reader.requireLook();
    this.#wakeUp.wake();
    if (this.#workers.size > 0) return;
    this.#reader.reset();
    this.#recovery.stop();
    this.#onEnded();
  }

  #end(worker: AttachedWorker, error: unknown): void {
    if (!this.#workers.has(worker)) return;
    this.#detach(worker);
    worker.link.send({ type: 'end', error });
  }

  #report(error: unknown): void {
    for (const { link } of this.#workers) link.send({ type: 'error', error });
  }

  async #run(): Promise<void> {
    const { clock } = this.#context.store;
    // A message that arrived during the last round counts as recent, even if that round took longer than `HEARD_MS`.
    let lastRoundMs = 0;
    for (await this.#wakeUp.sleep(); this.#workers.size > 0;) {
      const startMs = clock.now();
      const nextAtMs = await this.#runRound(startMs, startMs - Math.max(HEARD_MS, lastRoundMs)).catch((error) => {
        for (const worker of this.#workers) this.#end(worker, error);
        return startMs;
      });
      lastRoundMs = clock.now() - startMs;
      if (nextAtMs <= clock.now()) continue;
      this.#reader.watchIfIdle();
      await this.#wakeUp.sleep(nextAtMs);
    }
  }

  /**
   * Runs one round of the dispatch loop. Resolves with the monotonic time of the next round, unless the loop is woken
   * earlier.
   */
  async #runRound(startMs: number, heardSinceMs: number): Promise<number> {
    this.#attendToWorkers();
    const isPongOverdue = this.#expirePings(startMs);
    const unverified = [...this.#workers].filter(({ registration }) => registration === null);
    if (unverified.length > 0) await this.#verify(unverified);
    if (this.#recovery.readyAtMs <= this.#context.store.clock.now()) await this.#recovery.run(heardSinceMs);
    if (this.#context.tasks.isReady('commit')) await this.#step(heardSinceMs, isPongOverdue);

    let atMs = this.#reader.lookAtMs(false);
    // A recovery task that was due but has not run is waiting for a pong, which will wake the loop.
    let otherAtMs = this.#recovery.readyAtMs > startMs ? this.#recovery.readyAtMs : NEVER;
    for (const { completions, registration, pongDueAtMs } of this.#workers) {
      if (completions.length > 0 || registration === null) atMs = startMs;
      otherAtMs = Math.min(otherAtMs, pongDueAtMs);
    }
    return Math.min(Math.max(atMs, this.#context.tasks.readyAtMs.commit), otherAtMs);
  }

  // 1. Check the workers

  /**
   * Sends pending notices, and disconnects workers that lack a permission. No step is in flight here, so these messages
   * follow all jobs already assigned.
   */
  #attendToWorkers(): void {
    for (const worker of this.#workers) {
      const refusal = worker.link.refusal?.() ?? null;
      if (refusal !== null) this.#end(worker, refusal);
      else worker.sendNotices();
    }
  }

  /** Marks workers with an overdue pong as unresponsive. Returns whether there was any. */
  #expirePings(nowMs: number): boolean {
    let isPongOverdue = false;
    for (const worker of this.#workers) {
      if (worker.pongDueAtMs > nowMs) continue;
      worker.onPongOverdue();
      this.#reader.requireLook();
      isPongOverdue = true;
    }
    return isPongOverdue;
  }

  /**
   * Reads each worker's key and the claims that it wants to complete. Closes the worker's stream if any of them has
   * changed.
   */
  async #verify(workers: readonly AttachedWorker[]): Promise<void> {
    const { store, keys } = this.#context;
    const checks = workers.map((worker) => ({ worker, held: worker.completions.slice(0, LIMITS.batchJobs) }));
    const reads = checks.flatMap(({ worker: { hello }, held }) => [
      op.get(keys.worker(hello.name)),
      ...held.map((completion) => op.get(claimKey(keys, hello.name, completion), { keysOnly: true })),
    ]);
    const sentAtMs = store.clock.now();
    const found = (await commitEach(store, reads)).map((result) => keysRead(result)[0]);
    this.#context.roundTrips.onAnswer(sentAtMs);
    for (const { worker, held } of checks) {
      const [key, ...claims] = found.splice(0, 1 + held.length);
      const holdsAll = held.every(({ token }, index) => claims[index]?.createRevision === token);
      if (key?.modRevision !== worker.hello.revision || !holdsAll) this.#end(worker, null);
      else worker.registration = { lease: key.lease, dedicatedTo: key.valueText };
    }
  }

  // 3. Read and plan

  async #step(heardSinceMs: number, isPongOverdue: boolean): Promise<void> {
    const { store, keys, tasks } = this.#context;
    const completions = this.#nextCompletions();
    const completed = [...completions.values()].flatMap(({ list }) => list);
    const freedGroups = completed.flatMap(({ group }) => group ?? []);
    const jobsMax = Math.min(LIMITS.batchJobs, this.#stepSize.items - completed.length);
    const looks = jobsMax > 0 && this.#reader.lookAtMs(freedGroups.length > 0) <= store.clock.now();
    const read = looks ? await tasks.runIfReady('look', () => this.#reader.read(freedGroups, jobsMax)) : null;
    if (read === null && completed.length === 0) return;

    const takers = read === null ? [] : this.#takers(read, completions, heardSinceMs);
    const step = planStep(store.clock, keys, this.#totals, { completions, read, takers });
    const awaited = step.assignment?.unheard ?? new Set();
    // After one ping timeout, ping all workers not heard from recently. They may be unresponsive too, and sequential
    // timeouts would add up.
    const pingsAll = isPongOverdue && awaited.size > 0;
    for (const { worker, isHeard } of takers) if (pingsAll ? !isHeard : awaited.has(worker)) worker.ping();
    await this.#commit(step, completions, read);
  }

  /** Returns the workers' oldest pending completions, as many as fit into one step. */
  #nextCompletions(): Completions {
    const completions: Completions = new Map();
    let count = Math.min(LIMITS.batchJobs, this.#stepSize.items);
    let bytes = LIMITS.batchBytes;
    for (const worker of this.#workers) {
      const { registration } = worker;
      if (count <= 0 || bytes <= 0) break;
      if (registration === null || worker.completions.length === 0) continue;
      const list = worker.completions.slice(0, countFitting(worker.completions, count, completionBytes, bytes));
      completions.set(worker, { lease: registration.lease, list });
      count -= list.length;
      for (const completion of list) bytes -= completionBytes(completion);
    }
    return completions;
  }

  /**
   * Lists the workers that can take a job. Those with completions in this step come first, because their new jobs need
   * no extra message.
   */
  #takers({ head }: QueueRead, completions: Completions, heardSinceMs: number): Taker[] {
    const takers: Taker[] = [];
    const nowMs = this.#context.store.clock.now();
    for (const worker of new Set([...completions.keys(), ...this.#workers])) {
      const stayingCount = worker.running.size - (completions.get(worker)?.list.length ?? 0);
      if (!worker.isAvailable || worker.blockedUntilMs > nowMs || stayingCount >= worker.hello.concurrency) continue;
      if (!this.#workers.has(worker)) continue;
      const staying = { count: stayingCount, aloneUntilMs: worker.aloneUntilMs };
      const isolation = this.#context.peers.isSenior(worker.hello.name)
        ? worker.isolation.seniorRule(staying)
        : worker.isolation.juniorRule(staying, head.revision);
      takers.push({ worker, isHeard: worker.wasHeardSince(heardSinceMs), isolation, stayingCount, takenCount: 0 });
    }
    return takers;
  }

  // 4. Commit

  async #commit(step: Step, completions: Completions, read: QueueRead | null): Promise<void> {
    const { store, roundTrips } = this.#context;
    const { txn, moves } = step;
    if (txn === null) return void (read && this.#reader.onStep(read, step, null));
    const sentAtMs = store.clock.now();
    const recipients = step.workers.map((worker) => ({ worker, sentAtMs: worker.toWorkerTime(sentAtMs) }));
    let result: TxnResult | null = null;
    try {
      result = await store.commit(txn);
    } catch (error) {
      if (!(error instanceof RefusedError) || isFatal(error)) throw error;
      if (!isGuardFailure(error)) return this.#onRefused(error, completions, moves?.items ?? []);
    }
    if (!result?.succeeded) {
      for (const worker of step.workers) worker.registration = null;
      return this.#reader.onFailure();
    }

    roundTrips.onAnswer(sentAtMs);
    this.#commitCount += 1;
    if (this.#commitCount % COMMITS_PER_GROWTH === 0) this.#stepSize.resize(this.#stepSize.items + 1);
    const token = result.revision;
    const bodies = moves === null ? [] : bodiesIn(result, moves.claims.length);
    if (bodies !== null) moves?.reservation?.committed(token);
    if (read !== null && bodies === null) this.#reader.onConflict(read);
    else if (read !== null) this.#reader.onStep(read, step, moves === null ? null : token);

    const claims = bodies === null ? [] : (moves?.claims ?? []);
    const withBodies = claims.map((claim, index) => ({ ...claim, body: bodies?.[index] ?? null }));
    const byWorker = Map.groupBy(withBodies, ({ worker }) => worker);
    for (const { worker, sentAtMs } of recipients) {
      const [completed, own] = [completions.get(worker)?.list.length ?? 0, byWorker.get(worker) ?? []];
      if (!this.#workers.has(worker) || completed + own.length === 0) continue;
      this.#workers.delete(worker);
      this.#workers.add(worker);
      worker.deliver({ completed, token, sentAtMs }, own);
    }
  }

  /**
   * Handles a rejected step by halving the step size until the offending item is isolated, so that one job cannot block
   * the others.
   */
  #onRefused(error: RefusedError, completions: Completions, moved: readonly string[]): void {
    const { tasks } = this.#context;
    const count = [...completions.values()].reduce((sum, { list }) => sum + list.length, moved.length);
    const [[worker], [item]] = [completions.keys(), moved];
    this.#reader.onFailure();
    if (isStoreFull(error)) return tasks.backOff('commit', error);
    if (count > 1) return this.#stepSize.halve(count);
    this.#stepSize.resize(Number.POSITIVE_INFINITY);
    // Close the stream. The worker then writes the completion itself, gets the same error, and can retry with less
    // data.
    if (worker !== undefined) return this.#end(worker, null);
    if (item !== undefined && isTooLarge(error)) this.#reader.passOver(item);
    tasks.backOff('look', error);
  }
}

/**
 * Returns the bodies of the jobs that a step claimed, or null if its claims and admissions conflicted with another
 * write.
 */
function bodiesIn({ results }: TxnResult, count: number): (string | null)[] | null {
  const moves = results.at(-1);
  assert(moves?.type === 'txn', `the moves of a step have a result of type ${moves?.type}`);
  if (!moves.succeeded) return null;
  const all = moves.results.flatMap((each) => (each.type === 'txn' ? each.results : [each]));
  return all.slice(all.length - count).map((result) => valueIn(keysRead(result)[0]));
}
