/**
 * Backs a store up continuously. `docs/internals/server.md#continuous-backup` has the design.
 *
 * `ChainUploader` appends the store's changes to a chain, `FullBackups` adds periodic full backups, and `Pruner`
 * deletes objects that are no longer needed. All retry indefinitely. This class starts and stops them, and reports
 * their state.
 */
import { errorMessage } from '../../../kernel/realms.ts';
import { keepProcess } from '../../../runtimes/host/time.ts';
import type { ContinuousBackupStatus } from '../../api/member-status.ts';
import type { Chain } from '../continuous/layout.ts';
import type { Destination } from '../destinations/destination.ts';
import type { Tail } from './attach.ts';
import { Backlog, type BacklogState, PROBE_AGE_MS_MAX } from './backlog.ts';
import { ChainUploader } from './chain-uploader.ts';
import type { Probe } from './change-buffer.ts';
import { Failures, type UploaderContext } from './context.ts';
import { FullBackups } from './full-backups.ts';
import { Pruner } from './pruner.ts';
import { PROBE_INTERVAL_MS } from './segment-writer.ts';
import type { SourceStore } from './source-store.ts';
import { Condition, systemClock, type UploaderClock } from './timing.ts';

export type UploaderWarning = 'backupFailing' | 'backupLagging';

export interface UploaderOptions {
  readonly store: SourceStore;
  readonly destination: Destination;
  /** Minimum time between two segments. Default: 1000. */
  readonly intervalMs?: number | undefined;
  /** How far back a restore must remain possible. Default: nothing is deleted. */
  readonly keepMs?: number | undefined;
  readonly onWarning: (code: UploaderWarning, message: string) => void;
  /** Receives a log line for each new chain and each full backup. */
  readonly onLog?: ((line: string) => void) | undefined;
  readonly clock?: UploaderClock | undefined;
  /** The last report of an earlier uploader of this store. */
  readonly earlier?: BacklogState | null | undefined;
  /** Ids of the chains whose changes the store is known to lack. The uploader updates this set. Default: none. */
  readonly refusedBy?: Set<string> | undefined;
  /** Called whenever the progress report changes, until the uploader stops. */
  readonly onReport?: ((report: UploaderReport) => void) | undefined;
  /** Returns whether to upload changes at once, without waiting for the interval. */
  readonly isAwaited?: (() => boolean) | undefined;
}

export interface UploaderReport extends BacklogState {
  /** Whether the backup is currently failing, so that new changes do not become restorable. */
  readonly isFailing: boolean;
}

const DEFAULT_INTERVAL_MS = 1_000;
const DEFAULT_CLOSE_TIMEOUT_MS = 10_000;
/** Number of consecutive failures after which they are reported. A single failure is normal, as in an election. */
const FAILURES_TO_REPORT = 2;
/** Lag beyond the upload interval that causes a warning. */
const LAG_MS_TO_WARN = 30_000;
/**
 * Number of consecutive lagging checks before a warning, so that an uploader has time to catch up after its process was
 * suspended.
 */
const LAGGING_CHECKS_TO_WARN = 5;
/** Minimum time between two warnings on the same topic. */
const WARNING_INTERVAL_MS = 600_000;

const WARNING_CODES = {
  failure: 'backupFailing',
  damage: 'backupFailing',
  lag: 'backupLagging',
  gap: 'backupLagging',
} as const;

type Topic = keyof typeof WARNING_CODES;

export class Uploader {
  /**
   * Settles with the first attempt to find or start the store's chain. The uploader keeps running whether that succeeds
   * or fails.
   */
  readonly started: Promise<void>;
  readonly #options: UploaderOptions;
  readonly #context: UploaderContext;
  readonly #chain: ChainUploader;
  readonly #fullBackups: FullBackups;
  readonly #pruner: Pruner | null;
  readonly #backlog: Backlog;
  readonly #segmentFailures = new Failures(() => this.#onFailuresChange());
  readonly #fullFailures = {
    attempts: new Failures(() => this.#onFailuresChange()),
    uploads: new Failures(() => this.#onFailuresChange()),
  };
  readonly #pruneFailures = new Failures(() => this.#onFailuresChange());
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;
  readonly #warnedAtMs = new Map<Topic, number>();
  #closing: Promise<boolean> | null = null;

  constructor(options: UploaderOptions) {
    const { store, destination, intervalMs = DEFAULT_INTERVAL_MS, keepMs, clock = systemClock } = options;
    this.#options = options;
    this.#context = { store, destination, clock, changed: new Condition(clock) };
    this.#chain = new ChainUploader(this.#context, {
      intervalMs,
      isAwaited: options.isAwaited ?? (() => false),
      failures: this.#segmentFailures,
      refusedBy: options.refusedBy ?? new Set(),
      onNewChain: (chain, previous) => this.#onNewChain(chain, previous),
    });
    this.#fullBackups = new FullBackups(this.#context, this.#chain, {
      ...this.#fullFailures,
      onMissing: (restorableUntilMs) => this.#backlog.onUnrestorable(restorableUntilMs),
      onDamage: (problem) =>
        this.#warn('damage', `${problem}, so a new full backup is taken. 'coterie restore --check' shows what is lost`),
      onTaken: ({ revision, keys, bytes }) =>
        options.onLog?.(`saved a full backup of revision ${revision}: ${keys} keys, ${bytes} bytes`),
    });
    this.#backlog = new Backlog(clock, this.#chain, this.#fullBackups, options.earlier ?? null);
    const pruning = { ownChain: () => this.#chainToPrune(), failures: this.#pruneFailures };
    this.#pruner = keepMs === undefined ? null : new Pruner(this.#context, { ...pruning, keepMs });
    this.started = this.#chain.started;
    const { signal } = this.#stop;
    const loops = [this.#chain, this.#fullBackups, this.#pruner].map((part) => part?.run(signal));
    this.#running = Promise.allSettled([...loops, this.#monitor(intervalMs, signal), this.#sendReports(signal)]);
  }

  status(): ContinuousBackupStatus {
    return {
      to: this.#context.destination.name,
      revision: this.#fullBackups.isRestorable ? (this.#chain.tail?.position.revision ?? null) : null,
      lagMs: this.#backlog.measureLagMs(),
      error: this.#error(),
      lastFullBackupAtMs: this.#fullBackups.newest?.takenAtMs ?? null,
    };
  }

  /**
   * Uploads the remaining changes and stops. Returns whether they can be restored, and warns if not.
   * @param timeoutMs  0 stops at once, without a warning
   */
  close(timeoutMs: number = DEFAULT_CLOSE_TIMEOUT_MS): Promise<boolean> {
    if (timeoutMs === 0) this.#stop.abort();
    this.#closing ??= this.#close(timeoutMs);
    return this.#closing;
  }

  /** After a failed start, waits until a full destination has been pruned, for at most the timeout of `close`. */
  async finishPruning(): Promise<void> {
    const isInDoubt = (): boolean => this.#chain.mayOwn && this.#chainToPrune() === null;
    const isDone = (): boolean => this.#pruner === null || (!isInDoubt() && this.#pruner.isSettled);
    await this.#context.changed.until(isDone, this.#stop.signal, DEFAULT_CLOSE_TIMEOUT_MS);
  }

  async #close(timeoutMs: number): Promise<boolean> {
    const releaseProcess = keepProcess();
    const isComplete = timeoutMs > 0 && (await this.#finishWithin(timeoutMs));
    if (isComplete) this.#options.onReport?.(this.#report());
    this.#stop.abort();
    await this.#running;
    releaseProcess();
    return isComplete;
  }

  async #finishWithin(timeoutMs: number): Promise<boolean> {
    const { clock, destination } = this.#context;
    const { signal } = this.#stop;
    const cancelTimer: () => void = clock.after(timeoutMs, () => this.#stop.abort());
    let why = `the upload did not finish within ${timeoutMs / 1000} s`;
    let probe: Probe | null = null;
    try {
      probe = await this.#chain.probe(signal);
      await this.#finish(probe, signal);
    } catch (error) {
      if (!signal.aborted) why = errorMessage(error);
    }
    cancelTimer();
    if (probe !== null && (this.status().revision ?? 0) >= probe.revision) return true;
    const lacks = probe === null ? 'may lack' : 'lacks';
    const message = `the backup in ${destination.name} ${lacks} the last changes: ${this.#error(1) ?? why}`;
    this.#options.onWarning('backupFailing', message);
    return false;
  }

  /**
   * Waits until the probe's revision is restorable. Also lets the uploader record the time and the users, take a due
   * full backup, and prune, because a short script may never give it another chance. If those extras fail, it does not
   * wait for a retry.
   */
  async #finish(probe: Probe, signal: AbortSignal): Promise<void> {
    const chain = this.#chain;
    const fullBackups = this.#fullBackups;
    const isFlushed = (tail: Tail | null): boolean => {
      if (tail === null || tail.position.revision < probe.revision) return false;
      const isCurrent = chain.hasRecordedUsers && tail.position.completeAtMs >= probe.atMs - PROBE_AGE_MS_MAX;
      return isCurrent || this.#segmentFailures.count > 0;
    };
    const hasGivenUp = (): boolean => fullBackups.isRestorable && this.#firstError(this.#uploadFailures) !== null;
    const isSettled = (): boolean => this.#pruner?.isSettled !== false && (fullBackups.isIdle || hasGivenUp());
    await chain.flush(probe, (tail) => chain.isRefused || isFlushed(tail), signal);
    await this.#context.changed.until(() => chain.isRefused || isSettled(), signal);
  }

  /**
   * Returns the chain for which pruning may run, or null. Pruning waits for a new chain's first full backup, unless
   * writes keep failing, as in a full destination. If this store is a copy that was mistaken for the original, that
   * gives the original time to continue its chain.
   */
  #chainToPrune(): Chain | null {
    const failedWrites = Math.max(this.#chain.failedWrites, this.#fullFailures.uploads.count);
    return this.#fullBackups.isRestorable || failedWrites >= FAILURES_TO_REPORT ? this.#chain.ownChain : null;
  }

  async #sendReports(signal: AbortSignal): Promise<void> {
    const { onReport } = this.#options;
    while (onReport !== undefined) {
      signal.throwIfAborted();
      const sent = this.#report();
      onReport(sent);
      await this.#context.changed.until(() => !isSameReport(this.#report(), sent), signal);
    }
  }

  #report(): UploaderReport {
    // A failing daily full backup does not count, because changes stay restorable without it.
    const failures = this.#fullBackups.isRestorable ? [this.#segmentFailures] : this.#uploadFailures;
    return { ...this.#backlog.measure(), isFailing: this.#firstError(failures) !== null };
  }

  async #monitor(intervalMs: number, signal: AbortSignal): Promise<never> {
    const { changed, destination } = this.#context;
    for (let checks = 0; ;) {
      await changed.pause(PROBE_INTERVAL_MS, signal);
      const lagMs = this.#backlog.measureLagMs();
      checks = lagMs < intervalMs + LAG_MS_TO_WARN ? 0 : checks + 1;
      if (checks < LAGGING_CHECKS_TO_WARN) continue;
      const slow = this.#fullBackups.isRestorable
        ? 'its uploads are slower than the writes, or get no response'
        : 'its full backup is not complete';
      const why = this.#error(1) ?? slow;
      this.#warn('lag', `the backup in ${destination.name} is ${Math.round(lagMs / 1000)} s behind: ${why}`);
    }
  }

  get #uploadFailures(): Failures[] {
    return [this.#segmentFailures, this.#fullFailures.uploads, this.#fullFailures.attempts];
  }

  #error(countMin?: number): string | null {
    return this.#firstError([...this.#uploadFailures, this.#pruneFailures], countMin);
  }

  #firstError(
    failures: readonly Failures[],
    countMin: number = this.#chain.isRefused ? 1 : FAILURES_TO_REPORT,
  ): string | null {
    return failures.find(({ count }) => count >= countMin)?.message ?? null;
  }

  #onNewChain({ folder, start }: Chain, previous: Tail | null): void {
    const { onLog, onWarning } = this.#options;
    const started = `started chain ${folder.number} in ${folder.destination.name}`;
    onLog?.(started);
    if (start.cause === 'fork') {
      const remedy = 'Give the copy another destination. Until a takeover, a restore asks which chain is meant';
      onWarning('backupFailing', `a copy of this store writes to its backup, so this store has ${started}. ${remedy}`);
    } else if (previous !== null || start.cause === 'gap') {
      const since = previous === null ? '' : ` since ${new Date(previous.position.completeAtMs).toISOString()}`;
      const why = 'the history was compacted, or the destination is damaged';
      this.#warn('gap', `the backup has a gap${since}, because ${why}. This store has ${started}`);
    }
  }

  #onFailuresChange(): void {
    const error = this.#error();
    if (error !== null) this.#warn('failure', `the continuous backup is failing: ${error}`);
    this.#context.changed.notify();
  }

  #warn(topic: Topic, message: string): void {
    const nowMs = this.#context.clock.elapsedMs();
    if (nowMs - (this.#warnedAtMs.get(topic) ?? Number.NEGATIVE_INFINITY) < WARNING_INTERVAL_MS) return;
    this.#warnedAtMs.set(topic, nowMs);
    this.#options.onWarning(WARNING_CODES[topic], message);
  }
}

function isSameReport(a: UploaderReport, b: UploaderReport): boolean {
  return a.revision === b.revision && a.isFailing === b.isFailing && a.behindSinceMs === b.behindSinceMs;
}
