import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { notExecuted } from '../../api/calls/errors.ts';
import { describeHoldUp } from '../../api/calls/member-warnings.ts';
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import type { StoreRefusal } from '../../api/command_pb.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import type { ResponseTo } from '../../api/response.ts';
import type { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { BackupPart } from '../../backup/target.ts';
import type {
  Backend,
  BackupOptions,
  BackupReport,
  ClientRequest,
  StoreStatus,
} from '../../client/backends/backend.ts';
import type { OnWatchOpen } from '../../client/backends/endpoint.ts';
import { NativeBackend } from '../../client/backends/native.ts';
import { RemoteBackend } from '../../client/backends/remote.ts';
import { socketTransport } from '../../client/connection.ts';
import { afterRealTime, type Clock, localClock } from '../../client/kv/clock.ts';
import { UnavailableError, UnknownOutcomeError } from '../../client/kv/errors.ts';
import { warnOnce } from '../../client/kv/warnings.ts';
import { saveBackupFile, verifyBackup } from '../member/embedded.ts';
import { OwnerEndpoint, SnapshotInterruptedError } from './owner-endpoint.ts';
import { OwnerLink, pause, REDIAL_MS, TAKEOVER_EXTRA_MS, TAKEOVER_MS_MAX } from './owner-link.ts';
import type { Ownership } from './ownership.ts';

const CONNECT_POLL_MS = 5;
const BACKUP_ATTEMPTS_MAX = 5;

/**
 * A native client of a shared directory's owner. Unless the program sets a timeout, each call may wait as long as a
 * takeover can need, but fails after the usual timeout if no takeover is in progress. Calls are exempt from load
 * shedding, because the store has one member, and any of the processes may be the one that runs it.
 */
export class SharedBackend implements Backend {
  readonly isStandalone = true;
  readonly isCommand: boolean;
  readonly clock: Clock = localClock;
  /** The part of this backend that speaks gRPC. It does not deduplicate writes. */
  readonly grpc: RemoteBackend;
  /** Called whenever an owner, new or the same, first responds on a new connection. */
  onReconnected: (() => void) | null = null;
  readonly #ownership: Ownership;
  readonly #link: OwnerLink;
  readonly #endpoint: OwnerEndpoint;
  readonly #native: NativeBackend;
  readonly #timeoutMs: number;

  constructor(directory: DataPath, ownership: Ownership, takesOver: boolean, timeoutMs?: number) {
    const onStalled = (): void => {
      if (timeoutMs === undefined) this.#native.failCallsDueWithin(TAKEOVER_EXTRA_MS);
      // Warn, because a process that only watches would otherwise see no error.
      if (takesOver) warnOnce('ownerUnavailable', link.problem, link.problem);
    };
    const onConnected = (): void => this.onReconnected?.();
    const link = new OwnerLink({ directory, ownership, takesOver, onStalled, onConnected });
    this.isCommand = !takesOver;
    this.#ownership = ownership;
    this.#timeoutMs = timeoutMs ?? TAKEOVER_MS_MAX;
    this.#link = link;
    this.#endpoint = new OwnerEndpoint(directory.name, link);
    this.grpc = new RemoteBackend([directory.name], () => this.#endpoint, this.#timeoutMs, localClock, null, 'exempt');
    this.#native = new NativeBackend(
      {
        addresses: [directory.name],
        discover: false,
        redialMsMax: REDIAL_MS,
        transport: { ...socketTransport(null), afterInBackground: afterRealTime, dial: (_, to) => link.dial(to) },
      },
      this.grpc,
      this.#timeoutMs,
    );
  }

  /** Whether the member runs in this process. */
  get isOwner(): boolean {
    return this.#ownership.isOwner;
  }

  get requestBytesMax(): number | undefined {
    return this.#native.requestBytesMax;
  }

  /** Resolves once an owner has responded. */
  async connect(signal: AbortSignal | undefined): Promise<void> {
    this.#native.connect();
    const deadlineMs = localClock.now() + TAKEOVER_MS_MAX;
    while (this.#link.connection === null) {
      if (this.#link.isOverdue(deadlineMs)) throw notExecuted(this.#link.problem);
      await pause(CONNECT_POLL_MS);
      signal?.throwIfAborted();
    }
  }

  /** Never falls back to gRPC, which does not deduplicate the retries of a write. */
  call<Request extends ClientRequest>(
    request: Request,
    signal: AbortSignal | undefined,
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    return this.#native.callNatively(request, signal, localClock.now() + this.#timeoutMs).catch(this.#explain);
  }

  watch(request: WatchCreate, signal: AbortSignal, onOpen?: OnWatchOpen): AsyncIterable<WatchResponse> {
    return this.#native.watch(request, signal, onOpen);
  }

  openQueue(queue: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream | null {
    return this.#native.openQueue(queue, hello, onMessage);
  }

  status(signal: AbortSignal | undefined): Promise<StoreStatus> {
    return this.#native.status(signal).catch(this.#explain);
  }

  purge(target: PurgeTarget, signal: AbortSignal | undefined): Promise<PurgeOutcome> {
    return this.#native.purge(target, signal).catch(this.#explain);
  }

  backup(path: GivenPath, options: BackupOptions): Promise<BackupReport> {
    const { signal = new AbortController().signal } = options;
    return this.download(signal, (chunks) => saveBackupFile(chunks, path, options));
  }

  backupParts(signal: AbortSignal): AsyncIterable<BackupPart> {
    return verifyBackup(this.#endpoint.snapshot(signal));
  }

  /** Reads a backup without verifying it. It fails if the owner changes. */
  snapshot(signal: AbortSignal): AsyncIterable<Uint8Array> {
    return this.#endpoint.snapshot(signal);
  }

  /** Passes a backup to `receive`, and a new one if the owner changes meanwhile. */
  async download<T>(signal: AbortSignal, receive: (chunks: AsyncIterable<Uint8Array>) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt += 1) {
      const releaseProcess = localClock.keepProcess();
      try {
        return await receive(this.#endpoint.snapshot(signal));
      } catch (error) {
        if (!(error instanceof SnapshotInterruptedError) || attempt === BACKUP_ATTEMPTS_MAX) throw error;
      } finally {
        releaseProcess();
      }
    }
  }

  async close(): Promise<void> {
    const releaseProcess = localClock.keepProcess();
    this.#link.close();
    await this.#native.close();
    await this.#ownership.close().finally(releaseProcess);
  }

  /** Replaces an error's generic cause, about members and leaders, with what is known about the owner and its disk. */
  readonly #explain = (error: unknown): never => {
    const { connection, heldUpMs } = this.#link;
    if (connection !== null && heldUpMs === 0) throw error;
    const problem = connection === null ? this.#link.problem : describeHoldUp(this.#endpoint.address, heldUpMs);
    if (error instanceof UnknownOutcomeError) throw new UnknownOutcomeError(problem);
    throw error instanceof UnavailableError ? notExecuted(problem) : error;
  };
}
