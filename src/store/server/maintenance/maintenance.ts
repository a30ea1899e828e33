import type { Log } from '../../../runtimes/host/log.ts';
import { UnavailableError } from '../../api/calls/errors.ts';
import { until } from '../../api/calls/retry.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { PinnedState } from '../../backup/file/pinned-state.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import { REPLICA } from '../../machine/process-names.ts';
import type { Member } from '../api.ts';
import type { CorePin, Keyspace, MemberContext } from '../keyspace/keyspace.ts';
import { isCommand, type MemberKind } from '../member/kind.ts';
import { AutoCompaction } from './auto-compaction.ts';
import { CorePins } from './core-pins.ts';
import type { DataDisk } from './disk-space.ts';
import { HistoryUsage } from './history-usage.ts';
import { Quota } from './quota.ts';
import { RetentionSetting } from './retention-setting.ts';

export interface MaintenanceOptions {
  /** How much history automatic compaction keeps. The leader's option applies. Default: the store's setting. */
  readonly keepHistory?: RetentionPolicy | undefined;
  /** A write raises the NOSPACE alarm if keys, values and history take more than this. Default: no quota. */
  readonly quotaBytes?: number | undefined;
  /**
   * Pause before each comparison of the replicas of the groups that this member leads, or 0 for no comparisons. Default:
   * proportional to the cost of the last one.
   */
  readonly hashCheckIntervalMs?: number | undefined;
  readonly onLog?: Log;
}

interface Parts extends MemberContext {
  readonly member: Pick<Member, 'call' | 'status'>;
  readonly keyspace: Keyspace;
  readonly disk: DataDisk | null;
  readonly replicas: {
    readonly isSweeping: boolean;
    readonly stores: readonly StoreMachine<unknown>[];
    flush(bytesMin: number): Promise<void>;
  };
}

const FLUSH_TIMEOUT_MS = 30_000;
const SWEEP_TIMEOUT_MS = 60_000;

/** A member's housekeeping: automatic compaction, the quota, defragmentation, and snapshots for backups. */
export class Maintenance {
  readonly quota: Quota;
  readonly retention: RetentionSetting;
  readonly history: HistoryUsage;
  readonly #parts: Parts;
  readonly #pins: CorePins;
  readonly #readPins: CorePins;
  /** Null for a CLI command, which must not compact the history that it may have been run to rescue. */
  readonly #compaction: AutoCompaction | null;
  #reclaims = 0;

  constructor(parts: Parts, { keepHistory, quotaBytes, onLog }: MaintenanceOptions, kind: MemberKind | undefined) {
    this.#parts = parts;
    this.quota = new Quota(parts, quotaBytes, onLog);
    this.#pins = new CorePins(parts, 'backup');
    this.#readPins = new CorePins(parts, 'read');
    this.retention = new RetentionSetting(parts, keepHistory);
    this.#compaction = isCommand(kind)
      ? null
      : new AutoCompaction(parts, this.retention, parts.disk?.retentionFile ?? null);
    this.history = new HistoryUsage(parts, this.retention);
    this.retention.update();
  }

  /** Whether the storage is being defragmented. Flushes wait meanwhile. */
  get isReclaiming(): boolean {
    return this.#reclaims > 0;
  }

  /** Whether a snapshot is pinned for a backup or a long read. */
  get hasPins(): boolean {
    return this.#pins.count + this.#readPins.count > 0;
  }

  /** Aborts the backups and long reads whose snapshots prevent page reuse on an almost full disk. */
  releasePins(): void {
    for (const pins of [this.#pins, this.#readPins]) pins.releaseForSpace();
  }

  /** Stores and applies the retention policy now, but only on a single member that is not sharded. */
  async applyRetention(): Promise<void> {
    const { core, keyspace, environment } = this.#parts;
    if (this.#compaction === null || core.machine.isSharded || core.learner.membership.voters.length > 1) return;
    const releaseProcess = environment.keepProcess();
    try {
      // The steps below wait for an election, and so for a disk sync. Most starts can skip them.
      if (!this.retention.mayNeedStoring && !(await this.#compaction.compactIfDue())) return;
      await keyspace.catchUp({}).catch(() => {}); // the periodic check tries again
      await this.retention.store();
      await this.#compaction.compactIfDue();
    } finally {
      releaseProcess();
    }
  }

  close(): void {
    this.retention.update();
    this.#compaction?.close();
  }

  /** Replaces the data file with a copy that has no free space. The copy is discarded if a snapshot is pinned meanwhile. */
  async copyDataFile(): Promise<void> {
    this.#reclaims += 1;
    await this.#parts.node.reclaim().finally(() => {
      this.#reclaims -= 1;
    });
  }

  /** Waits for the last compaction to finish, and then returns the free space in the storage files to the file system. */
  async reclaim(): Promise<void> {
    const { core, keyspace, replicas } = this.#parts;
    await keyspace.waitForSweepStart();
    await this.#waitFor(() => !replicas.isSweeping, SWEEP_TIMEOUT_MS);
    await this.#flushCore();
    await replicas.flush(0);
    await this.copyDataFile();
    // Wait for fresh statistics: the caller will check the size next, and disarm the alarm only if the size has
    // dropped.
    if (core.machine.alarms.length > 0) await keyspace.waitForSweepReport();
  }

  /** Waits until the last compaction has finished or has freed enough, and until the pages that it freed can be used. */
  async waitForFreedPages(isEnough: () => boolean, timeoutMs: number = SWEEP_TIMEOUT_MS): Promise<void> {
    const { keyspace, replicas, environment, lifecycle } = this.#parts;
    const hasStopped = (): boolean => lifecycle.isClosing || lifecycle.failure !== null;
    const releaseProcess = environment.keepProcess();
    try {
      await keyspace.waitForSweepStart();
      await this.#waitFor(() => hasStopped() || isEnough() || !replicas.isSweeping, timeoutMs);
      if (!hasStopped()) await replicas.flush(0);
    } finally {
      releaseProcess();
    }
  }

  /** Returns a snapshot with everything that this member has applied. */
  async snapshot(): Promise<PinnedState> {
    await this.retention.store();
    await this.#flushCore();
    return this.#parts.keyspace.snapshot(this.#pins.pin());
  }

  /** Pins the core's storage with everything that this member has applied. Such pins do not count against backups. */
  async pinForRead(): Promise<CorePin> {
    await this.#flushCore();
    return this.#readPins.pin();
  }

  /** Waits until the core's storage holds a complete state with every command that may have been acknowledged by now. */
  async #flushCore(): Promise<void> {
    const { node, core } = this.#parts;
    const { learner, catchUp } = core;
    const slot = learner.lastStartedSlot;
    const isFlushed = (): boolean => {
      if (learner.lowWater < slot) node.deliver(REPLICA, { type: 'settle' });
      return learner.lowWater >= slot && catchUp.receiving === null && !learner.adopting;
    };
    if (await this.#waitFor(isFlushed, FLUSH_TIMEOUT_MS)) return;
    throw new UnavailableError(
      `member ${node.node} could not flush its state within ${FLUSH_TIMEOUT_MS / 1000} s to take a snapshot: the member lags or has stopped, or its disk is full or slow. Use another member`,
    );
  }

  #waitFor(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const { environment, lifecycle } = this.#parts;
    return until(environment, condition, { timeoutMs, isCancelled: () => lifecycle.isClosing });
  }
}
