import type { Outcome } from './client.ts';
import type { Semantics } from './messages.ts';

export interface Observation {
  readonly semantics: Semantics;
  /** Number of times that the service started executing the call. */
  readonly executions: number;
  readonly outcome: Outcome | null;
}

/**
 * What an outside observer knows about every call, by any unique name. It is plain data, so it can be part of a
 * model-checked state.
 */
export type Ledger = Readonly<Record<string, Observation>>;

/** Returns a description of the violation, or null if the invariant holds. */
export type LedgerInvariant = (ledger: Ledger) => string | null;

/** An at-most-once or exactly-once call is never executed twice. */
export const atMostOnce: LedgerInvariant = each(({ semantics, executions }) =>
  (semantics === 'atMostOnce' || semantics === 'exactlyOnce') && executions > 1
    ? `was executed ${times(executions)}`
    : null,
);

/** If a caller is told that a call was executed, or that it was not, that is true. */
export const truthfulOutcomes: LedgerInvariant = each(({ executions, outcome }) => {
  if (outcome?.type === 'unreachable') return notExecuted('unreachable', executions);
  if (outcome?.type !== 'answered') return null;
  const { result, final } = outcome;
  switch (result.type) {
    case 'done':
    case 'failed':
      return executions === 0 ? 'was answered, but never executed' : null;
    case 'unavailable':
    case 'overloaded':
      return final ? notExecuted(result.type, executions) : null; // a non-final reply says nothing about other copies
    case 'rejected': // either by the server, or by the service, which counts as an execution
    case 'interrupted':
    case 'sessionExpired':
      return null;
    default:
      return result satisfies never;
  }
});

function notExecuted(reported: string, executions: number): string | null {
  return executions > 0 ? `was reported as ${reported}, but was executed ${times(executions)}` : null;
}

export const requestReplySpec: Readonly<Record<string, LedgerInvariant>> = { atMostOnce, truthfulOutcomes };

function each(findViolation: (call: Observation) => string | null): LedgerInvariant {
  return (ledger) => {
    for (const [name, call] of Object.entries(ledger)) {
      const reason = findViolation(call);
      if (reason !== null) return `call ${name} ${reason}`;
    }
    return null;
  };
}

const times = (count: number): string => (count === 1 ? 'once' : `${count} times`);
