import { print } from '../../../kernel/data/print.ts';
import type { DirectedEdge } from '../../../runtimes/check/directed-graph.ts';
import type { NamedCycle } from './cycles.ts';
import type { Anomaly } from './models.ts';
import { type Transaction, transactionName } from './transaction.ts';

/** An edge of the dependency graph: the reason why transaction `from` must precede transaction `to`. */
export type Dependency = DirectedEdge &
  (
    | {
        /**
         * - `ww` (write dependency): `to` overwrote a version that `from` wrote.
         * - `wr` (read dependency): `to` read a version that `from` wrote.
         * - `rw` (anti-dependency): `from` read a version that `to` overwrote.
         */
        readonly type: 'ww' | 'wr' | 'rw';
        readonly key: string;
        /** The version that `from` wrote or read. Null for the initial state. */
        readonly version: unknown;
        /** The version that `to` wrote. Undefined for `wr`. */
        readonly next: unknown;
      }
    /** `process`: one client executed both, in this order. `realTime`: `from` completed before `to` was invoked. */
    | { readonly type: 'process' | 'realTime' }
  );

export type DependencyType = Dependency['type'];

/** What a history's reads reveal: dependencies between transactions, and anomalies that need no cycle. */
export interface Observed {
  readonly dependencies: readonly Dependency[];
  readonly anomalies: readonly Anomaly[];
}

/** Turns a dependency cycle into an anomaly, with one line of explanation per edge. */
export function describeDependencies({ name, cycle }: NamedCycle, transactions: readonly Transaction[]): Anomaly {
  const around = cycle.map(({ from }) => from);
  const first = transactionName(around[0] ?? 0);
  const steps = cycle.map((dependency) => {
    return { from: dependency.from, to: dependency.to, why: describe(dependency, transactions), isOnCircle: true };
  });
  const end = `so ${[...around.map(transactionName), first].join(' < ')}: a cycle`;
  return { name, transactions: [...new Set(around)], story: [...steps.map(({ why }) => why), end], steps };
}

function describe(dependency: Dependency, transactions: readonly Transaction[]): string {
  const [from, to] = [transactionName(dependency.from), transactionName(dependency.to)];
  const isList = transactions.some(({ operations }) => operations.some(({ type }) => type === 'append'));
  const wrote = (key: string, value: unknown): string =>
    isList ? `appended ${print(value)} to ${key}` : `wrote ${key} = ${print(value)}`;
  const { type } = dependency;
  switch (type) {
    case 'ww':
      return `${from} < ${to} (ww): ${to} ${wrote(dependency.key, dependency.next)} after ${from} ${wrote(dependency.key, dependency.version)}`;
    case 'wr':
      return `${from} < ${to} (wr): ${from} ${wrote(dependency.key, dependency.version)}, which ${to} observed`;
    case 'rw': {
      const { key, version, next } = dependency;
      const saw =
        version === null
          ? `read the initial state of ${key}`
          : `read ${isList ? `${key} up to` : `${key} =`} ${print(version)}`;
      return `${from} < ${to} (rw): ${from} ${saw} and did not observe ${to}'s ${isList ? 'append' : 'write'} of ${print(next)}`;
    }
    case 'process':
      return `${from} < ${to} (process): client ${transactions[dependency.from]?.client} executed ${from} before ${to}`;
    case 'realTime':
      return `${from} < ${to} (realtime): ${from} completed at ${transactions[dependency.from]?.completeAt}, before ${to} was invoked at ${transactions[dependency.to]?.invokeAt}`;
    default:
      return type satisfies never;
  }
}

/** Returns process-order edges: each client's transactions in program order, without the aborted ones. */
export function processOrder(transactions: readonly Transaction[]): Dependency[] {
  const dependencies: Dependency[] = [];
  const last = new Map<string, number>();
  for (const to of byInvocation(transactions)) {
    const { client, outcome } = transactions[to] as Transaction;
    if (outcome === 'aborted') continue;
    const from = last.get(client);
    if (from !== undefined) dependencies.push({ type: 'process', from, to });
    // An indeterminate transaction may take effect after its client's later transactions, so it gets no outgoing edge.
    if (outcome === 'committed') last.set(client, to);
  }
  return dependencies;
}

/**
 * Returns real-time edges, from each committed transaction to those invoked after it completed. Edges implied by
 * transitivity are omitted, so the number of edges per transaction is about the concurrency of the history.
 */
export function realTimeOrder(transactions: readonly Transaction[]): Dependency[] {
  const dependencies: Dependency[] = [];
  const ends = [...transactions.keys()]
    .filter((transaction) => transactions[transaction]?.outcome === 'committed')
    .sort((a, b) => endOf(transactions, a) - endOf(transactions, b));
  /**
   * The most recently completed transactions: those for which no other completed transaction began after they ended. A
   * newly invoked transaction needs real-time edges only from these.
   */
  let latest: number[] = [];
  let ended = 0;
  for (const to of byInvocation(transactions)) {
    const { invokeAt, outcome } = transactions[to] as Transaction;
    for (; ended < ends.length && endOf(transactions, ends[ended] as number) < invokeAt; ended += 1) {
      const next = ends[ended] as number;
      const beganAt = transactions[next]?.invokeAt ?? 0;
      latest = latest.filter((earlier) => endOf(transactions, earlier) >= beganAt);
      latest.push(next);
    }
    if (outcome === 'aborted') continue;
    for (const from of latest) dependencies.push({ type: 'realTime', from, to });
  }
  return dependencies;
}

function byInvocation(transactions: readonly Transaction[]): number[] {
  const beginningOf = (transaction: number): number => transactions[transaction]?.invokeAt ?? 0;
  return [...transactions.keys()].sort((a, b) => beginningOf(a) - beginningOf(b));
}

function endOf(transactions: readonly Transaction[], transaction: number): number {
  return transactions[transaction]?.completeAt ?? Number.POSITIVE_INFINITY;
}
