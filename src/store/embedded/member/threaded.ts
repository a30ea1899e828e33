import { asError } from '../../../kernel/realms.ts';
import { REUSE_REMEDY } from '../../../runtimes/host/directory/lock.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { requireInstallation } from '../../../runtimes/host/installation.ts';
import { onAbort } from '../../api/calls/abort.ts';
import type { QueueAddress, QueueStream, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { type StoreRefusal, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import type { PurgeOutcome, PurgeTarget } from '../../api/purge.ts';
import { REQUEST_BYTES_DEFAULT } from '../../api/request-size.ts';
import type { ResponseTo } from '../../api/response.ts';
import { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { BackupPart } from '../../backup/target.ts';
import type {
  Backend,
  BackupOptions,
  BackupReport,
  ClientRequest,
  StoreStatus,
} from '../../client/backends/backend.ts';
import type { OnWatchOpen } from '../../client/backends/endpoint.ts';
import { rejectForCaller } from '../../client/kv/caller-stack.ts';
import { type Clock, localClock } from '../../client/kv/clock.ts';
import { InUseError, UnknownOutcomeError } from '../../client/kv/errors.ts';
import { StoppedError, watchStopped } from '../../client/kv/stopped.ts';
import { isIdempotent } from '../../machine/validate.ts';
import type { InstanceKind } from '../../server/index.ts';
import { openFailure } from './embedded.ts';
import { deserializeError } from './thread-errors.ts';
import { ThreadHost } from './thread-host.ts';
import type { MemberEvents, QueueEvent, ThreadCommand, ThreadOptions, ThreadResponse } from './thread-protocol.ts';
import { ThreadQueues } from './thread-queues.ts';

interface PendingRequest {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly isWrite: boolean;
}

/**
 * Key of a global set of the data directories that this process is opening. A member does not lock its directory until
 * it has joined its cluster, so the set catches a second `open()` in the meantime. It is global so that a hot-reloaded
 * copy of this module shares it.
 */
const STARTING = Symbol.for('coterie.startingDirectories');
const starting: Set<string> = Reflect.get(globalThis, STARTING) ?? new Set();
Reflect.set(globalThis, STARTING, starting);

/** Sends an instance's requests to its member, which runs in a thread of this process. */
export class ThreadedBackend implements Backend {
  readonly isEmbedded = true;
  readonly clock: Clock = localClock;
  readonly requestBytesMax: number;
  readonly #host: ThreadHost;
  readonly #pending = new Map<number, PendingRequest>();
  readonly #queues = new ThreadQueues((command) => this.#host.send(command));
  #next = 1;

  private constructor(kind: InstanceKind, options: ThreadOptions) {
    this.requestBytesMax = options.settings.requestLimits?.requestBytesMax ?? REQUEST_BYTES_DEFAULT;
    this.#host = new ThreadHost({ kind, options }, (response) => this.#onResponse(response));
    void this.#host.ended.then((cause) => this.#rejectPending(cause));
  }

  /** Starts the member's thread, and resolves when the member has joined the cluster. */
  static async start(
    kind: InstanceKind,
    options: ThreadOptions,
    signal?: AbortSignal,
    onConsole?: MemberEvents['onConsole'],
  ): Promise<ThreadedBackend> {
    requireInstallation();
    const { directory } = options;
    if (starting.has(directory.path)) {
      throw new InUseError(`the data directory "${directory.name}" is being opened by this process. ${REUSE_REMEDY}`);
    }
    const backend = new ThreadedBackend(kind, options);
    const host = backend.#host;
    starting.add(directory.path);
    const releaseProcess = localClock.keepProcess();
    try {
      const consoleUrl = await untilAborted(host.started, signal);
      if (consoleUrl !== null) onConsole?.(consoleUrl);
      return backend;
    } catch (error) {
      const hasCrashed = error === host.stopCause;
      await host.terminate();
      signal?.throwIfAborted();
      return rejectForCaller(hasCrashed ? new StoppedError(asError(error)) : openFailure(error));
    } finally {
      starting.delete(directory.path);
      releaseProcess();
    }
  }

  async call<Request extends ClientRequest>(
    request: Request,
    signal: AbortSignal | undefined,
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    const isCancellable = signal !== undefined;
    const command = { type: 'call', request: StoreRequest.encode(request).slice(), isCancellable } as const;
    const stopListening = signal && this.#cancelNextOn(signal);
    try {
      const message = await this.#request(command, !isIdempotent(request));
      return StoreResponse.decode(message as Uint8Array) as ResponseTo<Request> | StoreRefusal;
    } finally {
      stopListening?.();
    }
  }

  async *watch(request: WatchCreate, signal: AbortSignal, onOpen?: OnWatchOpen): AsyncGenerator<WatchResponse> {
    const watch = this.#next;
    const end = (): void => void this.#request({ type: 'unwatch', watch }).catch(() => {}); // if the thread is gone, so is the watch
    signal.addEventListener('abort', end, { once: true });
    try {
      await this.#request({ type: 'watch', watch, request: WatchCreate.encode(request).slice() });
      onOpen?.(() => void this.#request({ type: 'requestProgress', watch }).catch(() => {}));
      while (!signal.aborted) {
        const part = (await this.#request({ type: 'next', watch })) as Uint8Array | null;
        if (part === null) return;
        yield WatchResponse.decode(part);
      }
    } catch (error) {
      const cause = this.#host.stopCause;
      throw cause === null ? error : watchStopped(cause);
    } finally {
      signal.removeEventListener('abort', end);
      end();
    }
  }

  openQueue(queue: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream | null {
    return this.#host.stopCause === null ? this.#queues.open(queue, hello, onMessage) : null;
  }

  status(): Promise<StoreStatus> {
    return this.#request({ type: 'status' }) as Promise<StoreStatus>;
  }

  purge(target: PurgeTarget): Promise<PurgeOutcome> {
    return this.#request({ type: 'purge', target }, true) as Promise<PurgeOutcome>;
  }

  backup(path: GivenPath, { keep, signal }: BackupOptions): Promise<BackupReport> {
    const stopListening = signal && this.#cancelNextOn(signal);
    return this.#request({ type: 'backup', path, keep }).finally(stopListening) as Promise<BackupReport>;
  }

  async *backupParts(): AsyncGenerator<BackupPart> {
    const backup = this.#next;
    try {
      for (;;) {
        const part = (await this.#request({ type: 'readBackup', backup })) as BackupPart | null;
        if (part === null) return;
        yield part;
      }
    } finally {
      await this.#request({ type: 'endBackup', backup }).catch(() => {}); // if the thread is gone, so is the snapshot
    }
  }

  close(): Promise<void> {
    return this.#host.close();
  }

  /** Cancels the next request when `signal` aborts. Returns a function that stops listening. */
  #cancelNextOn(signal: AbortSignal): () => void {
    const call = this.#next;
    return onAbort(signal, () => void this.#request({ type: 'cancel', call }).catch(() => {}));
  }

  #request(command: ThreadCommand, isWrite = false): Promise<unknown> {
    const cause = this.#host.stopCause;
    if (cause !== null) return Promise.reject(new StoppedError(cause));
    const id = this.#next;
    this.#next += 1;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject, isWrite });
      this.#host.send({ id, ...command });
    });
  }

  #onResponse(response: ThreadResponse | QueueEvent): void {
    if (response.type === 'toWorker') return this.#queues.receive(response);
    const pending = this.#pending.get(response.id);
    this.#pending.delete(response.id);
    if (response.type === 'response') pending?.resolve(response.value);
    else pending?.reject(deserializeError(response.error));
  }

  #rejectPending(error: Error): void {
    for (const { reject, isWrite } of this.#pending.values()) {
      reject(isWrite ? new UnknownOutcomeError(error.message) : new StoppedError(error));
    }
    this.#pending.clear();
    this.#queues.endAll(new StoppedError(error));
  }
}
