import type { Outcome } from './client.ts';
import type { Semantics } from './messages.ts';

/** Observed history of one call. */
export interface Observation {
  readonly semantics: Semantics;
  /** Number of times that execution started. */
  readonly executions: number;
  readonly outcome: Outcome | null;
}

/** Observations of all calls, by unique name. Plain data, because it is part of the model checker's state. */
export type Ledger = Readonly<Record<string, Observation>>;

/** Returns a description of the violation, or null if the invariant holds. */
export type LedgerInvariant = (ledger: Ledger) => string | null;

function each(wrong: (call: Observation) => string | null): LedgerInvariant {
  return (ledger) => {
    for (const [name, call] of Object.entries(ledger)) {
      const reason = wrong(call);
      if (reason !== null) return `call ${name} ${reason}`;
    }
    return null;
  };
}

/**
 * Checks a report that a call was not executed. A report that is not final concerns only one transmission of the
 * request, so it is not violated if a duplicate was executed.
 */
function notExecuted(told: string, executions: number, isFinal: boolean): string | null {
  return isFinal && executions > 0 ? `is said to be ${told}, and was executed ${times(executions)}` : null;
}

const times = (count: number): string => (count === 1 ? 'once' : `${count} times`);

/**
 * Invariant for all call semantics: when the client reports that a call was executed, or that it was not, the report is
 * correct.
 */
export const truthfulOutcomes: LedgerInvariant = each(({ executions, outcome }) => {
  if (outcome === null) return null;
  switch (outcome.type) {
    case 'answered':
      if (outcome.result.type === 'interrupted') return null; // executed or not, both are allowed
      if (outcome.result.type === 'unavailable') return notExecuted('unavailable', executions, outcome.final);
      return executions === 0 ? 'is answered, and was never executed' : null;
    case 'unreachable':
      return executions > 0 ? `is said to be unreachable, and was executed ${times(executions)}` : null;
    case 'refused':
      return notExecuted('refused', executions, outcome.final);
    case 'unknownOutcome':
      return null;
    default:
      return outcome satisfies never;
  }
});

const UNSEEN: Observation = { semantics: 'atMostOnce', executions: 0, outcome: null };

/** Returns a copy of the ledger with one call's observation updated. */
export function observe(ledger: Ledger, name: string, change: (seen: Observation) => Partial<Observation>): Ledger {
  const seen = ledger[name] ?? UNSEEN;
  return { ...ledger, [name]: { ...seen, ...change(seen) } };
}
