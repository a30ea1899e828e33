/**
 * Backs a store up continuously. `docs/internals/backup.md` has the design.
 *
 * `ChainFollower` appends the store's changes to a chain, and `FullBackups` adds a full backup now and then. Both retry
 * for good. This class starts and stops them, and reports their state.
 */
import { keepProcess } from '../../../runtimes/host/time.ts';
import type { ContinuousBackupStatus } from '../../api/member-status.ts';
import type { Destination } from '../destinations/destination.ts';
import type { Chain } from '../layout.ts';
import type { Tail } from './attach.ts';
import { ChainFollower } from './chain-follower.ts';
import { Failures, type FollowerContext } from './context.ts';
import type { FollowedStore } from './followed-store.ts';
import { FullBackups } from './full-backups.ts';
import { PROBE_INTERVAL_MS } from './segment-writer.ts';
import { Condition, type FollowerClock, systemClock } from './timing.ts';

export type FollowerWarning = 'backupFailing' | 'backupLagging';

export interface FollowerOptions {
  readonly store: FollowedStore;
  readonly destination: Destination;
  /** The least time between two segments. Default: 1000. */
  readonly intervalMs?: number | undefined;
  /** How far back a restore must remain possible. Default: nothing is deleted. */
  readonly keepMs?: number | undefined;
  readonly onWarning: (code: FollowerWarning, message: string) => void;
  /** Receives a line for each chain and each full backup. */
  readonly onLog?: ((line: string) => void) | undefined;
  readonly clock?: FollowerClock | undefined;
}

const DEFAULT_INTERVAL_MS = 1_000;
const DEFAULT_CLOSE_TIMEOUT_MS = 10_000;
/** A single failure is usual, as in an election, and is not reported. */
const FAILURES_TO_REPORT = 2;
/** Added to the interval. */
const LAG_MS_TO_WARN = 30_000;
/** After its process was suspended, a follower first gets the time to catch up. */
const LAGGING_CHECKS_TO_WARN = 5;
/** For each topic. */
const WARNING_INTERVAL_MS = 600_000;

type Topic = 'failure' | 'lag' | 'gap';

export class Follower {
  /** Settles with the first attempt to find or start the store's chain. The follower goes on in either case. */
  readonly started: Promise<void>;
  readonly #options: FollowerOptions;
  readonly #context: FollowerContext;
  readonly #chain: ChainFollower;
  readonly #fullBackups: FullBackups;
  readonly #segmentFailures = new Failures(() => this.#onFailuresChange());
  readonly #fullFailures = {
    attempts: new Failures(() => this.#onFailuresChange()),
    uploads: new Failures(() => this.#onFailuresChange()),
  };
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;
  readonly #warnedAtMs = new Map<Topic, number>();
  /** The last time at which a restore was known to lack nothing, or else when this follower started. */
  #safeAtMs: number;
  #closing: Promise<boolean> | null = null;

  constructor(options: FollowerOptions) {
    const { store, destination, intervalMs = DEFAULT_INTERVAL_MS, keepMs, clock = systemClock } = options;
    this.#options = options;
    this.#context = { store, destination, clock, changed: new Condition(clock) };
    this.#safeAtMs = clock.wallMs();
    this.#chain = new ChainFollower(this.#context, {
      intervalMs,
      failures: this.#segmentFailures,
      onNewChain: (chain, previous) => this.#onNewChain(chain, previous),
    });
    this.#fullBackups = new FullBackups(this.#context, this.#chain, {
      keepMs,
      ...this.#fullFailures,
      onTaken: ({ revision, keys, bytes }) =>
        options.onLog?.(`saved a full backup of revision ${revision}: ${keys} keys, ${bytes} bytes`),
    });
    this.started = this.#chain.started;
    const { signal } = this.#stop;
    const loops = [this.#chain.run(signal), this.#fullBackups.run(signal), this.#monitor(intervalMs, signal)];
    this.#running = Promise.allSettled(loops);
  }

  status(): ContinuousBackupStatus {
    return {
      to: this.#context.destination.name,
      revision: this.#fullBackups.isRestorable ? (this.#chain.tail?.position.revision ?? null) : null,
      lagMs: this.#measureLag(),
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

  async #close(timeoutMs: number): Promise<boolean> {
    const releaseProcess = keepProcess();
    const cancelTimer: () => void = this.#context.clock.after(timeoutMs, () => this.#stop.abort());
    const isComplete = timeoutMs > 0 && (await this.#finish(this.#stop.signal));
    if (!isComplete && timeoutMs > 0) {
      const why = this.#error(1) ?? `the upload did not finish within ${timeoutMs / 1000} s`;
      this.#options.onWarning(
        'backupFailing',
        `the backup in ${this.#context.destination.name} lacks the last changes: ${why}`,
      );
    }
    this.#stop.abort();
    cancelTimer();
    await this.#running;
    releaseProcess();
    return isComplete;
  }

  async #finish(signal: AbortSignal): Promise<boolean> {
    const chain = this.#chain;
    const fullBackups = this.#fullBackups;
    const probe = await chain.probe(signal).catch((error) => void (signal.aborted || this.#segmentFailures.add(error)));
    if (probe === undefined) return false;
    const before = chain.tail;
    const hasAll = (tail: Tail | null): boolean => tail !== null && tail.position.revision >= probe.revision;
    // A last segment also records the time. That alone is not worth a retry, and neither is a later full backup.
    const isFlushed = (tail: Tail | null): boolean =>
      hasAll(tail) &&
      ((tail !== before && (tail?.position.completeAtMs ?? 0) >= probe.atMs) || this.#segmentFailures.count > 0);
    const isSettled = (): boolean => fullBackups.isIdle || (fullBackups.isRestorable && this.#error() !== null);
    try {
      await chain.flush(probe, (tail) => chain.isRefused || isFlushed(tail), signal);
      await this.#context.changed.until(() => chain.isRefused || isSettled(), signal);
    } catch {
      // The time is up.
    }
    return !chain.isRefused && hasAll(chain.tail) && fullBackups.isRestorable;
  }

  async #monitor(intervalMs: number, signal: AbortSignal): Promise<never> {
    const { changed, destination } = this.#context;
    for (let checks = 0; ; ) {
      await changed.pause(PROBE_INTERVAL_MS, signal);
      const lagMs = this.#measureLag();
      checks = lagMs < intervalMs + LAG_MS_TO_WARN ? 0 : checks + 1;
      if (checks < LAGGING_CHECKS_TO_WARN) continue;
      const slow = this.#fullBackups.isRestorable
        ? 'it cannot keep up with the writes'
        : 'its full backup is not complete';
      const why = this.#error() ?? slow;
      this.#warn('lag', `the backup in ${destination.name} is ${Math.round(lagMs / 1000)} s behind: ${why}`);
    }
  }

  #measureLag(): number {
    const nowMs = this.#context.clock.wallMs();
    const { writer } = this.#chain;
    if (writer !== null && this.#fullBackups.isRestorable) {
      const { afterMs, isEmpty } = writer.backlog;
      this.#safeAtMs = afterMs;
      if (isEmpty && nowMs - afterMs <= 2 * PROBE_INTERVAL_MS) return 0;
    }
    return Math.max(0, nowMs - this.#safeAtMs);
  }

  #error(countMin: number = this.#chain.isRefused ? 1 : FAILURES_TO_REPORT): string | null {
    const { attempts, uploads } = this.#fullFailures;
    return [this.#segmentFailures, uploads, attempts].find(({ count }) => count >= countMin)?.message ?? null;
  }

  #onNewChain({ folder, start }: Chain, previous: Tail | null): void {
    const { onLog, onWarning } = this.#options;
    const started = `started chain ${folder.number} in ${folder.destination.name}`;
    onLog?.(started);
    if (start.cause === 'fork') {
      const remedy = 'Give the copy another destination. Until a takeover, a restore asks which chain is meant';
      onWarning('backupFailing', `a copy of this store writes to its backup, so this store has ${started}. ${remedy}`);
    } else if (previous !== null) {
      const since = new Date(previous.position.completeAtMs).toISOString();
      const why = 'the history was compacted, or the destination is damaged';
      this.#warn('gap', `the backup has a gap since ${since}, because ${why}. This store has ${started}`);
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
    this.#options.onWarning(topic === 'failure' ? 'backupFailing' : 'backupLagging', message);
  }
}
