import { setTimeout as wait } from 'node:timers/promises';
import { isArrayBuffer } from 'node:util/types';
import { assert } from '../../../kernel/assert.ts';
import { FLUSH_SPACE_PER_BYTE, FULL_RETRY_MS, localDisk } from '../disk.ts';
import { startThread, type Thread } from '../thread.ts';
import { nextTurn } from '../time.ts';
import { explainDamage } from './check.ts';
import { dataFileOf } from './environment.ts';
import { packWrites, type Write, type WriterInput, type WriterOutput } from './writes.ts';

/**
 * If a commit fails with less free disk space than this, the disk is assumed to be full. LMDB itself reports only that
 * a write failed.
 */
const FULL_BELOW_BYTES = 64 * 1024 * 1024;
/** Free space that a flush needs beyond its own data, for LMDB's copy-on-write pages. */
const PAGES_BYTES = 1024 * 1024;
/**
 * Time for which a flush packs writes in one turn of the event loop. A turn can bring megabytes of new writes, so a flush
 * that packed one buffer per turn would fall behind.
 */
const TURN_MS = 2;
/** The thread's objects live only while it writes one slice, so a larger young generation would only hold garbage. */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 6 };

/**
 * Commits flushes to LMDB on a worker thread, so that neither the many small puts nor the sync blocks the event loop.
 * lmdb-js's own asynchronous writes would block the calling thread for 1 to 3 microseconds per key, without yielding.
 * Here the calling thread only packs the writes into buffers, and yields to the event loop in between.
 */
export class LmdbWriter {
  readonly #directory: string;
  readonly #pendingCommits: PromiseWithResolvers<void>[] = [];
  #thread: Thread | null = null;
  #failure: Error | null = null;

  readonly #onFull: () => void;
  #isClosing = false;

  constructor(directory: string, onFull: () => void) {
    this.#directory = directory;
    this.#onFull = onFull;
  }

  /** Commits the writes as one durable transaction. While the disk is full, waits and retries. */
  async write(storage: string, writes: Iterable<Write>): Promise<void> {
    const thread = this.#start();
    let neededBytes = PAGES_BYTES;
    let turnEndMs = performance.now() + TURN_MS;
    for (const bytes of packWrites(writes)) {
      neededBytes += FLUSH_SPACE_PER_BYTE * bytes.length;
      post(thread, { type: 'slice', storage, bytes }, bytes);
      if (performance.now() < turnEndMs) continue;
      await nextTurn();
      turnEndMs = performance.now() + TURN_MS;
    }
    for (let attempt = 1; ; attempt += 1) {
      // Check the free space first: a commit that runs out of it takes the space that the write-ahead log needs.
      if ((await this.#freeBytes()) >= neededBytes) {
        try {
          return await this.#commit(thread, storage);
        } catch (error) {
          if (this.#isClosing || this.#failure !== null || (await this.#freeBytes()) >= FULL_BELOW_BYTES) throw error;
        }
      }
      if (this.#isClosing)
        throw new Error(`the disk of "${this.#directory}" is full: a flush needs ${neededBytes} bytes of free space`);
      if (attempt === 1) this.#onFull();
      await wait(FULL_RETRY_MS, undefined, { ref: false });
    }
  }

  #freeBytes(): Promise<number> {
    return localDisk.roomIn(this.#directory);
  }

  /**
   * Asks the writer thread to commit the writes that it has received for this storage. If the commit fails, the thread
   * keeps them for a retry.
   */
  async #commit(thread: Thread, storage: string): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    const outcome = Promise.withResolvers<void>();
    this.#pendingCommits.push(outcome);
    thread.worker.ref();
    post(thread, { type: 'commit', storage });
    await outcome.promise;
  }

  /** Makes flushes that are waiting for disk space fail instead of retrying. */
  prepareToClose(): void {
    this.#isClosing = true;
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    if (thread === null) return;
    thread.worker.ref();
    post(thread, { type: 'close' });
    await thread.ended;
  }

  #start(): Thread {
    if (this.#thread === null) {
      this.#thread = startThread('lmdbWriter', {
        name: 'LMDB writer',
        data: this.#directory,
        resourceLimits: THREAD_LIMITS,
        onMessage: (output: WriterOutput) => this.#onReply(output),
      });
      this.#thread.worker.unref();
      void this.#thread.ended.then((cause) => this.#onEnded(cause));
    }
    return this.#thread;
  }

  #onReply(output: WriterOutput): void {
    const outcome = this.#pendingCommits.shift();
    assert(outcome !== undefined, `the LMDB writer replied "${output.type}", but no commit is pending`);
    if (this.#pendingCommits.length === 0) this.#thread?.worker.unref();
    if (output.type === 'committed') outcome.resolve();
    else outcome.reject(explainDamage(new Error(output.reason), dataFileOf(this.#directory)));
  }

  #onEnded(cause: Error): void {
    this.#failure = cause;
    for (const outcome of this.#pendingCommits.splice(0)) outcome.reject(cause);
  }
}

function post(thread: Thread, input: WriterInput, transferred?: Uint8Array): void {
  const buffer = transferred?.buffer;
  thread.port.postMessage(input, isArrayBuffer(buffer) ? [buffer] : []);
}
