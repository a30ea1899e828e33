import { StepKind, startupLength, type Timeline } from '../views/timeline.ts';

/** The horizontal axis: steps evenly spaced, or positioned by time. */
export type Order = 'step' | 'time';

/**
 * A timeline with precomputed indexes, so that panning and zooming can redraw quickly. A row is a 0-based step index.
 */
export interface Chart {
  readonly timeline: Timeline;
  readonly order: Order;
  /** The horizontal position of each step, as a step count or in milliseconds. Non-decreasing. */
  readonly places: Float64Array;
  /** Number of initial steps that share one position, so that the boots of a large cluster do not fill the diagram. */
  readonly foldedCount: number;
  /** The steps in which a node loses its disk. */
  readonly lostDisks: readonly number[];
  /**
   * For each lane (a node's horizontal line in the diagram), the 0-based indexes of that node's steps, in ascending
   * order.
   */
  readonly rows: readonly Int32Array[];
  readonly outages: readonly Interval[];
  /** Intervals in which a node is partitioned from most other nodes. */
  readonly isolations: readonly Interval[];
  /**
   * For each message, the index of the step that sends it. `endsIn` has the step in which it is delivered or lost. If
   * either step is unknown, both arrays hold the same index.
   */
  readonly beginsIn: Int32Array;
  readonly endsIn: Int32Array;
  /**
   * `earliest[i]` is the minimum of `beginsIn` from message i onward, and `latest[i]` is the maximum of `endsIn` up to
   * message i. Both arrays are therefore sorted, so a binary search finds the messages that may be visible.
   */
  readonly earliest: Int32Array;
  readonly latest: Int32Array;
  /** For each step, the index of the message that is delivered or lost in that step, or -1. */
  readonly messageIn: Int32Array;
  /**
   * For each message type in `timeline.types`, its position in order of first appearance, which selects its colour. -1
   * for timer types.
   */
  readonly rank: Int16Array;
}

/**
 * A range of step indexes during which a node is down or partitioned. `to` is the last step if the node never recovers.
 */
export interface Interval {
  readonly lane: number;
  readonly from: number;
  readonly to: number;
}

export function buildChart(timeline: Timeline, order: Order): Chart {
  const { count, messages } = timeline;
  const beginsIn = messages.sentIn.map((row, message) => (row < 0 ? (messages.endedIn[message] ?? 0) : row));
  const endsIn = messages.endedIn.map((row, message) => (row < 0 ? (beginsIn[message] ?? 0) : row));
  const earliest = beginsIn.slice();
  const latest = endsIn.slice();
  const messageIn = new Int32Array(count).fill(-1);
  for (let message = 0; message < messages.count; message += 1) {
    latest[message] = Math.max(latest[message] ?? 0, latest[message - 1] ?? 0);
    const back = messages.count - 1 - message;
    earliest[back] = Math.min(earliest[back] ?? 0, earliest[back + 1] ?? count);
    const end = messages.endedIn[message] ?? -1;
    if (end >= 0) messageIn[end] = message;
  }
  const foldedCount = order === 'time' ? 1 : Math.max(1, startupLength(timeline));
  const places = order === 'time' ? timeline.atMs : timeline.atMs.map((_, row) => Math.max(1, row + 2 - foldedCount));
  const found = { rows: rowsOf(timeline), outages: outagesOf(timeline), isolations: isolationsOf(timeline) };
  return {
    timeline,
    order,
    places,
    foldedCount,
    lostDisks: [...timeline.kind.keys().filter((row) => timeline.kind[row] === StepKind.lostDisk)],
    ...found,
    beginsIn,
    endsIn,
    earliest,
    latest,
    messageIn,
    rank: rankMessageTypes(timeline),
  };
}

/** Ranks the message types in `timeline.types` by first appearance. The rank selects the colour. */
export function rankMessageTypes({ messages, types }: Timeline): Int16Array {
  const ranks = new Int16Array(types.length).fill(-1);
  let known = 0;
  for (const type of messages.type) {
    if (ranks[type] !== -1) continue;
    ranks[type] = known;
    known += 1;
  }
  return ranks;
}

function rowsOf({ nodes, count, lane }: Timeline): readonly Int32Array[] {
  const sizes = new Int32Array(nodes.length);
  for (const each of lane) if (each >= 0) sizes[each] = (sizes[each] ?? 0) + 1;
  const rows = Array.from(sizes, (size) => new Int32Array(size));
  sizes.fill(0);
  for (let row = 0; row < count; row += 1) {
    const at = lane[row] ?? -1;
    const next = sizes[at];
    const own = rows[at];
    if (next === undefined || own === undefined) continue;
    own[next] = row;
    sizes[at] = next + 1;
  }
  return rows;
}

function outagesOf({ nodes, count, lane, kind }: Timeline): readonly Interval[] {
  const intervals = new IntervalTracker(nodes.length, count - 1);
  for (let row = 0; row < count; row += 1) {
    if (kind[row] === StepKind.crash) intervals.set(lane[row] ?? -1, true, row);
    else if (kind[row] === StepKind.boot) intervals.set(lane[row] ?? -1, false, row);
  }
  return intervals.end();
}

function isolationsOf({ nodes, count, cuts }: Timeline): readonly Interval[] {
  const intervals = new IntervalTracker(nodes.length, count - 1);
  const changes = cuts.flatMap(({ from, to, beginsIn, endsIn }) => {
    const begin = { from, to, row: beginsIn, cuts: 1 };
    return endsIn < 0 ? [begin] : [begin, { from, to, row: endsIn, cuts: -1 }];
  });
  const isCut = nodes.map(() => new Int32Array(nodes.length));
  for (const [row, together] of Map.groupBy(changes, (change) => change.row)
    .entries()
    .toArray()
    .sort(([a], [b]) => a - b)) {
    for (const { from, to, cuts } of together) {
      for (const [one, other] of [
        [from, to],
        [to, from],
      ] as const) {
        const links = isCut[one];
        if (links !== undefined) links[other] = (links[other] ?? 0) + cuts;
      }
    }
    for (const [lane, links] of isCut.entries()) {
      const lost = links.reduce((sum, each) => sum + Math.min(each, 1), 0);
      intervals.set(lane, 2 * lost > nodes.length - 1, row);
    }
  }
  return intervals.end();
}

/** Builds each node's `Interval`s from the steps at which a condition, such as being down, starts and ends. */
class IntervalTracker {
  readonly #since: Int32Array;
  readonly #last: number;
  readonly #found: Interval[] = [];

  constructor(lanes: number, last: number) {
    this.#since = new Int32Array(lanes).fill(-1);
    this.#last = last;
  }

  set(lane: number, isSo: boolean, row: number): void {
    const from = this.#since[lane] ?? -1;
    if (isSo === from >= 0) return;
    if (!isSo) this.#found.push({ lane, from, to: row });
    this.#since[lane] = isSo ? row : -1;
  }

  end(): readonly Interval[] {
    for (const lane of this.#since.keys()) this.set(lane, false, this.#last);
    return this.#found;
  }
}

/** Returns the first index whose value is at least `least`, by binary search in sorted values. */
export function lowerBound(
  values: { readonly length: number; readonly [index: number]: number },
  least: number,
): number {
  let low = 0;
  let high = values.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((values[middle] ?? 0) < least) low = middle + 1;
    else high = middle;
  }
  return low;
}
