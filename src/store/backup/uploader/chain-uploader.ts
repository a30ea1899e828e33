/** Keeps a `SegmentWriter` running: after each failure it finds the end of the chain again, and starts a new writer. */

import { equal } from '../../../kernel/data/equal.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import type { Chain } from '../continuous/layout.ts';
import { storeIdOf } from '../continuous/ownership.ts';
import { attach, isRefusal, type Tail } from './attach.ts';
import type { Probe } from './change-buffer.ts';
import { RETRY_MS_MAX, type UploaderContext } from './context.ts';
import { SegmentWriter, type WriterOptions } from './segment-writer.ts';
import type { StoreHead } from './source-store.ts';
import { backoffMs } from './timing.ts';
import { type KnownUsers, UsersRecorder } from './users-recorder.ts';

/** Retry interval after the destination has refused this store. It is long, because only a takeover ends a refusal. */
const REFUSAL_RETRY_MS = 10_000;

export interface ChainUploaderOptions extends Pick<WriterOptions, 'intervalMs' | 'isAwaited' | 'failures'> {
  readonly refusedBy: Set<string>;
  readonly onNewChain: (chain: Chain, previous: Tail | null) => void;
}

export class ChainUploader {
  /** Settles with the first attempt to find or start the chain. */
  readonly started: Promise<void>;
  /** The end of the chain, as far as it is known to hold this store's changes. Null until that is found. */
  tail: Tail | null = null;
  /** The running writer, or null while none is running. */
  writer: SegmentWriter | null = null;
  /**
   * This store's newest chain according to the last search, even if starting the next chain failed. Null if none was
   * found.
   */
  ownChain: Chain | null = null;
  latestProbe: Probe | null = null;
  /**
   * The version of the users that the chain records at `tail`. Null until a writer has found or recorded the store's
   * version.
   */
  tailUsers: KnownUsers | null = null;
  /** The retention setting that the store has reported last. */
  latestRetention: RetentionPolicy | null = null;
  /** The clock that the store has reported last, if `shards grow` has stopped it. Otherwise null. */
  stoppedClock: StoreHead['clock'] = null;
  isRefused = false;
  readonly #context: UploaderContext;
  readonly #options: ChainUploaderOptions;
  readonly #started = Promise.withResolvers<void>();
  /** The id of the latest `ownChain`, and the number of failures before it was found. */
  #found: { readonly chainId: string; readonly failures: number } | null = null;
  /** Number of consecutive writers that ended without an upload. */
  #attempts = 0;
  #latestAuthVersion: string | null = null;

  constructor(context: UploaderContext, options: ChainUploaderOptions) {
    this.#context = context;
    this.#options = options;
    this.started = this.#started.promise;
    this.started.catch(() => {}); // the failure is also reported as a warning
  }

  /**
   * Whether this store may own the destination: a search has found one of its chains, and it has not been refused
   * since.
   */
  get mayOwn(): boolean {
    return this.#found !== null && !this.isRefused;
  }

  /** Whether the chain has recorded the latest version of the users that the store has reported. */
  get hasRecordedUsers(): boolean {
    return this.#latestAuthVersion === this.tailUsers?.authVersion;
  }

  /**
   * Number of consecutive failures since `ownChain` was found. Earlier failures are excluded, because they were reads.
   */
  get failedWrites(): number {
    return this.#found === null ? 0 : this.#options.failures.count - this.#found.failures;
  }

  /** Runs writers until `signal` aborts, and then rejects with its reason. */
  async run(signal: AbortSignal): Promise<never> {
    for (;;) {
      try {
        await this.#upload(signal);
      } catch (error) {
        this.#started.reject(error);
        signal.throwIfAborted();
        this.isRefused = isRefusal(error);
        this.#options.failures.add(error);
      }
      const delayMs = this.isRefused ? REFUSAL_RETRY_MS : backoffMs(this.#attempts, RETRY_MS_MAX);
      this.#attempts += 1;
      await this.#context.changed.pause(delayMs, signal);
    }
  }

  /** Reads the store's current revision. */
  async probe(signal: AbortSignal): Promise<Probe & StoreHead> {
    const atMs = this.#context.clock.wallMs();
    const head = await this.#context.store.readHead(signal);
    this.#onHead(head);
    this.latestProbe = { revision: head.revision, atMs };
    return { ...head, atMs };
  }

  /**
   * Requests a segment that reaches the probe from the current writer and any later one, until the chain's end
   * satisfies `isDone`.
   */
  async flush(probe: Probe, isDone: (tail: Tail | null) => boolean, signal: AbortSignal): Promise<void> {
    while (!isDone(this.tail)) {
      const { writer } = this;
      writer?.flush(probe);
      await this.#context.changed.until(() => isDone(this.tail) || this.writer !== writer, signal);
    }
  }

  #onHead({ authVersion, retention, clock }: StoreHead): void {
    this.#latestAuthVersion = authVersion;
    const stoppedClock = clock?.isStopped ? clock : null;
    if (equal(retention, this.latestRetention) && equal(stoppedClock, this.stoppedClock)) return;
    this.latestRetention = retention;
    this.stoppedClock = stoppedClock;
    this.#context.changed.notify();
  }

  #setOwnChain(chain: Chain): void {
    const { chainId } = chain.start;
    this.ownChain = chain;
    if (this.#found?.chainId !== chainId) this.#found = { chainId, failures: this.#options.failures.count };
  }

  async #upload(signal: AbortSignal): Promise<void> {
    const { changed } = this.#context;
    const { intervalMs, isAwaited, failures, refusedBy, onNewChain } = this.#options;
    // Probe the store first, because that may show that nothing has changed since the last uploader stopped.
    const probe = await this.probe(signal);
    const storeId = storeIdOf(probe.clusterId);
    const onGap = (chain: Chain): void => this.#setOwnChain(chain);
    const search = { ...this.#context, storeId, own: this.tail, refusedBy, onGap, signal };
    this.ownChain = null;
    const attachment = await attach(search);
    if (attachment.isNew) onNewChain(attachment.chain, this.tail);
    this.#started.resolve();
    const users = await UsersRecorder.resume(attachment, probe);
    signal.throwIfAborted();
    this.isRefused = false;
    this.tail = attachment;
    this.tailUsers = users.known;
    this.#setOwnChain(attachment.chain);
    this.writer = new SegmentWriter(this.#context, attachment, probe, {
      intervalMs,
      isAwaited,
      failures,
      users,
      onHead: (head) => this.#onHead(head),
      onUploaded: (tail, tailUsers) => {
        this.tail = tail;
        this.tailUsers = tailUsers;
        this.#attempts = 0;
        this.#found = { chainId: tail.chain.start.chainId, failures: 0 };
        failures.clear();
      },
    });
    // After a failure, force an upload. Only a successful write proves that the failure is over, and a read does not.
    if (failures.count > 0) this.writer.flush(probe);
    changed.notify();
    try {
      await this.writer.run(signal);
    } finally {
      this.writer = null;
      this.ownChain = null;
      changed.notify();
    }
  }
}
