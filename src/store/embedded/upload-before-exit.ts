/**
 * Backs up the last writes of a program that exits without `close()`. Once nothing else keeps the process alive, it
 * waits for their upload, and warns if the process exits without it. The store stays open, because the program's own
 * `beforeExit` listeners may still write.
 *
 * A process that runs the uploader waits for all changes of the store, and any other process only for its own writes.
 */
import { writeSync } from 'node:fs';
import { printable } from '../../kernel/text/printable.ts';
import { isWarningDisabled } from '../../runtimes/host/node-flags.ts';
import { keepProcess, realNow, unfakedSleep } from '../../runtimes/host/time.ts';
import { BucketContact } from '../backup/destinations/bucket-contact.ts';
import type { BackupSettings } from '../backup/uploader/hosted-uploader.ts';
import { type Progress, SharedProgress } from '../backup/uploader/shared-progress.ts';
import type { Backend, StoreStatus } from '../client/backends/backend.ts';
import { isIdempotent } from '../machine/validate.ts';

/**
 * Timeout of the upload at exit. It limits both the time since the last write and the total of all waits, because a
 * timer may keep writing.
 */
const WAIT_MS_MAX = 10_000;
const POLL_MS = 25;
const STDERR = 2;

/** Wraps a backend to track its writes, and to wait for their upload before the process exits. */
export function uploadingBeforeExit(backend: Backend, settings: BackupSettings): Backend {
  const writes = new LastWrites(backend, settings);
  add(writes);
  return {
    call(request, signal) {
      const response = backend.call(request, signal);
      // The caller handles a failure.
      if (!isIdempotent(request)) response.then(writes.onResponse, () => {});
      return response;
    },
    close: () => backend.close().finally(() => remove(writes)),
    clock: backend.clock,
    isEmbedded: backend.isEmbedded ?? false,
    isStandalone: backend.isStandalone ?? false,
    get requestBytesMax() {
      return backend.requestBytesMax;
    },
    get takesTtls() {
      return backend.takesTtls;
    },
    watch: (request, signal, onOpen) => backend.watch(request, signal, onOpen),
    openQueue: (queue, hello, onMessage) =>
      backend.openQueue?.(queue, hello, (message) => {
        // A dispatcher's step counts as a write of this process, because it is made for this process's workers.
        if (message.type === 'step') writes.onResponse({ revision: message.token });
        onMessage(message);
      }) ?? null,
    status: (signal) => backend.status(signal),
    ...(backend.purge && { purge: backend.purge.bind(backend) }),
    ...(backend.backup && { backup: backend.backup.bind(backend) }),
    ...(backend.backupParts && { backupParts: backend.backupParts.bind(backend) }),
  };
}

type Upload = 'done' | 'pending' | 'failing';

class LastWrites {
  readonly #backend: Backend;
  readonly #settings: BackupSettings;
  readonly #progress: SharedProgress;
  /** Tracks whether the bucket responds. Null if the destination is a directory. */
  readonly #contact: BucketContact | null;
  /** The store's revision after this process's last write, or 0 if there was none. */
  #writtenRevision = 0;
  #writtenAtMs = 0;
  /** Whether a wait has begun since the last write. Node emits `beforeExit` again after each wait. */
  #hasWaited = false;
  #waitMsLeft = WAIT_MS_MAX;
  /** The state of the upload when the last wait ended. */
  #afterWait: Upload = 'done';

  constructor(backend: Backend, settings: BackupSettings) {
    this.#backend = backend;
    this.#settings = settings;
    this.#progress = new SharedProgress(settings.progress);
    const { destination } = settings;
    this.#contact =
      destination.kind === 'bucket' && destination.contact ? new BucketContact(destination.contact) : null;
  }

  readonly onResponse = (response: object): void => {
    const revision = 'revision' in response ? response.revision : null;
    if (typeof revision !== 'number' || revision <= this.#writtenRevision) return;
    this.#writtenRevision = revision;
    this.#writtenAtMs = realNow();
    this.#hasWaited = false;
  };

  async awaitUpload(): Promise<void> {
    const startedAtMs = realNow();
    const waitMs = this.#hasWaited ? 0 : this.#allowedWaitMs(startedAtMs);
    this.#hasWaited = true;
    if (waitMs <= 0) return;
    const releaseProcess = keepProcess();
    const ended = new AbortController();
    this.#progress.isAwaited = true;
    const upload = await Promise.race([this.#poll(waitMs, ended.signal), unfakedSleep(waitMs)]);
    this.#afterWait = upload ?? 'pending';
    this.#waitMsLeft -= realNow() - startedAtMs;
    this.#progress.isAwaited = false;
    ended.abort();
    releaseProcess();
  }

  /**
   * Warns if the backup lacks the last writes. It writes to stderr directly, because `emitWarning` prints nothing once
   * the process is exiting.
   */
  warnIfLeftBehind(): void {
    const own = this.#progress.read();
    const hasGivenUp = this.#afterWait !== 'done';
    const lacksOwn = own === null ? hasGivenUp : own.revision < this.#writtenRevision;
    if ((!lacksOwn && !hasGivenUp) || isWarningDisabled('Coterie', 'backupFailing')) return;
    const lacks = lacksOwn ? 'lacks' : 'may lack'; // each start raises a sharded store's revision, without a change
    const problem = `this process is exiting, and the backup in ${this.#settings.destination.name} ${lacks} the last changes`;
    const why = this.#describeCause(own, lacksOwn);
    const rest = 'They are uploaded when the store next runs, if its history still has them';
    try {
      writeSync(STDERR, `(node:${process.pid}) [backupFailing] Coterie: ${printable(`${problem}: ${why}. ${rest}`)}\n`);
    } catch {
      // Ignore the error, because throwing in an exit listener would change the exit code.
    }
  }

  #describeCause(own: Progress | null, lacksOwn: boolean): string {
    if (this.#contact?.isSilent) {
      const { failure } = this.#contact;
      return `the bucket does not answer${failure === null ? '' : `: ${failure}`}`;
    }
    if (own?.isFailing ?? this.#afterWait === 'failing') return 'the backup is failing';
    const hasTimedOut = this.#hasWaited && this.#afterWait === 'pending';
    return lacksOwn && hasTimedOut ? 'the upload did not finish in time' : 'await close() before an exit';
  }

  #allowedWaitMs(nowMs: number): number {
    const own = this.#progress.read();
    // This process's own writes are uploaded, so the remaining wait is for the changes of other processes.
    if (own !== null && own.revision >= this.#writtenRevision) return this.#waitMsLeft;
    if (this.#writtenRevision === 0) return 0;
    return Math.min(this.#waitMsLeft, this.#writtenAtMs + WAIT_MS_MAX - nowMs);
  }

  async #poll(waitMs: number, signal: AbortSignal): Promise<Upload> {
    for (;;) {
      const own = this.#progress.read(); // read before the status, so that the status is never the older of the two
      const upload = await this.#backend.status(signal).then(
        (status) => (own === null ? this.#otherUpload(status, waitMs) : this.#ownUpload(status, own)),
        (): Upload => 'failing',
      );
      if (upload !== 'pending' || signal.aborted) return upload;
      await unfakedSleep(POLL_MS);
    }
  }

  /**
   * Returns the upload's state if this process is the uploader. Changes made during the wait count too, because a
   * client of a shared directory may close right after its write.
   */
  #ownUpload({ revision }: StoreStatus, own: Progress): Upload {
    if (own.revision >= revision) return 'done';
    return own.isFailing || this.#contact?.isSilent ? 'failing' : 'pending';
  }

  /**
   * Returns the upload's state if another process is the uploader. A shared directory's owner is waited for, because it
   * may be a script that is about to exit and hand the directory to this process. But there is no wait if the owner's
   * upload interval is too long, which no other process can shorten, or for a cluster's leader.
   */
  #otherUpload({ backup }: StoreStatus, waitMs: number): Upload {
    if (this.#progress.read() !== null) return 'pending'; // this process has taken over meanwhile
    if (backup === undefined || (backup.revision ?? 0) >= this.#writtenRevision) return 'done';
    if (backup.error !== null) return 'failing';
    return (this.#settings.intervalMs ?? 0) < waitMs ? 'pending' : 'done';
  }
}

/**
 * The stores to back up before the exit. They share one pair of process listeners, because Node warns of more than ten.
 */
const openStores = new Set<LastWrites>();

function add(writes: LastWrites): void {
  if (openStores.size === 0) process.on('beforeExit', onBeforeExit).on('exit', onExit);
  openStores.add(writes);
}

function remove(writes: LastWrites): void {
  openStores.delete(writes);
  if (openStores.size === 0) process.off('beforeExit', onBeforeExit).off('exit', onExit);
}

function onBeforeExit(): void {
  for (const writes of openStores) void writes.awaitUpload();
}

function onExit(): void {
  for (const writes of openStores) writes.warnIfLeftBehind();
}
