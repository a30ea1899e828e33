import { startThread, type Thread } from '../../../runtimes/host/thread.ts';
import { onAbort } from '../../api/calls/abort.ts';
import type { Version } from '../continuous/envelope.ts';
import { BackupError } from '../error.ts';
import type { Destination } from './destination.ts';
import type { DestinationSettings } from './settings.ts';
import { forThread } from './transfer.ts';

export type DestinationCall =
  | { readonly method: 'create'; readonly path: string; readonly body: Uint8Array }
  | { readonly method: 'seal'; readonly body: Uint8Array; readonly version: Version }
  | { readonly method: 'read' | 'list' | 'remove'; readonly path: string };

export interface DestinationCommand {
  readonly id: number;
  readonly call: DestinationCall | 'cancel';
}

export type DestinationReply = { readonly id: number } & ({ readonly result: unknown } | { readonly failure: string });

/**
 * A destination whose requests keep no process alive. They run in a thread, because Node waits for each call to a file
 * system, and for a socket that is connecting or has unsent data, even after `unref()`.
 *
 * The thread compresses, signs and writes files synchronously. So an upload waits neither for Node's thread pool nor for
 * many turns of a busy event loop, and blocks no member.
 */
export class BackgroundDestination implements Destination {
  readonly name: string;
  readonly #settings: DestinationSettings;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #thread: Thread | null = null;
  #nextId = 1;

  constructor(settings: DestinationSettings) {
    this.name = settings.name;
    this.#settings = settings;
  }

  create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.#call({ method: 'create', path, body }, signal);
  }

  read(path: string, signal: AbortSignal): Promise<Uint8Array | null> {
    return this.#call({ method: 'read', path }, signal);
  }

  list(folder: string, signal: AbortSignal): Promise<string[]> {
    return this.#call({ method: 'list', path: folder }, signal);
  }

  remove(path: string, signal: AbortSignal): Promise<void> {
    return this.#call({ method: 'remove', path }, signal);
  }

  seal(body: Uint8Array, version: Version, signal: AbortSignal): Promise<Uint8Array> {
    return this.#call({ method: 'seal', body, version }, signal);
  }

  /** Ends the thread, without waiting for it, because a hung call cannot be interrupted. A later request starts another. */
  close(): void {
    const worker = this.#thread?.worker;
    this.#thread = null;
    void worker?.terminate();
    worker?.unref();
  }

  async #call<Result>(call: DestinationCall, signal: AbortSignal): Promise<Result> {
    signal.throwIfAborted();
    this.#thread ??= this.#start();
    const { port } = this.#thread;
    const id = this.#nextId++;
    const reply = Promise.withResolvers<unknown>();
    this.#pending.set(id, reply);
    const stopListening = onAbort(signal, () => {
      port.postMessage({ id, call: 'cancel' } satisfies DestinationCommand);
      reply.reject(signal.reason);
    });
    try {
      port.postMessage({ id, call } satisfies DestinationCommand);
      return (await reply.promise) as Result;
    } finally {
      stopListening();
      this.#pending.delete(id);
    }
  }

  #start(): Thread {
    const onMessage = (reply: DestinationReply): void => {
      const waiting = this.#pending.get(reply.id);
      if ('failure' in reply) waiting?.reject(new BackupError('backupUnusable', reply.failure));
      else waiting?.resolve(reply.result);
    };
    const { destination: data, transferList } = forThread(this.#settings);
    const thread = startThread('destination', { name: 'backup destination', data, transferList, onMessage });
    thread.worker.unref();
    void thread.ended.then(({ message }) => {
      if (this.#thread !== thread) return; // the thread was closed, and its callers have aborted their requests
      this.#thread = null;
      const error = new BackupError('backupUnusable', `cannot use ${this.name}: ${message}`);
      for (const { reject } of this.#pending.values()) reject(error);
    });
    return thread;
  }
}
