import { type Chart, lowerBound } from './chart.ts';
import { widthOf } from './shapes.ts';
import type { Theme } from './theme.ts';

/** What to draw: the canvas size, and the visible range of axis positions. */
export interface View {
  readonly width: number;
  readonly height: number;
  readonly from: number;
  readonly to: number;
  /** The current step: 0 is the initial state, and 1 is after the first step. */
  readonly at: number;
  readonly theme: Theme;
  /** The step or message under the pointer. */
  readonly pointed?: Hit | null;
}

export type Hit =
  | { readonly type: 'step'; readonly at: number }
  /** `message` is an index into `timeline.messages`. */
  | { readonly type: 'message'; readonly message: number };

/** Overlays drawn on top of a run's steps. */
export interface Annotations {
  readonly violations?: readonly { readonly at: number; readonly property: string }[];
  /**
   * For each sampled step `at`, the fraction (0 to 1) of random runs continued from that step that end in a property
   * violation.
   */
  readonly odds?: readonly { readonly at: number; readonly share: number }[];
  readonly roles?: readonly Role[];
  /** Number of initial steps that the displayed branch shares with the branch that the user is comparing it to. */
  readonly common?: number;
  readonly watched?: readonly Watched[];
  /** The logical timestamp of each row, or null if the row has none. */
  readonly timestamps?: readonly (string | null)[];
  /** Leaves out the overview strip, however long the run is. */
  readonly hidesStrip?: boolean;
}

/** A role, such as leader, that a node holds from step `from` (inclusive) to step `to` (exclusive). */
export interface Role {
  readonly node: string;
  readonly name: string;
  readonly from: number;
  readonly to: number;
}

/** A field of a node's state that the user chose to plot in the diagram, with its changes over the run. */
export interface Watched {
  readonly node: string;
  readonly name: string;
  readonly changes: readonly { readonly at: number; readonly value: number | string }[];
}

/** The layout of the canvas, in pixels. */
export interface Frame {
  readonly left: number;
  readonly right: number;
  /** Top edge of the area that holds the lanes (one horizontal line per node). `bottom` is its bottom edge. */
  readonly top: number;
  readonly bottom: number;
  /** Pixels per axis unit (step or millisecond). */
  readonly scale: number;
  readonly laneY: readonly number[];
  /** Vertical centre of each watched field's plot. */
  readonly watchedY: readonly number[];
  /** Top edge of the overview strip (a miniature of the whole run), or null if the strip is hidden. */
  readonly stripTop: number | null;
}

export const RULER = 24;
export const STRIP = 52;
/** Height in pixels of a watched field's plot. */
export const WATCHED = 22;
const WATCHED_GAP = 8;
/** Maximum width of a step in pixels. */
const STEP_MAX = 120;
/**
 * Threshold in pixels per step. If showing the whole run would leave less than this for each step, the diagram adds an
 * overview strip (a miniature of the whole run).
 */
export const STEP_EASY = 24;

export function computeFrame(chart: Chart, annotations: Annotations, { width, height, from, to }: View): Frame {
  const { nodes, count } = chart.timeline;
  const { left, right } = sidesOf(chart, width);
  const columns = count + 1 - chart.foldedCount;
  const hasStrip = !annotations.hidesStrip && (annotations.odds !== undefined || (right - left) / columns < STEP_EASY);
  const stripTop = hasStrip ? height - STRIP : null;
  const watched = annotations.watched ?? [];
  const bottom = (stripTop ?? height) - 4;
  const each = (bottom - RULER - watched.length * (WATCHED + WATCHED_GAP)) / Math.max(nodes.length, 1);
  const laneY: number[] = [];
  const watchedY: number[] = [];
  let top = RULER;
  for (const node of nodes) {
    laneY.push(top + each / 2);
    top += each;
    for (const [index, field] of watched.entries()) {
      if (field.node !== node) continue;
      watchedY[index] = top + WATCHED / 2 - Math.min(each / 4, 12);
      top += WATCHED + WATCHED_GAP;
    }
  }
  return { left, right, top: RULER, bottom, scale: (right - left) / (to - from), laneY, watchedY, stripTop };
}

function sidesOf({ timeline }: Chart, width: number): { readonly left: number; readonly right: number } {
  // Names are bold, which is about as wide as regular text of size 15.
  const longest = Math.max(...timeline.nodes.map((node) => widthOf(node, 15)), 30);
  return { left: Math.min(longest + 26, width / 3), right: width - 8 };
}

/** A visible range of axis positions. */
export interface Window {
  readonly from: number;
  readonly to: number;
}

/** Padding after the last step, for drawing messages that are still in flight. */
const PADDING_AFTER_PX = 76;
const PADDING_BEFORE_PX = 20;

interface Extent {
  readonly first: number;
  readonly last: number;
  /** Width of the lanes in pixels. */
  readonly length: number;
  /** Padding after the last step in pixels. */
  readonly after: number;
}

function extentOf(chart: Chart, width: number): Extent {
  const { left, right } = sidesOf(chart, width);
  const length = right - left;
  return {
    first: axisPosition(chart, 0),
    last: chart.places.at(-1) ?? 0,
    length,
    after: Math.min(PADDING_AFTER_PX, length / 6),
  };
}

/** Returns the window that shows the whole run. */
export function fullWindow(chart: Chart, width: number): Window {
  const { first, last, length, after } = extentOf(chart, width);
  const fitting = Math.max(length - PADDING_BEFORE_PX - after, 1) / (last - first || 1);
  const scale = chart.order === 'step' ? Math.min(fitting, STEP_MAX) : fitting;
  const from = first - PADDING_BEFORE_PX / scale;
  return { from, to: from + length / scale };
}

/** Returns the window zoomed by `factor` around an axis position, clamped to the run. */
export function zoomed(chart: Chart, width: number, window: Window, factor: number, around: number): Window {
  const whole = fullWindow(chart, width);
  const least = (whole.to - whole.from) * Math.min(1, 8 / (chart.timeline.count + 1));
  const span = Math.min(Math.max((window.to - window.from) / factor, least), whole.to - whole.from);
  const from = around - ((around - window.from) / (window.to - window.from)) * span;
  return within(chart, width, { from, to: from + span });
}

export function moved(chart: Chart, width: number, { from, to }: Window, by: number): Window {
  return within(chart, width, { from: from + by, to: to + by });
}

/** Returns the window scrolled so that step `at` is comfortably visible. Returns the same window if it already is. */
export function revealing(chart: Chart, width: number, window: Window, at: number): Window {
  const place = axisPosition(chart, at);
  const span = window.to - window.from;
  const inset = span * 0.08;
  if (place >= window.from + inset && place <= window.to - inset) return window;
  const isNear = place > window.from - span / 2 && place < window.to + span / 2;
  if (!isNear) return moved(chart, width, window, place - (window.from + window.to) / 2);
  return moved(
    chart,
    width,
    window,
    place < window.from + inset ? place - window.from - inset : place - window.to + inset,
  );
}

function within(chart: Chart, width: number, { from, to }: Window): Window {
  const { first, last, length, after } = extentOf(chart, width);
  const pixel = (to - from) / length;
  const begin = Math.max(first - PADDING_BEFORE_PX * pixel, Math.min(from, last + after * pixel - (to - from)));
  return { from: begin, to: begin + to - from };
}

/** Returns the axis position of step `at`. Step 0, the initial state, is at the left end. */
export function axisPosition({ places, order }: Chart, at: number): number {
  if (at === 0) return order === 'step' ? 0 : (places[0] ?? 0);
  return places[Math.min(at, places.length) - 1] ?? 0;
}

/** Returns the half-open range of step indexes that are visible in the window, including a small margin. */
export function visibleRows({ places }: Chart, { from, to }: Window, { scale }: Frame): readonly [number, number] {
  const margin = 16 / scale;
  return [lowerBound(places, from - margin), lowerBound(places, to + margin)];
}
