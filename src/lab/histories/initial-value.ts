/** Support for objects with a non-default initial value (`verify --initial`). */

import { equal } from '../../kernel/data/equal.ts';
import { print } from '../../kernel/data/print.ts';
import { HistoryError } from './history.ts';
import type { Transaction } from './isolation/transaction.ts';
import { readEdn } from './read/edn.ts';
import type { ObjectHistory, ObjectModel } from './read/objects.ts';
import { canonicalize } from './read/read-history.ts';

/** Parses one value in JSON or EDN. A bare word is a string in both. Throws `HistoryError`. */
export function readValue(text: string): unknown {
  try {
    return canonicalize(JSON.parse(text, refuseRounding));
  } catch {
    const [first, ...more] = readEdn(`[${text}\n]`);
    if (first === undefined || more.length > 0)
      throw new HistoryError('malformed', `expected exactly one JSON or EDN value (got ${text})`);
    return canonicalize(first.value);
  }
}

/**
 * A `JSON.parse` reviver that throws on an integer outside the safe range. `readValue` then falls back to the EDN
 * parser, which keeps large integers exact.
 */
function refuseRounding(_name: string, value: unknown): unknown {
  if (Number.isInteger(value) && !Number.isSafeInteger(value))
    throw new RangeError(
      `the integer for the initial value is too large to parse exactly as JSON (got about ${value})`,
    );
  return value;
}

/** Returns why a model cannot start with a value, or null if it can. */
export function initialValueProblem(name: ObjectModel, initial: unknown): string | null {
  if (name === 'lock' || name === 'mutex') return `a ${name} always starts free`;
  if (name === 'counter' && typeof initial !== 'number') return 'the initial value of a counter must be a number';
  if (name === 'queue' && !Array.isArray(initial)) return 'the initial value of a queue must be a list, such as [1, 2]';
  return null;
}

/** Returns the history with a model that starts at `initial`. With several keys, every key starts at that value. */
export function startingWith({ model, operations }: ObjectHistory, initial: unknown): ObjectHistory {
  // Disable `decide`, the model's shortcut that replaces the search, because it assumes the default initial state.
  return { operations, model: { ...model, init: () => initial, decide: () => null } };
}

/**
 * Replaces `initial` with null in the results of reads, because the isolation checks represent a register's initial
 * value as null.
 */
export function transactionsStartingWith(transactions: readonly Transaction[], initial: unknown): Transaction[] {
  return transactions.map((transaction) => ({
    ...transaction,
    operations: transaction.operations.map((operation) => {
      if (operation.type === 'read' && equal(operation.value, initial)) return { ...operation, value: null };
      if (operation.value !== null && !equal(operation.value, initial)) return operation;
      const what = `client ${transaction.client} has a ${operation.type} of ${print(operation.value)} at key ${operation.key}`;
      const rule = `with the initial value ${print(initial)}, transactions must not write that value, and must not read or write null`;
      throw new HistoryError('ambiguous', `${what}: ${rule}`);
    }),
  }));
}
