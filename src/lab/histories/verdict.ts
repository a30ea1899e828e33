/**
 * Runs the checker for a consistency or isolation level, and converts its result to one form for text, JSON and HTML.
 */
import { print } from '../../kernel/data/print.ts';
import {
  type Bar,
  type BarMark,
  type Call,
  CONSISTENCY_MODELS,
  type ConsistencyModel,
  type ConsistencyResult,
  checkCausalConsistency,
  checkIsolation,
  checkLinearizability,
  checkSequentialConsistency,
  checkSessionGuarantee,
  describeConsistency,
  describeIsolation,
  describeLinearizability,
  describeOperation,
  describeTransaction,
  type IsolationModel,
  isProscribed,
  type LinearizabilityResult,
  type ObjectHistory,
  type Operation,
  type Proof,
  type SearchProgress,
  type Transaction,
  type TransactionModel,
  transactionHistory,
  UNKNOWN,
} from './index.ts';
import { startingWith, transactionsStartingWith } from './initial-value.ts';

export interface Verdict {
  readonly verdict: 'holds' | 'violated' | 'unknown';
  /** Human-readable explanation. */
  readonly text: string;
  /** Machine-readable details, for `verify --json`. */
  readonly details: Readonly<Record<string, unknown>>;
  readonly bars: readonly Bar[];
  readonly proof: Proof;
}

export type Consistency = 'linearizable' | ConsistencyModel;
export const CONSISTENCIES: readonly Consistency[] = ['linearizable', ...CONSISTENCY_MODELS];

/** Called periodically with the search's progress, if known. Returning true stops the check. */
export type ShouldStop = (progress?: SearchProgress) => boolean;

/** @param initial  the object's initial value, if it differs from the model's default */
export function verifyObject(
  given: ObjectHistory,
  consistency: Consistency,
  shouldStop: ShouldStop,
  initial?: unknown,
): Verdict {
  const history = initial === undefined ? given : startingWith(given, initial);
  const { model, operations } = history;
  switch (consistency) {
    case 'linearizable':
      return linearizabilityVerdict(
        checkLinearizability(operations, model, { shouldStop, placements: Number.POSITIVE_INFINITY }),
        history,
      );
    case 'sequential':
      return consistencyVerdict(checkSequentialConsistency(operations, model, { shouldStop, initial }), history);
    case 'causal':
    case 'causal-convergence':
    case 'weak-causal':
      return consistencyVerdict(checkCausalConsistency(operations, consistency, { shouldStop, initial }), history);
    case 'read-your-writes':
    case 'monotonic-reads':
    case 'monotonic-writes':
    case 'writes-follow-reads':
      return consistencyVerdict(checkSessionGuarantee(operations, consistency, { initial }), history);
    default:
      return consistency satisfies never;
  }
}

interface TransactionCheck {
  readonly model: TransactionModel;
  readonly isolation: IsolationModel;
  readonly shouldStop: ShouldStop;
  /** Value of every register before its first write. Default: null. */
  readonly initial?: unknown;
}

export function verifyTransactions(
  calls: readonly Call[],
  { model, isolation, shouldStop, initial = null }: TransactionCheck,
): Verdict {
  const transactions = transactionHistory(calls, model);
  const checked = initial === null ? transactions : transactionsStartingWith(transactions, initial);
  const result = checkIsolation(checked, isolation, { shouldStop });
  const { verdict, reason, anomalies } = result;
  const violations = anomalies.filter(({ name }) => isProscribed(name, isolation));
  const offending = new Set(violations.flatMap((anomaly) => anomaly.transactions));
  const details = {
    ...(reason === null ? {} : { reason }),
    anomalies: anomalies.map(({ name, transactions: involved, story }) => ({
      name,
      allowed: !isProscribed(name, isolation),
      transactions: involved.map((index) => ({ index, ...transactions[index] })),
      story,
    })),
  };
  const bars = transactions.map((transaction, index) => barOf(transaction, index, offending));
  const [first] = violations;
  const steps = (first?.steps ?? []).map((step) => ({ ...step, from: `T${step.from}`, to: `T${step.to}` }));
  const proof = {
    ...EMPTY_PROOF,
    conclusion: first === undefined ? (reason ?? '') : conclusionOf(first.story, steps),
    steps,
  };
  return { verdict, text: describeIsolation(result), details, bars, proof };
}

const EMPTY_PROOF: Proof = { conclusion: '', orders: [], stuck: null, steps: [] };

const CYCLE_LENGTH_SHOWN_MAX = 6;

/** Returns the conclusion, which is the last line of an explanation. A long cycle is summarized instead. */
function conclusionOf(story: readonly string[], steps: readonly { readonly isOnCircle: boolean }[]): string {
  const around = steps.filter(({ isOnCircle }) => isOnCircle).length;
  if (around > CYCLE_LENGTH_SHOWN_MAX)
    return `${around} operations form a cycle: each must precede the next, and the last must precede the first.`;
  return (story.at(-1) ?? '').replace(/^so /, '');
}

function barOf(transaction: Transaction, index: number, offending: ReadonlySet<number>): Bar {
  const { client, invokeAt, completeAt, outcome, operations } = transaction;
  const isRead = operations.every(({ type }) => type === 'read');
  return {
    id: `T${index}`,
    client,
    invokeAt,
    completeAt,
    label: `T${index}: ${describeTransaction(transaction)}`,
    kind: outcome === 'aborted' ? 'aborted' : isRead ? 'read' : 'write',
    mark: offending.has(index) ? 'offending' : null,
  };
}

function linearizabilityVerdict(
  result: LinearizabilityResult<unknown, unknown, unknown>,
  history: ObjectHistory,
): Verdict {
  const idOf = idsOf(history);
  const text = describeLinearizability(result);
  switch (result.linearizable) {
    case true: {
      const orders = [...result.orders.values()].map((order) => order.map(idOf));
      const conclusion = 'Every operation has a linearization point between its invocation and its completion.';
      const proof = { ...EMPTY_PROOF, conclusion, orders };
      return { verdict: 'holds', text, details: {}, bars: barsOf(history, new Map()), proof };
    }
    case 'unknown': {
      const details = partitionDetails(result.partition);
      return { verdict: 'unknown', text, details, bars: barsOf(history, new Map()), proof: EMPTY_PROOF };
    }
    case false: {
      const { partition, longestPrefix, cannotPlace, concurrent, state } = result;
      const details = { ...partitionDetails(partition), placed: longestPrefix.length, state, cannotPlace, concurrent };
      const marks = new Map<Operation, BarMark>();
      for (const operation of longestPrefix.slice(-LAST_MARKED)) marks.set(operation, 'last');
      for (const operation of concurrent) marks.set(operation, 'concurrent');
      marks.set(cannotPlace, 'offending');
      const stuck = `client ${cannotPlace.client}: ${history.model.describe?.(cannotPlace) ?? describeOperation(cannotPlace)}`;
      const proof = {
        conclusion: `‘${stuck}’ must be linearized next, but is illegal in state ${print(state)}.`,
        orders: [longestPrefix.slice(-LAST_MARKED).map(idOf)],
        stuck: idOf(cannotPlace),
        steps: [],
      };
      return { verdict: 'violated', text, details, bars: barsOf(history, marks, partition), proof };
    }
    default:
      return result satisfies never;
  }
}

const LAST_MARKED = 12;

function partitionDetails(partition: string): { readonly key?: string } {
  return partition === '' ? {} : { key: partition };
}

function consistencyVerdict(result: ConsistencyResult, history: ObjectHistory): Verdict {
  const idOf = idsOf(history);
  const text = describeConsistency(result);
  switch (result.verdict) {
    case 'holds':
      return { verdict: 'holds', text, details: {}, bars: barsOf(history, new Map()), proof: EMPTY_PROOF };
    case 'unknown': {
      const details = { reason: result.reason };
      return { verdict: 'unknown', text, details, bars: barsOf(history, new Map()), proof: EMPTY_PROOF };
    }
    case 'violated': {
      const { pattern, operations, story, steps = [] } = result;
      const marks = new Map(operations.map((operation) => [operation, 'offending' as const]));
      const drawn = steps.map((step) => ({ ...step, from: idOf(step.from), to: idOf(step.to) }));
      const proof = { ...EMPTY_PROOF, conclusion: conclusionOf(story, steps), steps: drawn };
      const details = { pattern, operations, story };
      return { verdict: 'violated', text, details, bars: barsOf(history, marks), proof };
    }
    default:
      return result satisfies never;
  }
}

/** Returns a function that maps an operation to the ID of its bar in the timeline. */
function idsOf({ operations }: ObjectHistory): (operation: Operation) => string {
  const indexes = new Map(operations.map((operation, index) => [operation, index]));
  return (operation) => `o${indexes.get(operation)}`;
}

/**
 * Builds one timeline bar per operation. Operations outside `partition` (usually a key) get the mark `aside`, which
 * draws them faded.
 */
function barsOf(
  { operations, model }: ObjectHistory,
  marks: ReadonlyMap<Operation, BarMark>,
  partition?: string,
): Bar[] {
  return operations.map((operation, index) => {
    const { client, invokeAt, completeAt, input, output } = operation;
    const isAside = partition !== undefined && (model.partition?.(input) ?? '') !== partition;
    return {
      id: `o${index}`,
      client,
      invokeAt,
      completeAt,
      label: model.describe?.(operation) ?? describeOperation(operation),
      kind: model.changesNothing?.(input, completeAt === null ? UNKNOWN : output) === true ? 'read' : 'write',
      mark: marks.get(operation) ?? (isAside ? 'aside' : null),
    };
  });
}
