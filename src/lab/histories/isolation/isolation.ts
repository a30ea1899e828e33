import type { OptionTypes } from '../../../kernel/options.ts';
import { requireOptions } from '../../../kernel/require-options.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { findCycles } from './cycles.ts';
import { type Dependency, describeDependencies, type Observed, processOrder, realTimeOrder } from './dependency.ts';
import { observeListAppend } from './list-append.ts';
import {
  type Anomaly,
  type AnomalyName,
  allowsWriteSkew,
  type IsolationModel,
  isDecidedByReads,
  isProscribed,
  orderOf,
} from './models.ts';
import { observeRegisters } from './rw-register.ts';
import { refuteTotalOrder } from './total-order.ts';
import { describeTransaction, type Transaction, transactionName } from './transaction.ts';
import { refuteUnobservedOrders } from './unseen-order.ts';

/**
 * The result of `checkIsolation`. The verdict is one of:
 *
 * - `holds`: the history satisfies the isolation level.
 * - `violated`: the level forbids at least one of `anomalies`.
 * - `unknown`: the check could not decide, and `reason` says why.
 */
export interface IsolationResult {
  readonly model: IsolationModel;
  readonly verdict: 'holds' | 'violated' | 'unknown';
  /** Why the verdict is `unknown`. Null for other verdicts. */
  readonly reason: string | null;
  /** All anomalies found, including those that the level allows. Forbidden anomalies come first. */
  readonly anomalies: readonly Anomaly[];
  readonly transactions: readonly Transaction[];
}

/** Options of `checkIsolation`. */
export interface IsolationLimits {
  /** Polled periodically. Return true to stop the check with the verdict `unknown`. Default: never stop. */
  readonly shouldStop?: () => boolean;
}

const LIMITS: OptionTypes<IsolationLimits> = { shouldStop: 'function' };

/**
 * Checks a list-append or read-write register history against an isolation level, by inferring dependencies between
 * transactions from their reads (Kingsbury and Alvaro, "Elle", 2020). Throws `HistoryError` if a value is written to a
 * key twice, or if appends and register writes are mixed.
 *
 * For lists, reads reveal the version order, and the verdict is exact. For registers the version order is only partly
 * known, so if the known dependencies have no forbidden cycle, the check also searches for a total order of the
 * transactions, or of their snapshots and commits. That decides every level except `consistent-view`.
 */
export function checkIsolation(
  transactions: readonly Transaction[],
  model: IsolationModel,
  limits: IsolationLimits = {},
): IsolationResult {
  requireOptions('checkIsolation()', limits, LIMITS);
  const isLists = transactions.some(({ operations }) => operations.some(({ type }) => type === 'append'));
  return isLists ? checkLists(transactions, model, limits) : checkRegisters(transactions, model, limits);
}

function checkLists(
  transactions: readonly Transaction[],
  model: IsolationModel,
  limits: IsolationLimits,
): IsolationResult {
  const observed = observeListAppend(transactions);
  const dependencies = withOrders(transactions, observed);
  const anomalies = findAnomalies(transactions, observed, dependencies);
  const isDecided = !allowsWriteSkew(model) || anomalies.some(({ name }) => isProscribed(name, model));
  const found = isDecided
    ? null
    : refuteUnobservedOrders(transactions, { dependencies, unordered: observed.unordered }, model, limits);
  if (found !== 'unknown') return conclude(transactions, model, found === null ? anomalies : [found, ...anomalies]);
  const reason = 'the search for an order of the unobserved appends reached its limit';
  return { model, verdict: 'unknown', reason, anomalies, transactions };
}

function checkRegisters(
  transactions: readonly Transaction[],
  model: IsolationModel,
  { shouldStop }: IsolationLimits,
): IsolationResult {
  const observed = observeRegisters(transactions);
  const anomalies = findAnomalies(transactions, observed, withOrders(transactions, observed));
  const result = conclude(transactions, model, anomalies);
  if (result.verdict === 'violated' || isDecidedByReads(model)) return result;
  const order = { order: orderOf(model), isSnapshot: allowsWriteSkew(model), shouldStop };
  const found = refuteTotalOrder(transactions, observed, order);
  if (found === null) return result;
  if (found === 'unknown') {
    return {
      ...result,
      verdict: 'unknown',
      reason: 'the search for a total order of the transactions reached its time limit',
    };
  }
  if (isProscribed(found.name, model)) return conclude(transactions, model, [found, ...anomalies]);
  const reason =
    'the known version order has no forbidden cycle, but it is incomplete, and snapshot isolation, which would imply this level, does not hold';
  return { ...result, verdict: 'unknown', reason };
}

function withOrders(transactions: readonly Transaction[], { dependencies }: Observed): Dependency[] {
  return [...dependencies, ...processOrder(transactions), ...realTimeOrder(transactions)];
}

function findAnomalies(
  transactions: readonly Transaction[],
  observed: Observed,
  dependencies: readonly Dependency[],
): Anomaly[] {
  const cycles = findCycles(transactions.length, dependencies);
  return [...observed.anomalies, ...cycles.map((cycle) => describeDependencies(cycle, transactions))];
}

/** Derives the verdict from the anomalies, and lists the forbidden anomalies first. */
function conclude(
  transactions: readonly Transaction[],
  model: IsolationModel,
  anomalies: readonly Anomaly[],
): IsolationResult {
  const violations = anomalies.filter(({ name }) => isProscribed(name, model));
  const allowed = anomalies.filter(({ name }) => !isProscribed(name, model));
  const verdict = violations.length === 0 ? 'holds' : 'violated';
  return { model, verdict, reason: null, anomalies: [...violations, ...allowed], transactions };
}

const ANOMALIES_SHOWN = 3;

/** Formats a result as a report: the verdict, anomaly counts, and examples of up to three forbidden anomalies. */
export function describeIsolation({ model, verdict, reason, anomalies, transactions }: IsolationResult): string {
  const counts = formatCounts(anomalies);
  const verdicts = {
    holds: `${model} holds`,
    unknown: `unknown whether ${model} holds: ${reason}`,
    violated: `${model} is violated`,
  };
  const lines = [verdicts[verdict]];
  if (counts !== '')
    lines.push(`${verdict === 'violated' ? 'anomalies' : 'anomalies allowed at this level'}: ${counts}`);
  const violations = anomalies.filter(({ name }) => isProscribed(name, model));
  for (const anomaly of oneOfEach(violations).slice(0, ANOMALIES_SHOWN)) lines.push(...describe(anomaly, transactions));
  return lines.map(printable).join('\n');
}

function describe({ name, transactions: involved, story }: Anomaly, transactions: readonly Transaction[]): string[] {
  const list = involved.slice(0, 8).map((index) => {
    const { client, invokeAt, completeAt } = transactions[index] as Transaction;
    const what = describeTransaction(transactions[index] as Transaction);
    return `  ${transactionName(index)} [${invokeAt} to ${completeAt ?? '?'}] client ${client}: ${what}`;
  });
  return [`${name}:`, ...list, ...story.map((line) => `  - ${line}`)];
}

function formatCounts(anomalies: readonly Anomaly[]): string {
  return [...Map.groupBy(anomalies, ({ name }) => name)].map(([name, of]) => `${name} × ${of.length}`).join(', ');
}

function oneOfEach(anomalies: readonly Anomaly[]): Anomaly[] {
  const seen = new Set<AnomalyName>();
  return anomalies.filter(({ name }) => !seen.has(name) && seen.add(name));
}
