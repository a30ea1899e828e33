/**
 * Detects a transaction function that invalidates its own reads without `tx` by writing outside the transaction, and so
 * would be retried forever.
 */
import { withCallerStack } from '../caller-stack.ts';
import { InvalidArgumentError } from '../errors.ts';
import type { KeyValueStore } from '../key-value-store.ts';
import type { ReadOptions } from '../options/call-options.ts';
import { nameKey } from './describe-conflict.ts';
import type { Attempt } from './transact-attempt.ts';
import { allHold } from './validate-reads.ts';

/**
 * After this many consecutive conflicts with its own writes, a transaction is assumed to conflict in every run, and
 * fails.
 */
const OWN_CONFLICTS_MAX = 10;

/** The conflicts of one transaction with itself, over all of its runs. */
export class OwnConflicts {
  hasOccurred = false;
  readonly #store: KeyValueStore;
  readonly #options: ReadOptions;
  #inARow = 0;

  constructor(store: KeyValueStore, options: ReadOptions) {
    this.#store = store;
    this.#options = options;
  }

  /**
   * Counts a conflict if the run's own writes caused it.
   * @throws InvalidArgumentError after `OWN_CONFLICTS_MAX` such conflicts in a row
   */
  async afterConflict({ outside }: Attempt): Promise<void> {
    const suspects = outside?.overwrittenCompares() ?? [];
    const [first] = suspects;
    // If the compares still hold, the run wrote the key before it read it, which is no conflict.
    if (first === undefined || (await allHold(this.#store, suspects, this.#options))) {
      this.#inARow = 0;
      return;
    }
    this.hasOccurred = true;
    this.#inARow += 1;
    if (this.#inARow < OWN_CONFLICTS_MAX) return;
    const keys = `${first.end.length === 0 ? '' : 'the range from '}${nameKey(this.#store, first)}`;
    const problem = `the transaction cannot commit, because its function reads ${keys} without tx and then changes it outside the transaction`;
    const remedy =
      'make the write part of the transaction, or move the read into store.outsideTransaction(() => …) too';
    throw withCallerStack(
      new InvalidArgumentError(`${problem}, as it did in ${this.#inARow} runs in a row: ${remedy}`),
    );
  }
}
