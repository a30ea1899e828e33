import type { Compare, Operation } from '../../api/kv_pb.ts';
import { InvalidArgumentError } from './errors.ts';
import type { Txn } from './operations.ts';
import type { CallOptions } from './options/call-options.ts';
import type { TxnResult } from './results.ts';

/**
 * Builds an atomic if-then-else transaction. Nothing is sent until `commit()`. Repeated calls to `if`, `then` and
 * `else` append.
 */
export class TxnBuilder {
  readonly #commit: (txn: Txn, options: CallOptions) => Promise<TxnResult>;
  readonly #compares: Compare[] = [];
  readonly #success: Operation[] = [];
  readonly #failure: Operation[] = [];

  constructor(commit: (txn: Txn, options: CallOptions) => Promise<TxnResult>) {
    this.#commit = commit;
  }

  /** Adds conditions, all of which must hold. A transaction without conditions always runs its `then` branch. */
  if(...compares: Compare[]): this {
    this.#compares.push(...compares);
    return this;
  }

  /** Adds operations to run if all conditions hold. */
  // biome-ignore lint/suspicious/noThenProperty: awaiting a builder is refused, and if-then-else reads as it should
  then(...operations: Operation[]): this {
    // `await builder` calls `then` with two functions, because the builder looks like a promise.
    if (operations.some((operation) => typeof operation === 'function')) {
      throw new InvalidArgumentError('a transaction builder cannot be awaited: end the chain with .commit()');
    }
    this.#success.push(...operations);
    return this;
  }

  /** Adds operations to run if any condition is false. */
  else(...operations: Operation[]): this {
    this.#failure.push(...operations);
    return this;
  }

  /** Executes the transaction atomically. All its writes share one revision. */
  commit(options: CallOptions = {}): Promise<TxnResult> {
    return this.#commit({ compares: this.#compares, success: this.#success, failure: this.#failure }, options);
  }
}
