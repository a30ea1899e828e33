/** Spreads a limited number of runs over the pairs of a point and a fault. */
import type { Random } from '../../../kernel/random.ts';

interface Point {
  readonly scenario: object;
  readonly category: string;
}

interface Pair<P, F> {
  readonly point: P;
  readonly fault: F;
}

/**
 * Gives each fault a share of the runs by its weight, and at most one run at each point. A fault goes through all
 * categories before it repeats one. Within a category it prefers the scenario that it has tried least, and then the
 * point that all faults have tried least. Returns the pairs in the order of the points.
 */
export function selectPairs<P extends Point, F extends { readonly weight: number }>(
  points: readonly P[],
  faults: readonly F[],
  runsMax: number,
  random: Random,
): Pair<P, F>[] {
  const faultsAt = new Map<P, F[]>(points.map((point) => [point, []]));
  const queues = faults.map((fault) => ({
    fault,
    untried: random.shuffle([...points]),
    runsByCategory: new Map<string, number>(),
    runsByScenario: new Map<object, number>(),
  }));
  for (let runs = 0; runs < Math.min(runsMax, points.length * faults.length); runs += 1) {
    const { fault, untried, runsByCategory, runsByScenario } = lowest(
      queues.filter((queue) => queue.untried.length > 0),
      (queue) => [(points.length - queue.untried.length + 1) / queue.fault.weight],
    );
    const point = lowest(untried, (each) => [
      runsByCategory.get(each.category) ?? 0,
      runsByScenario.get(each.scenario) ?? 0,
      faultsAt.get(each)?.length ?? 0,
    ]);
    untried.splice(untried.indexOf(point), 1);
    increment(runsByCategory, point.category);
    increment(runsByScenario, point.scenario);
    faultsAt.get(point)?.push(fault);
  }
  return [...faultsAt].flatMap(([point, selected]) => selected.map((fault) => ({ point, fault })));
}

/** Returns the first of the items whose ranks are lowest, in lexicographic order. */
function lowest<T>(items: readonly T[], ranksOf: (item: T) => readonly number[]): T {
  const ranked = items.map((item) => ({ item, ranks: ranksOf(item) }));
  return ranked.reduce((best, next) => {
    const differences = next.ranks.map((rank, index) => rank - (best.ranks[index] ?? rank));
    return (differences.find((difference) => difference !== 0) ?? 0) < 0 ? next : best;
  }).item;
}

function increment<K>(counts: Map<K, number>, key: K): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
