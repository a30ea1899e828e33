import { printable } from '../../../kernel/text/printable.ts';
import { dataPath } from '../../../runtimes/host/directory/data-path.ts';
import { REUSE_REMEDY } from '../../../runtimes/host/directory/lock.ts';
import { startNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { requireInstallation } from '../../../runtimes/host/installation.ts';
import type { Thread } from '../../../runtimes/host/thread.ts';
import { onAbort } from '../../api/calls/abort.ts';
import { type StoreRefusal, StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { REQUEST_BYTES_DEFAULT } from '../../api/request-size.ts';
import type { ResponseTo } from '../../api/response.ts';
import { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import { backupForThread } from '../../backup/destinations/transfer.ts';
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
import { openFailure } from './embedded.ts';
import type { InstanceOptions } from './instance.ts';
import { deserializeError, type SerializedError } from './thread-errors.ts';

/**
 * A command for the member's thread. Store requests and responses are sent encoded, because cloning an object would
 * copy the whole buffer behind each of its byte views.
 */
type ThreadCommand =
  | { readonly type: 'start' | 'status' | 'close' }
  | { readonly type: 'call'; readonly request: Uint8Array; readonly isCancellable: boolean }
  | { readonly type: 'backup'; readonly path: GivenPath; readonly keep: number | undefined }
  /** `readBackup` pulls one part of a streamed backup. The first pull starts the backup. */
  | { readonly type: 'readBackup' | 'endBackup'; readonly backup: number }
  | { readonly type: 'cancel'; readonly call: number }
  | { readonly type: 'watch'; readonly watch: number; readonly request: Uint8Array }
  /** `next` pulls one watch response. The thread reads no further until the next pull, which gives backpressure. */
  | { readonly type: 'next' | 'requestProgress' | 'unwatch'; readonly watch: number };

export type ThreadRequest = ThreadCommand & { readonly id: number };

export type ThreadMessage =
  | { readonly type: 'response'; readonly id: number; readonly value: unknown }
  | { readonly type: 'failure'; readonly id: number; readonly failure: SerializedError }
  | { readonly type: 'waiting'; readonly why: string }
  | { readonly type: 'warning'; readonly message: string; readonly code: string }
  | { readonly type: 'stopped'; readonly failure: SerializedError };

interface PendingRequest {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly isWrite: boolean;
}

/** The member's options without the callbacks, which cannot be passed to a thread. */
export type ThreadOptions = Omit<InstanceOptions, 'onConsole' | 'onWaiting' | 'onWarning' | 'onFailed'> & {
  readonly timeoutMs?: number | undefined;
};

/**
 * Key of a global set of the data directories that this process is opening. A member does not lock its directory until
 * it has joined its cluster, so the set catches a second `open()` in the meantime. It is global so that a hot-reloaded
 * copy of this module shares it.
 */
const STARTING = Symbol.for('coterie.startingDirectories');
const starting: Set<string> = Reflect.get(globalThis, STARTING) ?? new Set();
Reflect.set(globalThis, STARTING, starting);

/** Runs a cluster member in a worker thread of this process. */
export class ThreadedBackend implements Backend {
  readonly isEmbedded = true;
  readonly clock: Clock = localClock;
  readonly requestBytesMax: number;
  readonly #thread: Thread;
  readonly #pending = new Map<number, PendingRequest>();
  #next = 1;
  /** The error that stopped the member, or null while it runs. */
  #stopped: Error | null = null;
  /** Why the thread ended, or null while it runs. */
  #ended: Error | null = null;

  private constructor(options: ThreadOptions) {
    this.requestBytesMax = options.requestLimits?.requestBytesMax ?? REQUEST_BYTES_DEFAULT;
    const { backup, transferList } = backupForThread(options.backup);
    this.#thread = startNodeThread('member', {
      name: `member ${options.name}`,
      data: { ...options, backup },
      transferList,
      onMessage: (message: ThreadMessage) => this.#onMessage(message, options.name),
    });
    this.#thread.worker.unref();
    void this.#thread.ended.then((cause) => this.#end(cause));
  }

  /** Starts the member's thread, and resolves when the member has joined the cluster. */
  static async start(
    options: ThreadOptions,
    signal: AbortSignal | undefined,
    onConsole?: InstanceOptions['onConsole'],
  ): Promise<ThreadedBackend> {
    requireInstallation();
    const directory = dataPath(options.directory);
    if (starting.has(directory.path)) {
      throw new InUseError(`the data directory "${directory.name}" is being opened by this process. ${REUSE_REMEDY}`);
    }
    const backend = new ThreadedBackend({ ...options, directory });
    starting.add(directory.path);
    const releaseProcess = localClock.keepProcess();
    const abandon = (): void => backend.#end(new Error('open() was aborted'));
    signal?.addEventListener('abort', abandon);
    try {
      const consoleUrl = await backend.#request({ type: 'start' });
      if (typeof consoleUrl === 'string') onConsole?.(consoleUrl);
      return backend;
    } catch (error) {
      await backend.#thread.worker.terminate();
      signal?.throwIfAborted();
      return rejectForCaller(openFailure(error));
    } finally {
      signal?.removeEventListener('abort', abandon);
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
      const cause = this.#stopped ?? this.#ended;
      throw cause === null ? error : watchStopped(cause);
    } finally {
      signal.removeEventListener('abort', end);
      end();
    }
  }

  status(): Promise<StoreStatus> {
    return this.#request({ type: 'status' }) as Promise<StoreStatus>;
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

  async close(): Promise<void> {
    if (this.#ended !== null) return;
    this.#thread.worker.ref();
    try {
      await this.#request({ type: 'close' });
    } finally {
      await this.#thread.worker.terminate();
    }
  }

  /** Cancels the next request when `signal` aborts. Returns a function that stops listening. */
  #cancelNextOn(signal: AbortSignal): () => void {
    const call = this.#next;
    return onAbort(signal, () => void this.#request({ type: 'cancel', call }).catch(() => {}));
  }

  #request(command: ThreadCommand, isWrite = false): Promise<unknown> {
    const cause = command.type === 'close' ? this.#ended : (this.#stopped ?? this.#ended);
    if (cause !== null) return Promise.reject(new StoppedError(cause));
    const id = this.#next;
    this.#next += 1;
    return new Promise((resolve, reject) => {
      this.#pending.set(id, { resolve, reject, isWrite });
      this.#thread.port.postMessage({ id, ...command } satisfies ThreadRequest);
    });
  }

  #onMessage(message: ThreadMessage, name: string): void {
    switch (message.type) {
      case 'warning':
        process.emitWarning(message.message, { type: 'Coterie', code: message.code });
        break;
      case 'waiting':
        process.emitWarning(printable(`instance "${name}" is waiting to join the cluster: ${message.why}`), 'Coterie');
        break;
      case 'stopped':
        this.#stopped = deserializeError(message.failure);
        break;
      case 'response':
        this.#take(message.id)?.resolve(message.value);
        break;
      case 'failure':
        this.#take(message.id)?.reject(deserializeError(message.failure));
        break;
      default:
        message satisfies never;
    }
  }

  #take(id: number): PendingRequest | undefined {
    const waiting = this.#pending.get(id);
    this.#pending.delete(id);
    return waiting;
  }

  /** Marks the thread as ended, and rejects all pending requests. */
  #end(error: Error): void {
    this.#ended ??= error;
    for (const { reject, isWrite } of this.#pending.values()) {
      reject(isWrite ? new UnknownOutcomeError(error.message) : new StoppedError(error));
    }
    this.#pending.clear();
  }
}
