import { isArrayBuffer } from 'node:util/types';
import { assert } from '../../../kernel/assert.ts';
import type { DirectoryGuard } from '../directory/guard.ts';
import { startThread, type Thread } from '../thread.ts';
import { nextTurn } from '../time.ts';
import { explainDamage } from './check.ts';
import { dataFileOf } from './environment.ts';
import { type ShortageRetries, withDescriptorsForThread } from './shortage.ts';
import { DataFileFault } from './tree-check.ts';
import type { CommitRequest, WriterData, WriterInput, WriterOutput, WriterRequest } from './writer-messages.ts';
import { packWrites, type Write } from './writes.ts';

/**
 * Time budget for packing a flush's writes in one event-loop turn. A turn can add megabytes of new writes, so packing
 * only one buffer per turn would fall behind.
 */
const TURN_MS = 2;
/** A small young generation suffices, because the thread's objects live only while it writes one chunk. */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 6 };

export interface WriterOptions {
  readonly directory: string;
  readonly guard: DirectoryGuard;
  readonly retries: ShortageRetries;
  readonly stamp: WriterData['stamp'];
  readonly onDamage: (error: unknown) => void;
}

/**
 * Commits flushes to LMDB on a worker thread, so that neither the many small puts nor the sync blocks the event loop.
 * lmdb-js's own asynchronous writes would block the calling thread for 1 to 3 microseconds per key, without yielding.
 * Here the calling thread only packs the writes into buffers, and yields to the event loop in between.
 */
export class LmdbWriter {
  readonly #options: WriterOptions;
  /** The writer thread's connection. Null until the first request, and again after a failure to start the thread. */
  #connection: Promise<WriterConnection> | null = null;

  constructor(options: WriterOptions) {
    this.#options = options;
  }

  /**
   * Commits the writes as one durable transaction. Waits out a shortage of disk space or descriptors.
   * @param describeFile  called for each attempt
   */
  async write(
    environment: string,
    storage: string,
    writes: Iterable<Write>,
    describeFile: () => Pick<CommitRequest, 'oversized' | 'reusableBytes'>,
  ): Promise<void> {
    const { retries } = this.#options;
    const connection = await retries.run(() => this.#connect());
    let turnEndMs = performance.now() + TURN_MS;
    for (const bytes of packWrites(writes)) {
      connection.post({ type: 'slice', storage, bytes }, bytes);
      if (performance.now() < turnEndMs) continue;
      await nextTurn();
      turnEndMs = performance.now() + TURN_MS;
    }
    await retries.run(() => this.#request({ type: 'commit', environment, storage, ...describeFile() }));
  }

  /**
   * Writes a compacted copy of about `bytes`, or rejects with ENOSPC if that does not fit beside the disk's reserve. It
   * does not wait for free space, because that would block flushes that could proceed.
   */
  copy(environment: string, into: string, bytes: number): Promise<void> {
    return this.#request({ type: 'copy', environment, into, bytes });
  }

  /** Makes the renames of a compaction durable, after which `environment` is the current one. */
  confirm(environment: string): Promise<void> {
    return this.#options.retries.run(() => this.#request({ type: 'confirm', environment }));
  }

  /** Deletes an environment that is not the current one. If that fails, the next start deletes it. */
  async remove(environment: string): Promise<void> {
    await this.#request({ type: 'remove', environment }).catch(() => undefined);
  }

  async close(): Promise<void> {
    const connection = await this.#connection?.catch(() => null);
    await connection?.close();
  }

  async #request(request: Exclude<WriterRequest, { type: 'ping' }>): Promise<void> {
    const reply = await (await this.#connect()).request(request);
    if (reply.type === 'done') return;
    if (!reply.isDamage) throw Object.assign(new Error(reply.reason), { code: reply.code });
    const error = explainDamage(new DataFileFault(reply.reason), dataFileOf(request.environment));
    this.#options.onDamage(error);
    throw error;
  }

  #connect(): Promise<WriterConnection> {
    const { directory, guard, stamp } = this.#options;
    this.#connection ??= withDescriptorsForThread(directory, async () => {
      const connection = new WriterConnection({ directory, guard: guard.shared, stamp });
      await connection.request({ type: 'ping' });
      // If the thread opened a replacement directory, this marks the guard as lost, so all its requests fail.
      guard.isOwn();
      return connection;
    }).catch((error) => {
      this.#connection = null;
      throw error;
    });
    return this.#connection;
  }
}

/** One writer thread. It keeps the process alive only while a request is pending. */
class WriterConnection {
  readonly #thread: Thread;
  readonly #pending: PromiseWithResolvers<WriterOutput>[] = [];
  #failure: Error | null = null;

  constructor(data: WriterData) {
    this.#thread = startThread('lmdbWriter', {
      name: 'LMDB writer',
      data,
      resourceLimits: THREAD_LIMITS,
      onMessage: (output: WriterOutput) => this.#onReply(output),
    });
    void this.#thread.ended.then((cause) => this.#onEnded(cause));
  }

  /** Sends a request and waits for its reply. Rejects if the thread has ended. */
  async request(request: WriterRequest): Promise<WriterOutput> {
    if (this.#failure !== null) throw this.#failure;
    const reply = Promise.withResolvers<WriterOutput>();
    this.#pending.push(reply);
    this.#thread.worker.ref();
    this.post(request);
    return reply.promise;
  }

  post(input: WriterInput, transferred?: Uint8Array): void {
    const buffer = transferred?.buffer;
    this.#thread.port.postMessage(input, isArrayBuffer(buffer) ? [buffer] : []);
  }

  async close(): Promise<void> {
    this.#thread.worker.ref();
    this.post({ type: 'close' });
    await this.#thread.ended;
  }

  #onReply(output: WriterOutput): void {
    const reply = this.#pending.shift();
    assert(reply !== undefined, `the LMDB writer replied "${output.type}", but no request is pending`);
    if (this.#pending.length === 0) this.#thread.worker.unref();
    reply.resolve(output);
  }

  #onEnded(cause: Error): void {
    this.#failure = cause;
    for (const reply of this.#pending.splice(0)) reply.reject(cause);
  }
}
