/**
 * A worker's end of the stream to its dispatcher, for the lifetime of one lease.
 *
 * After a stream has closed, a dispatch step in flight may still commit its completions or claim jobs. So the worker
 * ignores that stream, and opens the next one only after it has rewritten its key and resolved the pending completions
 * from its receipt (`settle`).
 */
import type { Completion, QueueStream, StepResult, ToWorker, WorkerHello } from '../../../api/calls/queue-messages.ts';
import { BackedKeyValueStore } from '../../../client/kv/backed-key-value-store.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { countFitting } from '../batches.ts';
import { attachWorker } from '../dispatch/dispatchers.ts';
import { LIMITS } from '../limits.ts';
import { completionBytes, receiptFor } from '../records/job-claims.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { WakeUp } from '../wake-up.ts';
import { unknownOutcome } from './attempt/ending-request.ts';

/** Maximum number of completions, and of ids, in one message. */
const MESSAGE_ITEMS_MAX = 1_000;
/** Maximum size of a message's completions, and of its ids, each as a fraction of `LIMITS.batchBytes`. */
const MESSAGE_BYTES_SHARE = 1 / 2;

export interface DispatcherListener {
  /** Called when the dispatcher has committed a job's completion, and so considers the job's slot free. */
  onCompleted(id: string): void;
  onJobs(step: StepResult): void;
  /** Called when one of the worker's jobs was cancelled, so that the worker rereads its claims. */
  onCancelled(): void;
  /** Called when `isClosed` has become true. */
  onClosed(): void;
  onError(error: unknown): void;
  /**
   * Called when the stream has closed.
   * @param error  null if the worker may reconnect at once
   */
  onEnded(error: unknown): void;
}

interface Connection {
  readonly stream: QueueStream;
  readonly wakeUp: WakeUp;
  readonly inbox: ToWorker[];
  /** Completions buffered for the next message. */
  readonly completions: Completion[];
  readonly freed: string[];
  state: 'open' | 'mustClose' | 'closing' | 'closed';
}

export class DispatcherClient {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #listener: DispatcherListener;
  /** Completions sent to the dispatcher and not yet acknowledged, oldest first. */
  readonly #unanswered: { readonly completion: Completion; readonly stored: PromiseWithResolvers<boolean> }[] = [];
  #connection: Connection | null = null;
  /** Whether the worker has given up its lease. */
  #isFinished = false;

  constructor(store: KeyValueStore, keys: JobKeys, listener: DispatcherListener) {
    this.#store = store;
    this.#keys = keys;
    this.#listener = listener;
  }

  /** Whether no job can arrive, because there is no stream or the dispatcher has confirmed `stopClaims`. */
  get isClosed(): boolean {
    return this.#connection === null || this.#connection.state === 'closed';
  }

  open(hello: WorkerHello): void {
    const [store, { prefix, isQueue }] = [this.#store, this.#keys];
    const [wakeUp, inbox] = [new WakeUp(store.clock), [] as ToWorker[]];
    const send = (message: ToWorker): void => {
      inbox.push(message);
      wakeUp.wake();
    };
    // Use a local dispatcher under a test's fake timers, which a dispatcher on a member would not follow.
    const mayBeRemote = isQueue && store instanceof BackedKeyValueStore && !store.clock.isFaked?.();
    const remote = mayBeRemote ? store.openQueue(prefix, hello, send) : null;
    const stream = remote ?? attachWorker(store, prefix, hello, { isLocal: true, send });
    const connection: Connection = { stream, wakeUp, inbox, completions: [], freed: [], state: 'open' };
    this.#connection = connection;
    this.#run(connection).catch((error: unknown) => this.#onEnded(error));
  }

  /**
   * Resolves with true once the dispatcher has stored the completion, and with false if it never will.
   * @throws UnknownOutcomeError if the worker loses both its stream and its lease before an acknowledgement
   */
  complete(completion: Completion): Promise<boolean> | false {
    const connection = this.#connection;
    if (connection === null || this.#isFinished || completionBytes(completion) > messageBytesMax()) return false;
    const stored = Promise.withResolvers<boolean>();
    this.#unanswered.push({ completion, stored });
    connection.completions.push(completion);
    connection.wakeUp.wake();
    return stored.promise;
  }

  /** Notifies the dispatcher that a job has freed its slot without being completed through the dispatcher. */
  free(id: string): void {
    this.#connection?.freed.push(id);
    this.#connection?.wakeUp.wake();
  }

  stopClaims(): void {
    const connection = this.#connection;
    if (connection?.state !== 'open') return;
    connection.state = 'mustClose';
    connection.wakeUp.wake();
  }

  /**
   * Resolves the unacknowledged completions from the worker's receipt. Call it once no step of an earlier stream can
   * commit.
   * @param receipt  the value of the worker's receipt, if it has one
   */
  settle(receipt: string | undefined): void {
    this.#onCompleted(this.#unanswered.findIndex(({ completion }) => receiptFor(completion) === receipt) + 1);
    for (const { stored } of this.#unanswered.splice(0)) stored.resolve(false);
  }

  /**
   * Called when the worker gives up its lease. The stream stays open until the completions in flight are acknowledged.
   */
  finish(): void {
    this.#isFinished = true;
    this.stopClaims();
    if (this.#connection === null || this.#unanswered.length === 0) this.#onEnded(null);
  }

  /** The receive loop. Handlers start from here, so that they run in their own worker's async context. */
  async #run(connection: Connection): Promise<void> {
    for (await connection.wakeUp.sleep(); this.#connection === connection; await connection.wakeUp.sleep()) {
      let isPinged = false;
      for (const message of connection.inbox.splice(0)) {
        if (message.type === 'end') return this.#onEnded(message.error);
        if (message.type === 'ping') isPinged = true;
        else this.#receive(connection, message);
      }
      if (this.#isFinished && this.#unanswered.length === 0) return this.#onEnded(null);
      this.#flush(connection, isPinged);
    }
  }

  #receive(connection: Connection, message: Exclude<ToWorker, { type: 'end' | 'ping' }>): void {
    switch (message.type) {
      case 'step':
        this.#onCompleted(message.completed);
        return this.#listener.onJobs(message);
      case 'cancelled':
        return this.#listener.onCancelled();
      case 'closed':
        connection.state = 'closed';
        return this.#listener.onClosed();
      case 'error':
        return this.#listener.onError(message.error);
      default:
        return message satisfies never;
    }
  }

  #flush(connection: Connection, isPinged: boolean): void {
    const { stream, completions, freed } = connection;
    let [isPong, isClosing] = [isPinged, connection.state === 'mustClose'];
    if (isClosing) connection.state = 'closing';
    while (isPong || isClosing || completions.length + freed.length > 0) {
      stream.send({
        completions: takeFitting(completions, completionBytes),
        freed: takeFitting(freed, (id) => Buffer.byteLength(id)),
        isPong,
        isClosing,
        sentAtMs: this.#store.clock.now(),
      });
      [isPong, isClosing] = [false, false];
    }
  }

  #onCompleted(count: number): void {
    for (const { completion, stored } of this.#unanswered.splice(0, count)) {
      if (!this.#isFinished) this.#listener.onCompleted(completion.id);
      stored.resolve(true);
    }
  }

  #onEnded(error: unknown): void {
    this.#connection?.stream.close();
    this.#connection?.wakeUp.wake();
    this.#connection = null;
    if (!this.#isFinished) return this.#listener.onEnded(error);
    for (const { stored } of this.#unanswered.splice(0)) stored.reject(unknownOutcome(error ?? undefined));
  }
}

function messageBytesMax(): number {
  return MESSAGE_BYTES_SHARE * LIMITS.batchBytes;
}

function takeFitting<Item>(items: Item[], sizeOf: (item: Item) => number): Item[] {
  return items.splice(0, countFitting(items, MESSAGE_ITEMS_MAX, sizeOf, messageBytesMax()));
}
