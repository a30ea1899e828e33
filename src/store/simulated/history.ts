/** Records the operations of a simulation's clients, and checks that they are linearizable. */
import { clone } from '../../kernel/data/clone.ts';
import { History, type Operation } from '../../lab/histories/history.ts';
import { checkLinearizability } from '../../lab/histories/linearizability.ts';
import { describeLinearizability } from '../../lab/histories/report.ts';
import type { SequentialModel } from '../../lab/histories/sequential-model.ts';

const NS_PER_MS = 1e6;

/** A history is not linearizable. The message has a headline, followed by the counterexample. */
export class HistoryError extends Error {
  readonly #operation: Operation;

  constructor(message: string, operation: Operation) {
    super(message);
    this.#operation = operation;
    // Omit the counterexample from the stack: Node prints a cause's stack right below the report, which already
    // contains it.
    this.stack = String(this.stack).replace(message, () => message.split('\n', 1).join());
  }

  /** The operation that is illegal in every possible linearization. */
  get operation(): Operation {
    return this.#operation;
  }
}

/** The histories of one run. */
export class Histories {
  readonly #nowMs: () => number;
  readonly #checks: (() => void)[] = [];
  #lastTimeNs = -1;
  #misuse: TypeError | null = null;

  /** @param nowMs  returns the simulation's true time, which no machine's clock affects */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Starts a history, and returns the function that performs and records an operation. */
  add<S, I, O>(
    model: SequentialModel<S, I, O>,
  ): <R extends O>(client: string, input: I, perform: () => R | Promise<R>) => Promise<R> {
    if (typeof model?.apply !== 'function' || typeof model.init !== 'function') {
      throw new TypeError("recordHistory needs a model, such as register or keyValue from 'coterie/check'");
    }
    const history = new History<I, O>();
    this.#checks.push(() => {
      const result = checkLinearizability(history.operations, model);
      if (result.linearizable === true) return;
      const message = `history check: ${describeLinearizability(result)}`;
      throw result.linearizable === false ? new HistoryError(message, result.cannotPlace) : new Error(message);
    });
    return async (client, input, perform) => {
      if (typeof perform !== 'function') {
        this.#reject('record(client, input, perform) needs a function that starts the operation as its third argument');
      }
      // An operation that throws, or whose machine crashes, stays pending, which makes it indeterminate.
      const id = history.invoke(client, this.#copy(input), this.#nextTimeMs());
      const output = await perform();
      history.complete(id, this.#copy(output), this.#nextTimeMs());
      return output;
    };
  }

  /** Throws the checker's explanation if a history is not linearizable, or if the search cannot decide that. */
  check(): void {
    if (this.#misuse !== null) throw this.#misuse;
    for (const check of this.#checks) check();
  }

  /**
   * Returns a strictly increasing timestamp. Code takes no virtual time, so a client's next operation would start
   * exactly when its last one ended, and the checker could reorder the two. A nanosecond between them keeps their
   * order.
   */
  #nextTimeMs(): number {
    this.#lastTimeNs = Math.max(Math.round(this.#nowMs() * NS_PER_MS), this.#lastTimeNs + 1);
    return this.#lastTimeNs / NS_PER_MS;
  }

  /** Copies an input or output, which the test may change later. */
  #copy<T>(value: T): T {
    try {
      return clone(value);
    } catch (error) {
      return this.#reject(
        `a recorded operation's input and result must be plain data, such as the value it read: ${error}`,
      );
    }
  }

  /**
   * Throws a usage error, and also records it to fail the check. Tests ignore the errors of operations, so an empty
   * history would otherwise pass.
   */
  #reject(message: string): never {
    this.#misuse ??= new TypeError(message);
    throw this.#misuse;
  }
}
