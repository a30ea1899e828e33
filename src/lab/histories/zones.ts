import { toJson } from '../../kernel/data/json.ts';
import type { Operation } from './history.ts';
import { ANY, type SequentialModel, UNKNOWN } from './sequential-model.ts';

/**
 * A group of operations on one value: its write, and the reads that returned it. The time between the group's earliest
 * completion (`endedAt`) and its latest invocation (`begunAt`) is called its zone.
 */
interface Cluster {
  /** Earliest completion time among the write and its reads. The value was written by this time. */
  endedAt: number;
  /** Latest invocation time among the write and its reads. The object held the value at some point after this time. */
  begunAt: number;
  last: number;
}

/**
 * Finds linearizability violations without a search, by the zone test of Gibbons and Korach ("Testing Shared Memories",
 * 1997). A value with a single writer is held during one contiguous interval. If one operation on that value completes
 * before another is invoked, the object holds the value throughout the time between them (a forward zone), and no other
 * value can be observed there.
 *
 * The test takes O(n log n) time and is sound. It is complete only for histories of plain reads and writes with unique
 * values.
 *
 * Returns the index of the operation whose invocation completes the earliest contradiction. Returns null if there is no
 * contradiction or the test does not apply.
 */
export function findContradiction<S, I, O>(
  operations: readonly Operation<I, O>[],
  model: SequentialModel<S, I, O>,
): number | null {
  if (model.effect === undefined) return null;
  const facts = factsOf(operations, model);
  if (facts === null) return null;
  const clusters = clustersOf(facts);
  const forwardZones = clusters.filter(({ endedAt, begunAt }) => endedAt < begunAt);
  forwardZones.sort((a, b) => a.endedAt - b.endedAt);
  const longest = longestOfEachPrefix(forwardZones);
  let earliest = readBeforeWrite(facts);
  for (const cluster of clusters) {
    const count = countBefore(forwardZones, cluster.begunAt);
    const candidate = count === 0 ? undefined : longest[count - 1];
    const other = candidate?.first === cluster ? candidate.second : candidate?.first;
    if (other === undefined || other === null || other.begunAt <= cluster.endedAt) continue;
    earliest = earlierOf(earliest, other.begunAt > cluster.begunAt ? other : cluster);
  }
  return earliest?.last ?? null;
}

function earlierOf(one: Cluster | null, other: Cluster): Cluster {
  return one !== null && one.begunAt <= other.begunAt ? one : other;
}

/** What one operation reveals about the object's value. */
interface Fact {
  readonly own: Cluster;
  /** Id of the value that the operation observed, or null. `writes` is the same for the value that it wrote. */
  readonly sees: string | null;
  readonly writes: string | null;
}

interface Writers {
  count: number;
  firstBegunAt: number;
}

interface Facts {
  readonly list: readonly Fact[];
  readonly writers: ReadonlyMap<string, Writers>;
  readonly initial: string;
}

/** Collects each operation's effect. Returns null if some operation writes an unknown value. */
function factsOf<S, I, O>(operations: readonly Operation<I, O>[], model: SequentialModel<S, I, O>): Facts | null {
  const initial = nameOf(model.init());
  const writers = new Map<string, Writers>([[initial, { count: 1, firstBegunAt: Number.NEGATIVE_INFINITY }]]);
  const list: Fact[] = [];
  for (const [index, { input, output, completeAt, invokeAt }] of operations.entries()) {
    const effect = model.effect?.(input, completeAt === null ? UNKNOWN : (output as O)) ?? {};
    if (effect.writes === ANY) return null;
    const sees = 'sees' in effect ? nameOf(effect.sees) : null;
    const writes = 'writes' in effect ? nameOf(effect.writes) : null;
    const own = { endedAt: completeAt ?? Number.POSITIVE_INFINITY, begunAt: invokeAt, last: index };
    list.push({ own, sees, writes });
    if (writes === null) continue;
    const known = writers.get(writes);
    if (known === undefined) writers.set(writes, { count: 1, firstBegunAt: invokeAt });
    else {
      known.count += 1;
      known.firstBegunAt = Math.min(known.firstBegunAt, invokeAt);
    }
  }
  return { list, writers, initial };
}

/** Finds the first operation that observed a value but completed before any write of that value was invoked. */
function readBeforeWrite({ list, writers }: Facts): Cluster | null {
  let first: Cluster | null = null;
  for (const { own, sees } of list) {
    if (sees === null || own.endedAt >= (writers.get(sees)?.firstBegunAt ?? Number.POSITIVE_INFINITY)) continue;
    first = earlierOf(first, own);
  }
  return first;
}

/**
 * Groups each write with the reads that returned its value. If several operations wrote the same value, its reads
 * cannot be matched to one write, so each operation on that value forms a group by itself.
 */
function clustersOf({ list, writers, initial }: Facts): Cluster[] {
  const before = Number.NEGATIVE_INFINITY;
  const shared = new Map<string, Cluster>([[initial, { endedAt: before, begunAt: before, last: -1 }]]);
  const single: Cluster[] = [];
  for (const { own, sees, writes } of list) {
    for (const name of [sees, writes]) {
      if (name === null) continue;
      if ((writers.get(name)?.count ?? 0) > 1) single.push(own);
      else join(shared, name, own);
    }
  }
  return [...shared.values(), ...single];
}

function nameOf(value: unknown): string {
  return JSON.stringify(toJson(value));
}

function join(clusters: Map<string, Cluster>, name: string, own: Cluster): void {
  const known = clusters.get(name);
  if (known === undefined) {
    clusters.set(name, { ...own });
    return;
  }
  known.endedAt = Math.min(known.endedAt, own.endedAt);
  if (own.begunAt <= known.begunAt) return;
  known.begunAt = own.begunAt;
  known.last = own.last;
}

interface Longest {
  readonly first: Cluster;
  readonly second: Cluster | null;
}

/**
 * For each prefix of `forwardZones`, finds the two zones that end latest. A forward zone is an interval throughout
 * which the object must have held one value.
 */
function longestOfEachPrefix(forwardZones: readonly Cluster[]): Longest[] {
  const result: Longest[] = [];
  let first: Cluster | null = null;
  let second: Cluster | null = null;
  for (const zone of forwardZones) {
    if (first === null || zone.begunAt > first.begunAt) {
      second = first;
      first = zone;
    } else if (second === null || zone.begunAt > second.begunAt) second = zone;
    result.push({ first, second });
  }
  return result;
}

/** Counts the zones whose `endedAt` is before `time`. The zones must be sorted by `endedAt`. */
function countBefore(forwardZones: readonly Cluster[], time: number): number {
  let low = 0;
  let high = forwardZones.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((forwardZones[middle] as Cluster).endedAt < time) low = middle + 1;
    else high = middle;
  }
  return low;
}
