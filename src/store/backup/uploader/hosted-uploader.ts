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

/** `destinations/transfer.ts` passes them to the member's thread. */
export interface BackupSettings extends Pick<UploaderOptions, 'intervalMs' | 'keepMs'> {
  readonly destination: DestinationSettings;
  /** Shows whether the data directory's record is of this destination. */
  readonly destinationId: number;
  /** The memory of a `SharedProgress`. */
  readonly progress: SharedArrayBuffer;
}

/** Without a leader, the former one keeps uploading this long, to finish, and in case it is elected again. */
const LEADERLESS_MS_MAX = 10_000;
/** Short, because other processes may be waiting to take the directory over. */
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
  /** Null without a data directory. */
  readonly #recordFile: HintFile<LocalRecord> | null;
  readonly #destinationId: number;
  /** Null until this destination has a record. */
  #record: BacklogState | null;
  /** What an exit takes for uploaded until the destination has been read. In a first run, it waits only for new changes. */
  readonly #assumedRevision: number;
  #uploader: Uploader | null = null;
  /** A purge waits for the changes up to this revision. */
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

  /** For the only member of a store. */
  start(): void {
    this.#uploader ??= new Uploader({
      ...this.#options,
      earlier: this.#record,
      onReport: (report) => this.#onReport(report),
      isAwaited: () => this.#progress.isAwaited || this.#uploadedRevision < this.#awaitedRevision,
    });
  }

  /** For an instance of a cluster. */
  uploadWhileLeading(): void {
    // The event arrives in the middle of the replica's step, when no request may be made.
    this.#member.subscribe({ onCoreEvent: () => queueMicrotask(() => this.#uploadIfLeader()) });
    this.#uploadIfLeader();
  }

  /** Uploads the remaining changes, within a time limit, and stops. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /**
   * Uploads what other processes have written during `close`. Call it once the member takes no more requests. So they
   * need not wait for a slow destination, and lose nothing if they are all closing too.
   */
  async closeAgain(): Promise<void> {
    if (this.#closedAtRevision === null || this.#member.status().revision <= this.#closedAtRevision) return;
    // The next owner, if there is one, uploads whatever this misses, so a failure deserves no warning.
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
    // Without a leader, the uploader would wait in vain to learn that nothing is left.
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

  /** The next leader continues from the store's history. */
  #stop(): void {
    void this.#uploader?.close(0);
    this.#uploader = null;
    this.#progress.write(null);
    this.#save({ revision: null, behindSinceMs: null });
  }
}
