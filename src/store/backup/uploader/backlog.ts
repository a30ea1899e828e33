/** Tracks the backup's lag: the latest restorable revision, and the age of the first change beyond it. */
import type { ChainUploader } from './chain-uploader.ts';
import type { FullBackups } from './full-backups.ts';
import { PROBE_INTERVAL_MS } from './segment-writer.ts';
import type { UploaderClock } from './timing.ts';

/** Maximum age, in normal operation, of the latest revision probe that the watch has reached. */
export const PROBE_AGE_MS_MAX: number = 2 * PROBE_INTERVAL_MS;

export interface BacklogState {
  /** Revision up to which a restore has every change, or null if that is not known. */
  readonly revision: number | null;
  /** Wall-clock time before which a restore has every change, or null if the backup lacks no known change. */
  readonly behindSinceMs: number | null;
}

export class Backlog {
  readonly #clock: UploaderClock;
  readonly #chain: ChainUploader;
  readonly #fullBackups: FullBackups;
  #revision: number | null;
  /** Last time at which the backup was known to be complete, or else when the uploader started. */
  #safeAtMs: number;

  /** @param earlier  the last state of an earlier uploader, which is used until the destination can be read */
  constructor(clock: UploaderClock, chain: ChainUploader, fullBackups: FullBackups, earlier: BacklogState | null) {
    this.#clock = clock;
    this.#chain = chain;
    this.#fullBackups = fullBackups;
    this.#revision = earlier?.revision ?? null;
    this.#safeAtMs = Math.min(clock.wallMs(), earlier?.behindSinceMs ?? Number.POSITIVE_INFINITY);
  }

  /** Records that the chain has no full backup yet. */
  onUnrestorable(restorableUntilMs: number): void {
    this.#revision = 0;
    this.#safeAtMs = Math.min(this.#safeAtMs, restorableUntilMs);
  }

  measureLagMs(): number {
    const { behindSinceMs } = this.measure();
    return behindSinceMs === null ? 0 : Math.max(0, this.#clock.wallMs() - behindSinceMs);
  }

  measure(): BacklogState {
    const { writer, tail, latestProbe } = this.#chain;
    let isEmpty = false;
    if (writer !== null && this.#fullBackups.isRestorable) {
      const { backlog } = writer;
      this.#revision = writer.uploadedRevision;
      this.#safeAtMs = backlog.afterMs;
      isEmpty = backlog.isEmpty && this.#clock.wallMs() - backlog.afterMs <= PROBE_AGE_MS_MAX;
    } else if (tail === null && latestProbe?.revision === this.#revision) {
      this.#safeAtMs = latestProbe.atMs; // nothing was written since the earlier uploader's last upload
    }
    return { revision: this.#revision, behindSinceMs: isEmpty ? null : this.#safeAtMs };
  }
}
