/**
 * Runs a member in a worker thread, so that the application's own work delays neither heartbeats nor other processes.
 * `member.thread.ts` is the other side.
 *
 *   1. The thread starts the member of the given kind, and reports `started`.
 *   2. It reports `stopped` if the member stops by itself.
 *   3. On `close`, it closes the member and exits. If the start or the close throws, it reports `failed` and exits.
 *
 * The thread keeps the process alive only while it closes. Callers that wait for it keep the process alive themselves.
 */
import { printable } from '../../../kernel/text/printable.ts';
import { startNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import type { Thread } from '../../../runtimes/host/thread.ts';
import { backupForThread } from '../../backup/destinations/transfer.ts';
import { deserializeError } from './thread-errors.ts';
import type {
  FromThread,
  QueueCommand,
  QueueEvent,
  ThreadRequest,
  ThreadResponse,
  ThreadStart,
  ToThread,
} from './thread-protocol.ts';

export class ThreadHost {
  /**
   * Resolves with the console's URL once the member is serving. If the start fails, rejects after the thread has
   * exited.
   */
  readonly started: Promise<string | null>;
  /** Resolves with the cause once the thread has exited. */
  readonly ended: Promise<Error>;
  readonly #thread: Thread;
  readonly #start = Promise.withResolvers<string | null>();
  readonly #onResponse: ((response: ThreadResponse | QueueEvent) => void) | undefined;
  #stopCause: Error | null = null;
  /** The error from starting or closing the member, or null. */
  #failure: Error | null = null;
  #hasEnded = false;

  constructor({ kind, options }: ThreadStart, onResponse?: (response: ThreadResponse | QueueEvent) => void) {
    const { backup, transferList } = backupForThread(options.backup);
    this.#onResponse = onResponse;
    this.#thread = startNodeThread('member', {
      name: `member ${options.name}`,
      data: { kind, options: { ...options, backup } } satisfies ThreadStart,
      transferList,
      onMessage: (message: FromThread) => this.#onMessage(message),
    });
    this.#thread.worker.unref();
    this.ended = this.#thread.ended.then((exit) => {
      this.#hasEnded = true;
      this.#stopCause ??= exit;
      return this.#failure ?? this.#stopCause;
    });
    this.started = this.#start.promise;
    void this.ended.then(this.#start.reject);
  }

  /** Why the member or its thread has stopped, or null while both run. */
  get stopCause(): Error | null {
    return this.#stopCause;
  }

  send(request: ThreadRequest | QueueCommand): void {
    this.#thread.port.postMessage(request);
  }

  /**
   * Closes the member, and waits until the thread has exited. For a shared directory, it aborts a start in progress.
   * @throws the error of the member's start or close, if one fails meanwhile
   */
  async close(): Promise<void> {
    if (this.#hasEnded) return;
    this.#thread.worker.ref();
    this.#thread.port.postMessage({ type: 'close' } satisfies ToThread);
    await this.ended;
    if (this.#failure !== null) throw this.#failure;
  }

  /** Ends the thread without closing the member, as a crash would. */
  async terminate(): Promise<void> {
    if (!this.#hasEnded) await this.#thread.worker.terminate();
  }

  #onMessage(message: FromThread): void {
    switch (message.type) {
      case 'response':
      case 'rejection':
      case 'toWorker':
        this.#onResponse?.(message);
        break;
      case 'started':
        this.#start.resolve(message.consoleUrl);
        break;
      case 'warning':
        process.emitWarning(printable(message.message), { type: 'Coterie', code: message.code });
        break;
      case 'stopped':
        this.#stopCause = deserializeError(message.error);
        break;
      case 'failed':
        this.#failure = deserializeError(message.error);
        break;
      default:
        message satisfies never;
    }
  }
}
