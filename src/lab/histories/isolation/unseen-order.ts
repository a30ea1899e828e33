import { print } from '../../../kernel/data/print.ts';
import { cyclicComponents } from '../order/cycles.ts';
import { DependencyGraph, findCycles, type NamedCycle } from './cycles.ts';
import { type Dependency, type DependencyType, describeDependencies } from './dependency.ts';
import type { ObservedLists } from './list-append.ts';
import { type Anomaly, type IsolationModel, isProscribed } from './models.ts';
import type { Transaction } from './transaction.ts';
import type { Write } from './writes.ts';

const TRIES_MAX = 500;

const ALL_TYPES: ReadonlySet<DependencyType> = new Set(['ww', 'wr', 'rw', 'process', 'realTime']);

/**
 * Checks the appends that no read observed, whose order is unknown. At a level that allows some cycles, every possible
 * order of these appends may create a forbidden cycle, even though the observed dependencies have none.
 *
 * This is a backtracking search: guess an order, and if a forbidden cycle appears, reverse one of the guessed edges in
 * that cycle. Only transactions that are already on a cycle matter, because the others can be ordered topologically.
 * Returns null if some order is valid, an anomaly if none is, and `'unknown'` if the search reached a limit.
 */
export function refuteUnobservedOrders(
  transactions: readonly Transaction[],
  { dependencies, unordered }: Pick<ObservedLists, 'dependencies' | 'unordered'>,
  model: IsolationModel,
  { shouldStop }: { readonly shouldStop?: () => boolean },
): Anomaly | null | 'unknown' {
  const groups = onCycles(transactions, dependencies, unordered);
  if (groups.length === 0) return null;
  let tries = 0;
  let first: NamedCycle | null = null;
  const untried: (readonly OrderedPair[])[] = [[]];
  for (let decided = untried.pop(); decided !== undefined; decided = untried.pop()) {
    tries += 1;
    if (tries > TRIES_MAX || shouldStop?.() === true) return 'unknown';
    const guesses = guess(groups, decided);
    if (guesses === null) continue;
    const cycles = findCycles(transactions.length, [...dependencies, ...guesses.map(({ dependency }) => dependency)]);
    const forbidden = cycles.find(({ name }) => isProscribed(name, model));
    if (forbidden === undefined) return null;
    first ??= forbidden;
    const wrong = guesses.filter(({ dependency }) => forbidden.cycle.includes(dependency));
    const next = wrong.map(({ before }, index): readonly OrderedPair[] => {
      const kept = wrong.slice(0, index).map((other) => other.before);
      return [...decided, ...kept, { earlier: before.later, later: before.earlier }];
    });
    untried.push(...next.reverse());
  }
  return first === null ? null : describeGuess(first, groups, transactions);
}

interface OrderedPair {
  readonly earlier: Write;
  readonly later: Write;
}

interface Group {
  readonly key: string;
  /** The appends in their most likely order, which is by completion time. */
  readonly writes: readonly Write[];
}

function onCycles(
  transactions: readonly Transaction[],
  dependencies: readonly Dependency[],
  unordered: readonly Group[],
): Group[] {
  const componentOf = new Int32Array(transactions.length).fill(-1);
  cyclicComponents(new DependencyGraph(transactions.length, dependencies, ALL_TYPES)).forEach((component, index) => {
    for (const transaction of component) componentOf[transaction] = index;
  });
  const endOf = ({ transaction }: Write): number => transactions[transaction]?.completeAt ?? Number.POSITIVE_INFINITY;
  return unordered.flatMap(({ key, writes }) =>
    [...Map.groupBy(writes, ({ transaction }) => componentOf[transaction])]
      .filter(([component, of]) => component !== -1 && of.length > 1)
      .map(([, of]) => ({ key, writes: of.sort((a, b) => endOf(a) - endOf(b)) })),
  );
}

/**
 * Guesses an order of each key's unobserved appends, and returns it as write-write (`ww`) dependency edges. The order
 * respects `decided`, the pairs of appends whose order the search has fixed. Returns null if those pairs contradict
 * each other.
 */
function guess(
  groups: readonly Group[],
  decided: readonly OrderedPair[],
): { readonly before: OrderedPair; readonly dependency: Dependency }[] | null {
  const guesses: { before: OrderedPair; dependency: Dependency }[] = [];
  for (const { key, writes } of groups) {
    let rest = [...writes];
    let earlier: Write | null = null;
    while (rest.length > 0) {
      const later = rest.find((write) => !decided.some((pair) => pair.later === write && rest.includes(pair.earlier)));
      if (later === undefined) return null;
      rest = rest.filter((write) => write !== later);
      if (earlier !== null) {
        const ends = { from: earlier.transaction, to: later.transaction };
        const dependency: Dependency = { type: 'ww', ...ends, key, version: earlier.value, next: later.value };
        guesses.push({ before: { earlier, later }, dependency });
      }
      earlier = later;
    }
  }
  return guesses;
}

function describeGuess(cycle: NamedCycle, groups: readonly Group[], transactions: readonly Transaction[]): Anomaly {
  const { story, ...anomaly } = describeDependencies(cycle, transactions);
  const open = groups.map(({ key, writes }) => `${writes.map(({ value }) => print(value)).join(', ')} to ${key}`);
  const why = `no read observed the order of the appends of ${open.slice(0, 3).join(' and ')}, but every order forms a cycle, for example:`;
  return { ...anomaly, story: [why, ...story] };
}
