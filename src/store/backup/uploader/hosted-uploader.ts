/** Runs the uploader of a member that `open()` has started with the option `backup`. */
import type { HintFile } from '../../../runtimes/host/directory/hint-file.ts';
import type { RunningMember } from '../../server/index.ts';
import { BackgroundDestination } from '../destinations/background.ts';
import type { DestinationSettings } from '../destinations/settings.ts';
import type { BacklogState } from './backlog.ts';
import { type LocalRecord, localRecordIn, readOldRefusals } from './local-record.ts';
import { followMember } from './member-store.ts';
import { SharedProgress } from './shared-progress.ts';
import { systemClock } from './timing.ts';
import { Uploader, type UploaderOptions, type UploaderReport } from './uploader.ts';

/** Settings of an embedded store's continuous backup. `destinations/transfer.ts` passes them to the member's thread. */
export interface BackupSettings extends Pick<UploaderOptions, 'intervalMs' | 'keepMs'> {
  readonly destination: DestinationSettings;
  /** Hash of the destination, which shows whether the data directory's backup record belongs to it. */
  readonly destinationId: number;
  /** The memory of a `SharedProgress`. */
  readonly progress: SharedArrayBuffer;
}

/**
 * How long a former leader keeps uploading while there is no leader, to finish its work and in case it is re-elected.
 */
const LEADERLESS_MS_MAX = 10_000;
/** Timeout of the final upload. It is short, because other processes may be waiting to take over the directory. */
const LAST_UPLOAD_MS_MAX = 2_000;

/** Backs up a member that runs in the application's own thread. Returns a function that uploads the rest and stops. */
export function uploadInBackground(
  member: RunningMember,
  settings: BackupSettings,
  onWarning: UploaderOptions['onWarning'],
): () => Promise<void> {
  const destination = new BackgroundDestination(settings.destination);
  const uploader = new HostedUploader(member, { ...settings, destination, onWarning });
  uploader.start();
  return () => uploader.close().finally(() => destination.close());
}

type HostedOptions = Omit<UploaderOptions, 'store'> & Pick<BackupSettings, 'progress' | 'destinationId'>;

export class HostedUploader {
  readonly #member: RunningMember;
  readonly #options: UploaderOptions;
  readonly #progress: SharedProgress;
  /** The file with the local backup record, or null without a data directory. */
  readonly #recordFile: HintFile<LocalRecord> | null;
  readonly #destinationId: number;
  /** The last recorded backup progress, or null until this destination has a record. */
  #record: BacklogState | null;
  /**
   * Revision that process exit assumes to be uploaded until the destination has been read. In a first run, exit thus
   * waits only for new changes.
   */
  readonly #assumedRevision: number;
  #uploader: Uploader | null = null;
  /** Revision up to which a purge is waiting for changes to be uploaded. */
  #awaitedRevision = 0;
  #cancelStop: (() => void) | null = null;
  #closing: Promise<void> | null = null;
  /** The revision up to which `close` has uploaded, or null unless it has succeeded. */
  #closedAtRevision: number | null = null;

  constructor(member: RunningMember, { progress, destinationId, ...options }: HostedOptions) {
    const { guard } = member.node;
    this.#member = member;
    const refusedBy = guard ? readOldRefusals(guard.shared.path) : new Set<string>();
    this.#options = { ...options, store: followMember(member), refusedBy };
    this.#progress = new SharedProgress(progress);
    this.#recordFile = guard ? localRecordIn(guard) : null;
    this.#destinationId = destinationId;
    const found = this.#recordFile?.read() ?? null;
    this.#record = found?.destinationId === destinationId ? found : null;
    this.#assumedRevision = found === null ? member.status().revision : 0;
    member.backupStatus = () => this.#uploader?.status();
    member.hurryBackup = (revision) => {
      this.#awaitedRevision = Math.max(this.#awaitedRevision, revision);
      return this.#uploader === null ? revision : this.#uploadedRevision;
    };
  }

  /** Starts uploading. Used for the only member of a store. */
  start(): void {
    this.#uploader ??= new Uploader({
      ...this.#options,
      earlier: this.#record,
      onReport: (report) => this.#onReport(report),
      isAwaited: () => this.#progress.isAwaited || this.#uploadedRevision < this.#awaitedRevision,
    });
  }

  /** Uploads whenever this member is the leader. Used for an instance of a cluster. */
  uploadWhileLeading(): void {
    // Defer the call, because the event arrives in the middle of the replica's step, when no request may be made.
    this.#member.subscribe({ onCoreEvent: () => queueMicrotask(() => this.#uploadIfLeader()) });
    this.#uploadIfLeader();
  }

  /** Uploads the remaining changes, within a time limit, and stops. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /**
   * Uploads the changes that other processes wrote during `close`. Call it once the member accepts no more requests.
   * This way those processes need not wait for a slow destination, and lose nothing if they are all closing too.
   */
  async closeAgain(): Promise<void> {
    if (this.#closedAtRevision === null || this.#member.status().revision <= this.#closedAtRevision) return;
    // Do not warn about a failure: the next owner, if there is one, uploads whatever this misses.
    await new Uploader({ ...this.#options, onWarning: () => {} }).close(LAST_UPLOAD_MS_MAX);
  }

  get #uploadedRevision(): number {
    return this.#record?.revision ?? 0;
  }

  async #close(): Promise<void> {
    const uploader = this.#uploader;
    const isLeaderless = this.#cancelStop !== null;
    this.#cancelStop?.();
    if (uploader === null) return;
    // Without a leader, the uploader cannot confirm that nothing is left to upload, so check the local revision instead
    // of waiting.
    const hasNothingLeft = isLeaderless && (uploader.status().revision ?? 0) >= this.#member.status().revision;
    if (await uploader.close(hasNothingLeft ? 0 : undefined)) this.#closedAtRevision = uploader.status().revision;
    this.#progress.write(null);
  }

  #onReport({ revision, behindSinceMs, isFailing }: UploaderReport): void {
    this.#progress.write({ revision: revision ?? this.#assumedRevision, isFailing });
    this.#save({ revision, behindSinceMs });
  }

  #save(record: BacklogState): void {
    if (record.revision === this.#record?.revision && record.behindSinceMs === this.#record.behindSinceMs) return;
    this.#record = record;
    this.#recordFile?.write({ ...record, destinationId: this.#destinationId });
  }

  #uploadIfLeader(): void {
    if (this.#closing !== null) return;
    const { leader } = this.#member.core.election;
    if (leader === null) {
      this.#cancelStop ??= systemClock.after(LEADERLESS_MS_MAX, () => this.#stop());
      return;
    }
    this.#cancelStop?.();
    this.#cancelStop = null;
    if (leader === this.#member.name) this.start();
    else this.#stop();
  }

  /** Stops uploading at once. The next leader continues the backup from the store's history. */
  #stop(): void {
    void this.#uploader?.close(0);
    this.#uploader = null;
    this.#progress.write(null);
    this.#save({ revision: null, behindSinceMs: null });
  }
}
