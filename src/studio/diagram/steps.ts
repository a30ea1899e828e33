import { StepKind } from '../views/timeline.ts';
import { Batches } from './batches.ts';
import { type Chart, type Interval, lowerBound } from './chart.ts';
import { axisPosition, type Frame, type View } from './frame.ts';
import { drawCross } from './messages.ts';
import { faded, type Shape, widthOf } from './shapes.ts';
import { inkOf } from './theme.ts';

const RADIUS = 5;
/**
 * Maximum number of visible steps drawn with icons. Beyond it, icons are unreadable and slow to paint, so plain dots
 * are used.
 */
const SIGNS_MAX = 300;
/** Opacity for each `Relation` to the current step. */
const OPACITY = [0.35, 0.75, 1];

/** Draws each node's horizontal line: dotted while the node is down, and hatched while it is partitioned. */
export function drawLanes(chart: Chart, frame: Frame, { from, theme }: View): readonly Shape[] {
  const { left, right, scale, laneY } = frame;
  const layer = new Batches();
  const x = (row: number): number => left + ((chart.places[row] ?? 0) - from) * scale;
  const isSeen = (interval: Interval): boolean => x(interval.to) > left && x(interval.from) < right;
  for (const interval of chart.isolations.filter(isSeen)) {
    const y = laneY[interval.lane] ?? 0;
    const [begin, end] = [Math.max(x(interval.from), left - 14), Math.min(x(interval.to), right)];
    layer.like({ type: 'rectangles', ink: faded(theme.ink, 0.05) }).push(begin, y - 13, end - begin, 26);
    const hatch = layer.like({ type: 'lines', ink: faded(theme.ink, 0.22), width: 1 });
    const first = Math.ceil(begin / 8) * 8;
    for (let at = first; at + 10 < end; at += 8) hatch.push(at, y + 13, at + 10, y - 13);
  }
  const outages = chart.outages.filter(isSeen);
  for (const [lane, y] of laneY.entries()) {
    let begin = left;
    for (const { from: down, to } of outages.filter((outage) => outage.lane === lane)) {
      layer.like({ type: 'lines', ink: theme.line, width: 1.5 }).push(begin, y, Math.max(x(down), begin), y);
      begin = isRestart(chart, lane, to) ? Math.min(Math.max(x(to), begin), right) : right;
      const dotted = layer.like({ type: 'lines', ink: theme.quiet, width: 1.5, dash: [1.5, 5] });
      dotted.push(Math.max(x(down), left), y, begin, y);
    }
    layer.like({ type: 'lines', ink: theme.line, width: 1.5 }).push(begin, y, right, y);
  }
  return layer.shapes();
}

/** An outage that never ends lasts to the last step, which may be the boot of another node. */
function isRestart({ timeline }: Chart, lane: number, row: number): boolean {
  return timeline.kind[row] === StepKind.boot && timeline.lane[row] === lane;
}

/** Draws steps as dots. Overlapping steps merge into one larger dot, labelled with their count if it fits. */
export function drawSteps(
  chart: Chart,
  frame: Frame,
  { from, theme }: View,
  relations: Uint8Array,
  [first, last]: readonly [number, number],
): readonly Shape[] {
  const { places, rank, timeline } = chart;
  const { kind, type } = timeline;
  const isClose =
    last - first > SIGNS_MAX || (last - first) / timeline.nodes.length > (frame.right - frame.left) / (2.5 * RADIUS);
  const radius = isClose ? 2.2 : RADIUS;
  const layer = new Batches();
  const above = new Batches();
  const numbers: Shape[] = [];
  for (const [lane, rows] of chart.rows.entries()) {
    const y = frame.laneY[lane] ?? 0;
    const end = lowerBound(rows, last);
    for (let index = lowerBound(rows, first); index < end;) {
      const row = rows[index] ?? 0;
      const x = frame.left + ((places[row] ?? 0) - from) * frame.scale;
      let relation = relations[row] ?? 0;
      let next = index + 1;
      // Merge the following steps whose dots would overlap this one.
      while (next < end && ((places[rows[next] ?? 0] ?? 0) - (places[row] ?? 0)) * frame.scale < radius * 1.5) {
        relation = Math.max(relation, relations[rows[next] ?? 0] ?? 0);
        next += 1;
      }
      const opacity = OPACITY[relation] ?? 1;
      const count = next - index;
      const stepKind = kind[row] ?? 0;
      index = next;
      if (stepKind === StepKind.staysDown) continue;
      if (count > 1 && (rows[next - 1] ?? 0) >= chart.foldedCount) {
        const size = isClose ? radius : RADIUS + 2.5;
        if (!isClose) layer.like({ type: 'dots', ink: theme.paper, radius: size + 1 }).push(x, y);
        layer.like({ type: 'dots', ink: faded(theme.quiet, opacity), radius: size }).push(x, y);
        if (isClose) continue;
        const text = count > 99 ? '…' : String(count);
        numbers.push({ type: 'text', ink: theme.paper, text, x, y, size: 9, align: 'center', isBold: true });
        continue;
      }
      if (isClose) {
        layer.like({ type: 'dots', ink: faded(theme.quiet, opacity), radius }).push(x, y);
        continue;
      }
      // An opaque dot underneath keeps lines from showing through a faded dot.
      layer.like({ type: 'dots', ink: theme.paper, radius: radius + 1.5 }).push(x, y);
      if (stepKind === StepKind.timer) drawClock([layer, above], x, y, faded(theme.ink, opacity), theme.paper);
      else if (stepKind === StepKind.flush) {
        layer.like({ type: 'triangles', ink: faded(theme.ink, opacity) }).push(x - 5, y - 4, x + 5, y - 4, x, y + 5);
      } else {
        const ink = stepKind === StepKind.message ? inkOf(rank[type[row] ?? 0] ?? -1, theme) : theme.quiet;
        layer.like({ type: 'dots', ink: faded(ink, opacity), radius }).push(x, y);
      }
    }
  }
  return [...layer.shapes(), ...above.shapes(), ...numbers];
}

function drawClock(
  [layer, above]: readonly [Batches, Batches],
  x: number,
  y: number,
  ink: string,
  paper: string,
): void {
  layer.like({ type: 'dots', ink, radius: RADIUS + 1 }).push(x, y);
  above.like({ type: 'dots', ink: paper, radius: RADIUS - 0.6 }).push(x, y);
  above.like({ type: 'lines', ink, width: 1.3 }).push(x, y + 0.5, x, y - 3.2, x, y, x + 2.6, y);
}

/** Draws crash and restart markers at every zoom level, skipping markers that would overlap. */
export function drawFaults(chart: Chart, frame: Frame, { from, theme }: View): readonly Shape[] {
  const layer = new Batches();
  const signs: Shape[] = [];
  const taken = new Map<number, number>();
  for (const { lane, from: down, to } of chart.outages) {
    const y = frame.laneY[lane] ?? 0;
    for (const row of [down, to]) {
      const isBack = isRestart(chart, lane, row);
      if (row !== down && !isBack) continue;
      const x = frame.left + ((chart.places[row] ?? 0) - from) * frame.scale;
      if (x < frame.left || x > frame.right || x - (taken.get(lane) ?? Number.NEGATIVE_INFINITY) < 9) continue;
      taken.set(lane, x);
      layer.like({ type: 'dots', ink: theme.paper, radius: 8 }).push(x, y);
      if (!isBack) drawCross(layer, x, y, 4.5, theme.ink);
      else signs.push({ type: 'text', ink: theme.ink, text: '↻', x, y, size: 16, align: 'center', isBold: true });
    }
  }
  return [...layer.shapes(), ...signs];
}

const LOST_DISK = 'disk lost';

/** Marks and labels each lost disk, at every zoom level. */
export function drawLostDisks(chart: Chart, frame: Frame, { from, theme }: View): readonly Shape[] {
  const width = widthOf(LOST_DISK, 12); // bold text is wider
  return chart.lostDisks.flatMap((row): Shape[] => {
    const x = frame.left + ((chart.places[row] ?? 0) - from) * frame.scale;
    const y = frame.laneY[chart.timeline.lane[row] ?? -1] ?? 0;
    if (x < frame.left || x > frame.right) return [];
    const start = Math.min(Math.max(x - width / 2, frame.left), frame.right - width);
    const style = { size: 11, align: 'left', isBold: true, halo: theme.paper } as const;
    return [
      { type: 'rectangles', ink: theme.ink, at: [x - 5, y - 5, 10, 10] },
      { type: 'text', ink: theme.ink, text: LOST_DISK, x: start, y: y - 14, ...style },
    ];
  });
}

/** Draws the vertical cursor line at the current step. */
export function drawCursor(chart: Chart, frame: Frame, { from, at, theme }: View): readonly Shape[] {
  const x = frame.left + (axisPosition(chart, at) - from) * frame.scale;
  if (x < frame.left - 1 || x > frame.right) return [];
  const layer = new Batches();
  layer.like({ type: 'lines', ink: faded(theme.here, 0.6), width: 1.5 }).push(x, frame.top - 4, x, frame.bottom);
  layer.like({ type: 'triangles', ink: theme.here }).push(x - 5, frame.top - 9, x + 5, frame.top - 9, x, frame.top - 2);
  return layer.shapes();
}

export function drawRing(
  chart: Chart,
  frame: Frame,
  from: number,
  at: number,
  ink: string,
  paper: string,
): readonly Shape[] {
  const y = frame.laneY[chart.timeline.lane[at - 1] ?? -1];
  const x = frame.left + (axisPosition(chart, at) - from) * frame.scale;
  if (y === undefined || x < frame.left - 1 || x > frame.right) return [];
  const layer = new Batches();
  layer.like({ type: 'dots', ink, radius: RADIUS + 5 }).push(x, y);
  layer.like({ type: 'dots', ink: paper, radius: RADIUS + 2.6 }).push(x, y);
  // Draw the step's dot too, since steps are not drawn individually when zoomed out.
  layer.like({ type: 'dots', ink, radius: RADIUS - 1 }).push(x, y);
  return layer.shapes();
}
