/** Judges what clients have seen with the history checker. */
import { equal } from '../kernel/data/equal.ts';
import type { Spec } from '../kernel/spec.ts';
import { describeOperation, type Operation } from '../lab/histories/history.ts';
import { checkLinearizability } from '../lab/histories/linearizability.ts';
import type { SequentialModel } from '../lab/histories/sequential-model.ts';
import type { Checked } from './entry.ts';
import type { Observed } from './observed.ts';

/**
 * A history as plain data, for a history variable of the model checker. Time is counted in completed operations, and
 * operations are sorted by client, so runs that differ only in the order of concurrent invocations have equal histories.
 */
export type History<I> = readonly Operation<I>[];

const timeOf = (history: History<unknown>): number =>
  2 * history.filter(({ completeAt }) => completeAt !== null).length;

/** Returns the client's latest operation if it has not completed. */
export function pendingOf<I>(history: History<I>, client: string): Operation<I> | undefined {
  const latest = history.findLast((operation) => operation.client === client);
  return latest?.completeAt === null ? latest : undefined;
}

/** Adds an invocation. If the client's previous operation is still pending, its outcome stays unknown. */
export function withInvocation<I>(history: History<I>, client: string, input: I): History<I> {
  const operation = { client, invokeAt: timeOf(history), completeAt: null, input, output: undefined };
  return history.toSpliced(history.findLastIndex((other) => other.client <= client) + 1, 0, operation);
}

export function withResult<I>(history: History<I>, pending: Operation<I>, output: unknown): History<I> {
  const completeAt = timeOf(history) + 1;
  return history.map((operation) => (operation === pending ? { ...operation, completeAt, output } : operation));
}

/** Returns null if the history is linearizable, or else describes the operation that no order explains. */
export function notLinearizable<S, I>(history: History<I>, model: SequentialModel<S, I, unknown>): string | null {
  const result = checkLinearizability(history, model);
  if (result.linearizable === true) return null;
  if (result.linearizable === 'unknown') return 'the history is too long for the history checker';
  const { cannotPlace, longestPrefix } = result;
  const previous = longestPrefix.at(-1);
  const place = previous === undefined ? 'come first' : `follow ${previous.client}'s ${describeOperation(previous)}`;
  return `${cannotPlace.client}'s ${describeOperation(cannotPlace)} cannot ${place}`;
}

/** How the messages of a client map to the operations of a model. */
interface Calls<M, I> {
  /** Returns the operation that a sent message requests, or null. */
  inputOf(request: M): I | null;
  /** Returns the result of the pending operation, or null if the received message does not answer it. */
  resultOf(reply: M, input: I): { readonly output: unknown } | null;
}

/**
 * Returns model checker options that add the invariant `linearizable` to those of `spec`. It judges the requests and
 * replies of the `observed` processes. A request that repeats the pending one is a retry.
 */
export function checkHistory<S, M, I>(spec: Spec, model: SequentialModel<S, I, unknown>, calls: Calls<M, I>): Checked {
  const next = (history: History<I>, { at, output }: Observed<M>): History<I> => {
    const pending = pendingOf(history, at);
    if (output?.type === 'send') {
      const input = calls.inputOf(output.message);
      return input === null || equal(input, pending?.input) ? history : withInvocation(history, at, input);
    }
    if (output?.type !== 'receive' || pending === undefined) return history;
    const result = calls.resultOf(output.message, pending.input);
    return result === null ? history : withResult(history, pending, result.output);
  };
  const linearizable = ({ history }: { readonly history: History<I> }) => notLinearizable(history, model);
  return { history: { start: [], next }, invariants: { ...spec.invariants, linearizable } };
}
