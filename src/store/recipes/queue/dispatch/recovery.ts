/** A dispatcher's background tasks: it watches the queue's workers, and recovers the jobs and groups of dead ones. */
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { op } from '../../../client/kv/operations.ts';
import { NEVER } from '../wake-up.ts';
import { requeueStalledJobs } from '../worker/recovery/stalled-jobs.ts';
import type { AttachedWorker } from './attached-worker.ts';
import type { DispatchContext } from './dispatch-context.ts';
import { followRange } from './follow-range.ts';
import { GroupRepair } from './group-repair.ts';

/** How long to wait for another dispatcher to finish repairing the groups, unless its worker dies first. */
const REPAIR_WAIT_MS = 10_000;

export class Recovery {
  readonly #context: DispatchContext;
  readonly #repair: GroupRepair;
  #stops: readonly (() => void)[] = [];

  constructor(context: DispatchContext) {
    this.#context = context;
    this.#repair = new GroupRepair(context.store, context.keys);
  }

  /** Starts or restarts the watches on worker keys and cancellation notices, which have few events. */
  start(): void {
    this.stop();
    this.#stops = [this.#watchWorkers(), ...(this.#context.keys.isQueue ? [this.#watchCancellations()] : [])];
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  /** The monotonic time at which `run` has something to do. */
  get readyAtMs(): number {
    const { requeueStalled, repairGroups } = this.#context.tasks.readyAtMs;
    return Math.min(requeueStalled, repairGroups);
  }

  /**
   * Requeues the jobs of dead workers, and repairs groups, but only after a recent message from some worker. If all
   * workers are partitioned, their jobs wait for the first one to reconnect, which knows that it was an outage and not
   * a crash.
   */
  async run(heardSinceMs: number): Promise<void> {
    const { tasks, workers } = this.#context;
    const available = [...workers].filter(({ isAvailable }) => isAvailable);
    const worker = available.find((each) => each.wasHeardSince(heardSinceMs));
    if (worker === undefined) {
      for (const each of available) each.ping();
      return;
    }
    await tasks.runIfReady('requeueStalled', () => this.#requeueStalledJobs(worker), NEVER);
    await tasks.runIfReady('repairGroups', () => this.#repairGroups(worker), NEVER);
  }

  async #requeueStalledJobs({ hello }: AttachedWorker): Promise<void> {
    const { store, keys, workers } = this.#context;
    const isAfterOutage = workers.values().some(({ outageUntilMs }) => outageUntilMs > store.clock.now());
    if (await requeueStalledJobs(store, keys, hello.attempts, isAfterOutage)) this.#schedule('requeueStalled');
  }

  async #repairGroups(worker: AttachedWorker): Promise<void> {
    const { tasks, workers } = this.#context;
    const outcome = await this.#repair.run([worker.hello.name, ...[...workers].map(({ hello }) => hello.name)]);
    if (outcome === 'deferred' && !tasks.isReady('repairGroups')) tasks.schedule('repairGroups', REPAIR_WAIT_MS);
  }

  #schedule(task: 'requeueStalled' | 'repairGroups'): void {
    const { keys, tasks, wake } = this.#context;
    if (task === 'requeueStalled' || keys.isQueue) tasks.schedule(task);
    wake();
  }

  #watchWorkers(): () => void {
    const { store, keys, peers, workers } = this.#context;
    return followRange(store, {
      range: keys.workersRange,
      reads: [op.get({ prefix: keys.worker() }, { sortBy: 'create' })],
      onRead: ([live = []], revision) => {
        const byName = new Map(live.map((kv) => [kv.keyText.slice(keys.worker().length), kv]));
        peers.clear();
        for (const [name, kv] of byName) peers.set(name, kv.valueText);
        for (const worker of workers) checkKey(worker, byName.get(worker.hello.name) ?? null, revision);
        this.#schedule('repairGroups');
        this.#schedule('requeueStalled');
      },
      onChanges: (changes) => {
        for (const { keyText, kv, revision } of changes) {
          if (keyText.startsWith(keys.worker()))
            this.#onWorkerChanged(keyText.slice(keys.worker().length), kv, revision);
          else if (kv === null || this.#named(kv.valueText).length > 0) this.#schedule('repairGroups');
        }
      },
      onError: (error) => {
        this.#context.onWatchError(error);
        this.#schedule('requeueStalled');
      },
    });
  }

  #onWorkerChanged(name: string, kv: KeyValue | null, revision: number): void {
    this.#context.peers.set(name, kv?.valueText ?? null);
    for (const worker of this.#named(name)) checkKey(worker, kv, revision);
    this.#context.wake();
    if (kv !== null) return;
    this.#schedule('requeueStalled');
    this.#schedule('repairGroups'); // the dead worker's dispatcher may have been repairing the groups
  }

  #watchCancellations(): () => void {
    const { store, keys, wake, onWatchError } = this.#context;
    const { from } = keys.cancellationsRange;
    const onNotice = ({ key, keyText }: KeyValue): void => {
      for (const worker of this.#named(keyText.slice(from.length, keyText.indexOf('/', from.length)))) {
        worker.hasCancellation = true;
        store.delete(key).catch(() => {}); // if the delete fails, the notice expires with the lease
        wake();
      }
    };
    return followRange(store, {
      range: keys.cancellationsRange,
      reads: [op.get(keys.cancellationsRange)],
      onRead: ([notices = []]) => notices.forEach(onNotice),
      onChanges: (changes) => {
        for (const { kv } of changes) if (kv !== null) onNotice(kv);
      },
      onError: onWatchError,
    });
  }

  #named(name: string): AttachedWorker[] {
    return [...this.#context.workers].filter(({ hello }) => hello.name === name);
  }
}

/** Marks a worker for verification if its key was deleted or rewritten since its hello message. */
function checkKey(worker: AttachedWorker, kv: KeyValue | null, revision: number): void {
  if (revision > worker.hello.revision && kv?.modRevision !== worker.hello.revision) worker.registration = null;
}
