/**
 * Prunes the destination when an uploader starts, and then regularly. It waits for no upload, because a destination that
 * is full accepts none until it has been pruned.
 */
import type { Chain } from '../continuous/layout.ts';
import type { Failures, UploaderContext } from './context.ts';
import { prune } from './prune.ts';
import { backoffMs } from './timing.ts';

const INTERVAL_MS = 3_600_000;
/** Maximum backoff. It is longer than for segments, because each attempt lists the whole destination. */
const RETRY_MS_MAX = 60_000;

export interface PrunerOptions {
  readonly keepMs: number;
  /** Returns the store's newest chain, or null while nothing may be deleted. */
  readonly ownChain: () => Chain | null;
  readonly failures: Failures;
}

export class Pruner {
  readonly #context: UploaderContext;
  readonly #options: PrunerOptions;
  /** Id of the chain for which pruning last succeeded, or null while pruning is due. */
  #prunedChainId: string | null = null;
  #isBusy = false;

  constructor(context: UploaderContext, options: PrunerOptions) {
    this.#context = context;
    this.#options = options;
  }

  /** Whether no pruning is running or due, apart from the retry of a failed attempt. */
  get isSettled(): boolean {
    return !this.#isBusy && (this.#dueChain() === null || this.#options.failures.count > 0);
  }

  /** Prunes regularly until `signal` aborts, and then rejects with its reason. */
  async run(signal: AbortSignal): Promise<never> {
    const { changed } = this.#context;
    const { keepMs, failures } = this.#options;
    const isDue = (): boolean => this.#dueChain() !== null;
    for (;;) {
      await changed.until(isDue, signal);
      const chain = this.#dueChain();
      if (chain === null) continue;
      await this.#prune(chain, signal);
      if (failures.count > 0) await changed.pause(backoffMs(failures.count, RETRY_MS_MAX), signal);
      else await changed.until(isDue, signal, Math.min(INTERVAL_MS, keepMs));
      this.#prunedChainId = null;
    }
  }

  #dueChain(): Chain | null {
    const chain = this.#options.ownChain();
    return chain?.start.chainId === this.#prunedChainId ? null : chain;
  }

  async #prune(chain: Chain, signal: AbortSignal): Promise<void> {
    const { keepMs, failures } = this.#options;
    this.#isBusy = true;
    try {
      await prune(chain, this.#context.clock.wallMs(), keepMs);
      this.#prunedChainId = chain.start.chainId;
      failures.clear();
    } catch (error) {
      signal.throwIfAborted();
      failures.add(error);
    } finally {
      this.#isBusy = false;
      this.#context.changed.notify();
    }
  }
}
