import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import type { MicroOperation, Transaction } from '../isolation/transaction.ts';
import type { Call } from './call.ts';
import { keyNameOf, malformed, withoutColon } from './form.ts';

/** The transactional workloads that `transactionHistory` accepts, named as in Elle. */
export const TRANSACTION_MODELS = ['list-append', 'rw-register'] as const;
/** The name of a transactional workload. */
export type TransactionModel = (typeof TRANSACTION_MODELS)[number];

/**
 * Translates parsed calls into transactions for `checkIsolation`. Each call's value must be a list of micro-operations:
 * `[r key value]`, and either `[append key value]` or `[w key value]`, depending on `model`. Throws `HistoryError`
 * otherwise.
 */
export function transactionHistory(calls: readonly Call[], model: TransactionModel): Transaction[] {
  return calls.map((call) => {
    const { client, invokeAt, completeAt, outcome } = call;
    const isKnown = outcome === 'ok';
    if (isKnown) requireMatchingCompletion(call);
    const operations = listOf(call, isKnown ? call.answer : call.value).map((micro) =>
      microOperation(call, micro, model, isKnown),
    );
    return { client, invokeAt, completeAt, outcome: OUTCOMES[outcome], operations };
  });
}

const OUTCOMES = { ok: 'committed', failed: 'aborted', unknown: 'unknown' } as const;

function listOf({ line, f }: Call, value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw malformed(
    line,
    `${f} has the value ${print(value)}: a transaction must be a list such as [[append x 1] [r y nil]]`,
  );
}

/**
 * Throws unless a transaction's completion event lists the same reads and writes as its invocation event, apart from
 * the values that the reads returned. An invocation that lists none matches any completion.
 */
function requireMatchingCompletion({ line, endLine, value, answer }: Call): void {
  if (!Array.isArray(value) || value.length === 0 || !Array.isArray(answer)) return;
  const isSame = (micro: unknown, index: number): boolean => {
    const end: unknown = answer[index];
    if (!Array.isArray(micro) || !Array.isArray(end)) return false;
    const f = withoutColon(micro[0]);
    const isRead = f === 'r' || f === 'read';
    return equal(micro.slice(0, isRead ? 2 : 3), end.slice(0, isRead ? 2 : 3));
  };
  if (answer.length === value.length && value.every(isSame)) return;
  const what = `completion has ${print(answer)}, but its invocation on line ${line} has ${print(value)}`;
  throw malformed(endLine ?? line, `${what}: they must match except for the values read`);
}

function microOperation({ line }: Call, micro: unknown, model: TransactionModel, isKnown: boolean): MicroOperation {
  const isLists = model === 'list-append';
  const [f, key, value] = Array.isArray(micro) ? micro : [];
  const name = keyNameOf(key);
  switch (withoutColon(f)) {
    case 'r':
    case 'read':
      if (isKnown && value === undefined) {
        const what = `${print(micro)} in a committed transaction has no value: add the value that it read (null is allowed)`;
        throw malformed(line, what);
      }
      return { type: 'read', key: name, value: isKnown ? value : undefined };
    case 'append':
      if (isLists) return { type: 'append', key: name, value };
      break;
    case 'w':
    case 'write':
      if (!isLists) return { type: 'write', key: name, value };
      break;
  }
  const expected = isLists ? '[append key value] or [r key list]' : '[w key value] or [r key value]';
  throw malformed(line, `${print(micro)} in a transaction: expected ${expected}`);
}
