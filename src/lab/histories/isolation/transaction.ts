import { toJson } from '../../../kernel/data/json.ts';
import { print } from '../../../kernel/data/print.ts';

/** One read, write or append within a transaction. A read's `value` is `undefined` if its result is unknown. */
export type MicroOperation =
  | { readonly type: 'append'; readonly key: string; readonly value: unknown }
  | { readonly type: 'write'; readonly key: string; readonly value: unknown }
  | { readonly type: 'read'; readonly key: string; readonly value: unknown };

/** A client's transaction and its outcome. All times in a history come from one clock. */
export interface Transaction {
  readonly client: string;
  readonly invokeAt: number;
  /** Completion time, or null if the outcome is unknown. */
  readonly completeAt: number | null;
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  readonly operations: readonly MicroOperation[];
}

/** Names a transaction by its index in the history: `T0`, `T1`, and so on. */
export function transactionName(transaction: number): string {
  return `T${transaction}`;
}

/** Formats a transaction on one line: `read x -> 1, write y = 2`. */
export function describeTransaction({ operations }: Transaction): string {
  return operations.map(describeMicroOperation).join(', ');
}

export function describeMicroOperation(operation: MicroOperation): string {
  const { type, key, value } = operation;
  switch (type) {
    case 'append':
      return `append ${print(value)} to ${key}`;
    case 'write':
      return `write ${key} = ${print(value)}`;
    case 'read':
      return `read ${key}${value === undefined ? '' : ` -> ${print(value)}`}`;
    default:
      return type satisfies never;
  }
}

/** Returns a string that uniquely identifies a value, for use as a map key. */
export function identify(value: unknown): string {
  return typeof value === 'number' ? `${value}` : JSON.stringify(toJson(value));
}
