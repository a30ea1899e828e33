import { Batches } from './batches.ts';
import { type Chart, lowerBound } from './chart.ts';
import { drawActivity } from './density.ts';
import {
  type Annotations,
  axisPosition,
  computeFrame,
  type Frame,
  RULER,
  STRIP,
  type View,
  visibleRows,
  WATCHED,
} from './frame.ts';
import { drawLabels, NAME_GAP } from './labels.ts';
import { drawChain, drawMessages, drawTraffic, messageSegment, visibleMessages } from './messages.ts';
import { faded, type Shape, type TextShape, widthOf } from './shapes.ts';
import { drawCursor, drawFaults, drawLanes, drawLostDisks, drawRing, drawSteps } from './steps.ts';
import { drawStrip } from './strip.ts';

/** Minimum average spacing of message lines in pixels. Denser traffic is drawn as a heat map. */
const LINE_GAP = 2.5;

/**
 * Draws a space-time diagram: one lane per node, time from left to right, steps as dots and messages as lines. Steps
 * that are concurrent with the current step are faded.
 *
 * @param relations  the result of `relationsTo` for row `view.at - 1`
 */
export function draw(chart: Chart, annotations: Annotations, relations: Uint8Array, view: View): readonly Shape[] {
  const frame = computeFrame(chart, annotations, view);
  const { theme, from, at, pointed } = view;
  const rows = visibleRows(chart, view, frame);
  const messages = visibleMessages(chart, rows);
  const gap = (frame.right - frame.left) / (messages[1] - messages[0]);
  const isFar = gap < LINE_GAP;
  const stretch = { from, scale: frame.scale, left: frame.left, width: frame.right - frame.left };
  const roles = drawRoles(chart, frame, annotations, view);
  const timestamps = isFar ? [] : drawTimestamps(chart, frame, annotations, view, rows);
  const lostDisks = drawLostDisks(chart, frame, view);
  const words = [
    ...roles.filter((shape) => shape.type === 'text'),
    ...timestamps,
    ...lostDisks.filter((shape) => shape.type === 'text'),
  ];
  const labels = gap < NAME_GAP ? [] : drawLabels(chart, frame, view, relations, [messages, rows], words);
  const bars = frame.laneY.map((y) => ({ top: y - 4, height: 8 }));
  return [
    ...drawDifference(chart, frame, annotations, view),
    ...drawLanes(chart, frame, view),
    ...(isFar ? [drawTraffic(chart, frame, view, messages)] : drawMessages(chart, frame, view, relations, messages)),
    ...(isFar ? [drawActivity(chart, rows, stretch, theme.ink, bars)] : []),
    ...(isFar ? drawChain(chart, frame, view, relations, rows) : []),
    ...roles.filter((shape) => shape.type !== 'text'),
    ...drawCursor(chart, frame, view),
    ...drawViolations(chart, frame, annotations, view),
    ...drawRing(chart, frame, from, at, theme.here, theme.paper),
    ...(pointed?.type === 'step' ? drawRing(chart, frame, from, pointed.at, theme.quiet, theme.paper) : []),
    ...(pointed?.type === 'message' ? drawPointed(chart, frame, view, pointed.message) : []),
    ...(isFar ? [] : drawSteps(chart, frame, view, relations, rows)),
    ...drawFaults(chart, frame, view),
    ...lostDisks.filter((shape) => shape.type !== 'text'),
    ...words,
    ...labels,
    ...drawWatched(chart, frame, annotations, view),
    ...drawMargin(chart, frame, annotations, view),
    ...drawRuler(chart, frame, view),
    ...(labels.length < (messages[1] - messages[0]) / 2 ? drawLegend(chart, frame, view) : []),
    ...drawStrip(chart, frame, annotations, view),
  ];
}

/** Shades the steps after the point where this branch diverges from the compared branch. */
function drawDifference(chart: Chart, frame: Frame, { common }: Annotations, { from, theme }: View): readonly Shape[] {
  if (common === undefined || common >= chart.timeline.count) return [];
  const [before, after] = [axisPosition(chart, common), axisPosition(chart, common + 1)];
  const x = Math.max(frame.left + ((before + after) / 2 - from) * frame.scale, frame.left);
  if (x > frame.right) return [];
  const ground = [x, frame.top - 4, frame.right - x, frame.bottom - frame.top + 4];
  return [
    { type: 'rectangles', ink: faded(theme.here, 0.08), at: ground },
    { type: 'lines', ink: theme.here, width: 1.5, dash: [2, 4], at: [x, frame.top - 4, x, frame.bottom] },
  ];
}

function drawPointed(chart: Chart, frame: Frame, { from, theme }: View, message: number): readonly Shape[] {
  const { x1, y1, x2, y2 } = messageSegment(chart, frame, from, message);
  return [{ type: 'lines', ink: faded(theme.here, 0.3), width: 9, at: [x1, y1, x2, y2] }];
}

function drawRoles(chart: Chart, frame: Frame, { roles = [] }: Annotations, { from, theme }: View): readonly Shape[] {
  return roles.flatMap((role): readonly Shape[] => {
    const y = frame.laneY[chart.timeline.nodes.indexOf(role.node)] ?? 0;
    const x = (at: number): number => frame.left + (axisPosition(chart, at) - from) * frame.scale;
    const [begin, end] = [Math.max(x(role.from), frame.left), Math.min(x(role.to), frame.right)];
    if (end <= begin) return [];
    const thick: Shape = { type: 'lines', ink: faded(theme.ink, 0.28), width: 7, at: [begin, y, end, y] };
    if (widthOf(role.name, 11) + 16 > end - begin) return [thick];
    const place = { x: begin + 8, y: y + 16, size: 11, align: 'left' } as const;
    return [thick, { type: 'text', ink: theme.ink, text: role.name, ...place, isBold: true, halo: theme.paper }];
  });
}

const TIMESTAMP_SIZE = 13;

/** Writes each event's logical timestamp beside its dot: above it, or else below it, or not at all if both are taken. */
function drawTimestamps(
  { places, timeline }: Chart,
  { left, right, scale, laneY }: Frame,
  { timestamps = [] }: Annotations,
  { from, theme }: View,
  [first, last]: readonly [number, number],
): readonly TextShape[] {
  const shapes: TextShape[] = [];
  /** For each height, the right edge of the last text written there. */
  const taken = new Map<number, number>();
  for (let row = first; row < Math.min(last, timestamps.length); row += 1) {
    const [text, lane] = [timestamps[row], laneY[timeline.lane[row] ?? -1]];
    if (typeof text !== 'string' || lane === undefined) continue;
    const width = widthOf(text, TIMESTAMP_SIZE + 1); // bold text is wider
    const x = left + ((places[row] ?? 0) - from) * scale - width / 2;
    const y = [lane - 19, lane + 19].find((each) => (taken.get(each) ?? left - 6) < x);
    if (y === undefined || x + width > right) continue;
    taken.set(y, x + width + 4);
    const style = { size: TIMESTAMP_SIZE, align: 'left', isBold: true, halo: theme.paper } as const;
    shapes.push({ type: 'text', ink: theme.ink, text, x, y, ...style });
  }
  return shapes;
}

/** Draws a labelled vertical line through all lanes at each violation. */
function drawViolations(
  chart: Chart,
  frame: Frame,
  { violations = [] }: Annotations,
  { from, theme }: View,
): readonly Shape[] {
  let free = frame.left;
  return violations.flatMap(({ at, property }): readonly Shape[] => {
    const x = frame.left + (axisPosition(chart, at) - from) * frame.scale;
    if (x < frame.left || x > frame.right) return [];
    const layer = new Batches();
    layer.like({ type: 'lines', ink: theme.wrong, width: 2 }).push(x, frame.top + 14, x, frame.bottom);
    const text = `✕ ${property}`;
    const width = widthOf(text, 13) + 10; // bold text is wider
    const middle = Math.min(Math.max(x, frame.left + width / 2), frame.right - width / 2);
    if (middle - width / 2 < free) return layer.shapes();
    free = middle + width / 2;
    layer.like({ type: 'rectangles', ink: theme.wrong }).push(middle - width / 2, frame.top + 2, width, 17);
    const place = { x: middle, y: frame.top + 10.5, size: 12, align: 'center' } as const;
    return [...layer.shapes(), { type: 'text', ink: theme.paper, text, ...place, isBold: true }];
  });
}

/**
 * Plots the state fields that the user chose to watch: numbers as a step chart, and other values as a label at each
 * change.
 */
function drawWatched(chart: Chart, frame: Frame, { watched = [] }: Annotations, view: View): readonly Shape[] {
  const { theme, from } = view;
  const x = (at: number): number => frame.left + (axisPosition(chart, at) - from) * frame.scale;
  return watched.flatMap(({ changes }, index): readonly Shape[] => {
    const middle = frame.watchedY[index];
    if (middle === undefined) return [];
    const numbers = changes.flatMap(({ value }) => (typeof value === 'number' ? [value] : []));
    const isNumeric = numbers.length === changes.length;
    const [least, most] = [Math.min(...numbers), Math.max(...numbers)];
    const y = (value: number | string): number => {
      if (typeof value === 'string') return middle;
      return middle + WATCHED / 2 - 3 - ((WATCHED - 6) * (value - least)) / (most - least || 1);
    };
    const corners: number[] = [];
    const words: Shape[] = [];
    let free = Number.NEGATIVE_INFINITY;
    for (const [place, { at, value }] of changes.entries()) {
      const next = changes[place + 1];
      const end = Math.min(next === undefined ? frame.right : x(next.at), frame.right);
      if (end < frame.left || x(at) > frame.right) continue;
      const begin = Math.max(x(at), frame.left);
      corners.push(begin, y(value), end, y(value));
      const text = String(value);
      if (begin < free || widthOf(text, 10) + 8 > end - begin) continue;
      free = begin + widthOf(text, 10) + 8;
      const way = y(value) + (isNumeric && y(value) < middle ? 7 : isNumeric ? -7 : 0);
      const size = { x: begin + 4, y: way, size: 10, align: 'left' } as const;
      words.push({ type: 'text', ink: theme.quiet, text, ...size, halo: theme.paper });
    }
    return [{ type: 'curve', ink: theme.quiet, width: 1.3, at: corners }, ...words];
  });
}

/** Draws the left margin with the node and field names, covering whatever has scrolled under it. */
function drawMargin(
  chart: Chart,
  frame: Frame,
  { watched = [] }: Annotations,
  { height, theme }: View,
): readonly Shape[] {
  const { nodes } = chart.timeline;
  const names = nodes.map((text, lane): Shape => {
    const y = frame.laneY[lane] ?? 0;
    return { type: 'text', ink: theme.ink, text, x: frame.left - 14, y, size: 13, align: 'right', isBold: true };
  });
  const fields = watched.map(({ name }, index): Shape => {
    const y = frame.watchedY[index] ?? 0;
    // A field name that is too long for the left margin extends into the diagram, so it is moved above the field's
    // plot.
    const x = Math.max(frame.left - 14, widthOf(name, 11) + 4);
    return {
      type: 'text',
      ink: theme.quiet,
      text: name,
      x,
      y: x > frame.left - 6 ? y - WATCHED / 2 - 4 : y,
      size: 11,
      align: 'right',
    };
  });
  const ground: Shape = { type: 'rectangles', ink: theme.paper, at: [0, 0, frame.left - 6, height] };
  if (frame.stripTop === null) return [ground, ...names, ...fields];
  const place = { x: frame.left - 14, y: frame.stripTop + STRIP / 2, size: 11, align: 'right' } as const;
  return [ground, ...names, ...fields, { type: 'text', ink: theme.quiet, text: 'run', ...place }];
}

/** Draws a legend of message colours, used when most message labels do not fit. */
function drawLegend({ rank, timeline }: Chart, { left, right }: Frame, { theme }: View): readonly Shape[] {
  const names = theme.types.flatMap((ink, index) => {
    const text = timeline.types[rank.indexOf(index)];
    return text === undefined ? [] : [{ text, ink }];
  });
  if (rank.includes(names.length)) names.push({ text: 'others', ink: theme.quiet });
  const widths = names.map(({ text }) => widthOf(text, 11) + 24);
  const start = right - widths.reduce((sum, width) => sum + width, 0);
  if (start < (left + right) / 2) return [];
  const y = RULER / 2 - 3;
  const shapes: Shape[] = [{ type: 'rectangles', ink: theme.paper, at: [start, 0, right - start + 8, RULER - 6] }];
  let x = start + 8;
  for (const [index, { text, ink }] of names.entries()) {
    shapes.push({ type: 'dots', ink, radius: 4, at: [x, y] });
    shapes.push({ type: 'text', ink: theme.ink, text, x: x + 8, y, size: 11, align: 'left' });
    x += widths[index] ?? 0;
  }
  return shapes;
}

const TICK = 90;

/** Draws the axis labels for the visible steps or times. */
function drawRuler(chart: Chart, { left, right, scale }: Frame, { from, to, theme }: View): readonly Shape[] {
  const raw = TICK / scale;
  const power = 10 ** Math.floor(Math.log10(raw));
  const round = [1, 2, 5, 10].map((factor) => factor * power).find((each) => each >= raw) ?? raw;
  const every = chart.order === 'step' ? Math.max(round, 1) : round;
  const shapes: Shape[] = [];
  const last = Math.min(to, chart.places.at(-1) ?? 0);
  const { numbers } = chart.timeline;
  const isByStep = chart.order === 'step';
  const numberAt = (place: number): number =>
    numbers[lowerBound(chart.places, Math.floor(place) + 1) - 1] ?? Math.max(0, (numbers[0] ?? 0) - 1);
  const [low, high] = isByStep ? [numberAt(from), numberAt(last)] : [from, last];
  for (let tick = Math.ceil(low / every) * every; tick <= high; tick += every) {
    // A step's tick is at its last row.
    const at = lowerBound(numbers, tick + 1);
    if (isByStep && chart.foldedCount > 1 && at < chart.foldedCount) continue;
    const x = left + ((isByStep ? axisPosition(chart, at) : tick) - from) * scale;
    const text = isByStep ? (tick || 0).toLocaleString('en') : timeText(tick, every, to);
    if (x < left || x - widthOf(text, 11) / 2 < left - 10 || x + widthOf(text, 11) / 2 > right) continue;
    shapes.push({ type: 'text', ink: theme.quiet, text, x, y: RULER / 2 - 3, size: 11, align: 'center' });
  }
  const title = chart.order === 'step' ? 'step' : 'time';
  const place = { x: left - 14, y: RULER / 2 - 3, size: 11, align: 'right' } as const;
  return [{ type: 'text', ink: theme.quiet, text: title, ...place }, ...shapes];
}

function timeText(ms: number, every: number, last: number): string {
  const [unit, inMs] = last >= 1_000 ? (['s', 1_000] as const) : (['ms', 1] as const);
  const digits = Math.max(0, -Math.floor(Math.log10(every / inMs) + 1e-9));
  return `${(ms / inMs).toFixed(digits)} ${unit}`;
}
