import { buildChart, type Chart, type Order } from '../../diagram/chart.ts';
import { draw } from '../../diagram/draw.ts';
import {
  type Annotations,
  computeFrame,
  fullWindow,
  type Hit,
  moved,
  revealing,
  STRIP,
  type View,
  type Window,
  zoomed,
} from '../../diagram/frame.ts';
import { hitAt } from '../../diagram/hit.ts';
import { relationsTo } from '../../diagram/relation.ts';
import { drawStripBackground } from '../../diagram/strip.ts';
import { type Theme, themeOf } from '../../diagram/theme.ts';
import type { Timeline } from '../../views/timeline.ts';
import { paint } from './paint.ts';

export interface DiagramEvents {
  /** Called when the user clicks a step. `at` counts from 1, like `Run.at`. */
  onStep(at: number): void;
  /** Called when the user clicks a message, with its index in `timeline.messages`. */
  onMessage(message: number): void;
  /** Returns the tooltip for the step or message under the pointer. */
  titleOf(hit: Hit): string;
}

/** Duration of the pan and zoom animation. */
const GLIDE_MS = 180;

/**
 * The interactive space-time diagram. It draws on a canvas sized by CSS, and handles panning, zooming and selection.
 */
export class Diagram {
  readonly #canvas: HTMLCanvasElement;
  readonly #events: DiagramEvents;
  readonly #ended = new AbortController();
  readonly #size: ResizeObserver;
  readonly #pointers = new Map<number, { readonly x: number; readonly y: number }>();
  #chart: Chart | null = null;
  #annotations: Annotations = {};
  #relations: Uint8Array = new Uint8Array();
  #at = 0;
  /**
   * The visible range of the horizontal axis. During a pan or zoom animation, the range at which the animation will
   * end.
   */
  #window: Window = { from: 0, to: 1 };
  /** The starting window and start time of the current animation, or null. */
  #start: { readonly window: Window; readonly sinceMs: number } | null = null;
  /** The canvas width for which `#window` was computed. */
  #width = 0;
  #pointed: Hit | null = null;
  #theme: Theme | null = null;
  #background: OffscreenCanvas | null = null;
  /** The inputs from which `#background` was drawn, used as its cache key. */
  #drawn: readonly unknown[] = [];
  #frame = 0;
  /** Pixels that the pointer has moved since it was pressed, to distinguish a drag from a click. */
  #dragged = 0;
  #isInStrip = false;

  constructor(canvas: HTMLCanvasElement, events: DiagramEvents) {
    this.#canvas = canvas;
    this.#events = events;
    const { signal } = this.#ended;
    canvas.style.touchAction = 'pan-y';
    this.#size = new ResizeObserver(() => this.#onResize());
    this.#size.observe(canvas);
    canvas.addEventListener('wheel', (event) => this.#onWheel(event), { signal, passive: false });
    canvas.addEventListener('pointerdown', (event) => this.#onDown(event), { signal });
    canvas.addEventListener('pointermove', (event) => this.#onMove(event), { signal });
    canvas.addEventListener('pointerup', (event) => this.#onUp(event), { signal });
    canvas.addEventListener('pointercancel', (event) => this.#pointers.delete(event.pointerId), { signal });
    canvas.addEventListener('pointerleave', () => this.#onHover(null), { signal });
    canvas.addEventListener('dblclick', () => this.zoom(2), { signal });
    matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => this.recolour(), { signal });
  }

  /**
   * Shows a run at step `at`. Keeps the user's zoom and scroll position, and scrolls only if the step is out of view.
   */
  show(timeline: Timeline, at: number, annotations: Annotations = {}, order: Order = 'step'): void {
    const before = this.#chart;
    this.#width = this.#canvas.clientWidth;
    this.#annotations = annotations;
    if (before === null || before.timeline !== timeline || before.order !== order) {
      const chart = buildChart(timeline, order);
      // Fit the whole run on first display, after an axis change, or if the whole run was visible before.
      const wasWhole = before === null || before.order !== order || this.#isWhole(before);
      this.#chart = chart;
      if (wasWhole) this.#window = fullWindow(chart, this.#width);
      this.#at = -1;
    }
    if (this.#at !== at) this.#relations = relationsTo(at - 1, timeline);
    this.#at = at;
    if (this.#chart !== null) this.#glideTo(revealing(this.#chart, this.#width, this.#window, at));
    this.#draw();
  }

  /** Highlights a step or message as if the pointer were over it. */
  point(hit: Hit | null): void {
    if (JSON.stringify(hit) === JSON.stringify(this.#pointed)) return;
    this.#pointed = hit;
    this.#draw();
  }

  /** Zooms around the current step if it is visible, and otherwise around the centre. */
  zoom(factor: number): void {
    const { from, to } = this.#window;
    const place = this.#chart?.places[this.#at - 1] ?? from;
    const around = place > from && place < to ? place : (from + to) / 2;
    if (this.#chart !== null) this.#glideTo(zoomed(this.#chart, this.#width, this.#window, factor, around));
  }

  /** Shows the end of the run at once, enlarged by `factor`. */
  showEnd(factor: number): void {
    this.#zoom(factor, this.#window.to);
  }

  showWhole(): void {
    if (this.#chart !== null) this.#glideTo(fullWindow(this.#chart, this.#width));
  }

  /** Reloads the theme after the page's colours have changed. */
  recolour(): void {
    this.#theme = null;
    this.#draw();
  }

  close(): void {
    this.#ended.abort();
    this.#size.disconnect();
    cancelAnimationFrame(this.#frame);
  }

  #isWhole(chart: Chart): boolean {
    const { from, to } = fullWindow(chart, this.#width);
    return this.#window.from <= from && this.#window.to >= to;
  }

  #onResize(): void {
    const isWhole = this.#chart !== null && this.#isWhole(this.#chart);
    this.#width = this.#canvas.clientWidth;
    if (this.#chart !== null && isWhole) this.#window = fullWindow(this.#chart, this.#width);
    this.#draw();
  }

  /**
   * Pans and zooms smoothly to show the axis range `window`. Skips the animation if the user prefers reduced motion, or
   * if the old and new ranges do not overlap.
   */
  #glideTo(window: Window): void {
    const { from, to } = this.#seen;
    const isFollowed = window.from < to && window.to > from && !matchMedia('(prefers-reduced-motion: reduce)').matches;
    if (window !== this.#window) this.#start = isFollowed ? { window: { from, to }, sinceMs: performance.now() } : null;
    this.#window = window;
    this.#draw();
  }

  get #seen(): Window {
    if (this.#start === null) return this.#window;
    const { window, sinceMs } = this.#start;
    const left = Math.max(0, 1 - (performance.now() - sinceMs) / GLIDE_MS) ** 3;
    if (left === 0) this.#start = null;
    const { from, to } = this.#window;
    return { from: from + (window.from - from) * left, to: to + (window.to - to) * left };
  }

  /**
   * Shows the axis range `window` at once, without animation, so that the diagram keeps up with a drag or zoom gesture.
   */
  #follow(window: Window): void {
    this.#start = null;
    this.#window = window;
    this.#draw();
  }

  #draw(): void {
    if (this.#frame !== 0) return;
    this.#frame = requestAnimationFrame(() => {
      this.#frame = 0;
      this.#drawNow();
      if (this.#start !== null) this.#draw();
    });
  }

  #drawNow(): void {
    const view = this.#view;
    const canvas = this.#canvas.getContext('2d');
    if (this.#chart === null || canvas === null || view.width === 0) return;
    const density = devicePixelRatio;
    const [width, height] = [Math.round(view.width * density), Math.round(view.height * density)];
    if (this.#canvas.width !== width || this.#canvas.height !== height) {
      this.#canvas.width = width;
      this.#canvas.height = height;
    }
    canvas.setTransform(density, 0, 0, density, 0, 0);
    canvas.clearRect(0, 0, view.width, view.height);
    const ground = this.#stripBackground(this.#chart, view, width, height);
    canvas.drawImage(
      ground,
      0,
      height - STRIP * density,
      width,
      STRIP * density,
      0,
      view.height - STRIP,
      view.width,
      STRIP,
    );
    paint(canvas, draw(this.#chart, this.#annotations, this.#relations, view));
  }

  /**
   * Returns the overview strip's background. It is cached because it is the most expensive layer and does not change
   * during a gesture.
   */
  #stripBackground(chart: Chart, view: View, width: number, height: number): OffscreenCanvas {
    const drawn = [chart, view.theme, width, height, this.#annotations.odds === undefined];
    if (this.#background === null || drawn.some((each, index) => each !== this.#drawn[index])) {
      this.#background = new OffscreenCanvas(width, height);
      this.#drawn = drawn;
      const canvas = this.#background.getContext('2d');
      canvas?.scale(width / view.width, height / view.height);
      if (canvas !== null) paint(canvas, drawStripBackground(chart, this.#annotations, view));
    }
    return this.#background;
  }

  get #view(): View {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    this.#theme ??= themeOf((name) => colourOf(this.#canvas, name));
    return { width, height, ...this.#seen, at: this.#at, theme: this.#theme, pointed: this.#pointed };
  }

  #zoom(factor: number, around: number): void {
    if (this.#chart === null) return;
    this.#follow(zoomed(this.#chart, this.#width, this.#window, factor, around));
  }

  #move(pixels: number): void {
    if (this.#chart === null) return;
    const { scale } = computeFrame(this.#chart, this.#annotations, this.#view);
    this.#follow(moved(this.#chart, this.#width, this.#window, pixels / scale));
  }

  #placeAt(x: number): number {
    if (this.#chart === null) return 0;
    const { left, scale } = computeFrame(this.#chart, this.#annotations, this.#view);
    return this.#window.from + (x - left) / scale;
  }

  #onWheel(event: WheelEvent): void {
    event.preventDefault();
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    const unit = event.deltaMode === WheelEvent.DOM_DELTA_LINE ? 30 : 1;
    if (isSideways) this.#move((event.deltaX || event.deltaY) * unit);
    else this.#zoom(1.0015 ** (-event.deltaY * unit * (event.ctrlKey ? 5 : 1)), this.#placeAt(event.offsetX));
  }

  #onDown(event: PointerEvent): void {
    this.#canvas.setPointerCapture(event.pointerId);
    this.#pointers.set(event.pointerId, { x: event.offsetX, y: event.offsetY });
    if (this.#pointers.size > 1 || this.#chart === null) return;
    this.#dragged = 0;
    const { stripTop } = computeFrame(this.#chart, this.#annotations, this.#view);
    this.#isInStrip = stripTop !== null && event.offsetY > stripTop;
    if (this.#isInStrip) this.#centre(event.offsetX);
  }

  #onMove(event: PointerEvent): void {
    const before = this.#pointers.get(event.pointerId);
    const now = { x: event.offsetX, y: event.offsetY };
    if (before === undefined) {
      this.#onHover(this.#hit(now.x, now.y));
      return;
    }
    const [other] = [...this.#pointers].flatMap(([id, point]) => (id === event.pointerId ? [] : [point]));
    this.#pointers.set(event.pointerId, now);
    this.#dragged += Math.abs(now.x - before.x) + Math.abs(now.y - before.y);
    if (other !== undefined) {
      const [was, is] = [Math.abs(before.x - other.x), Math.abs(now.x - other.x)];
      if (was > 10 && is > 10) this.#zoom(is / was, this.#placeAt((now.x + other.x) / 2));
    } else if (this.#isInStrip) this.#centre(now.x);
    else this.#move(before.x - now.x);
  }

  #onUp(event: PointerEvent): void {
    this.#pointers.delete(event.pointerId);
    if (this.#dragged > 5 || this.#isInStrip) return;
    const hit = this.#hit(event.offsetX, event.offsetY);
    if (hit?.type === 'step') this.#events.onStep(hit.at);
    if (hit?.type === 'message') this.#events.onMessage(hit.message);
  }

  /**
   * Centres the diagram on the part of the run that the overview strip (the miniature of the whole run) shows at pixel
   * `x`.
   */
  #centre(x: number): void {
    if (this.#chart === null) return;
    const { left, right } = computeFrame(this.#chart, this.#annotations, this.#view);
    const whole = fullWindow(this.#chart, this.#width);
    const place = whole.from + ((x - left) / (right - left)) * (whole.to - whole.from);
    const { from, to } = this.#window;
    this.#follow(moved(this.#chart, this.#width, this.#window, place - (from + to) / 2));
  }

  #hit(x: number, y: number): Hit | null {
    if (this.#chart === null) return null;
    const view = this.#view;
    return hitAt(this.#chart, computeFrame(this.#chart, this.#annotations, view), view, x, y);
  }

  #onHover(hit: Hit | null): void {
    if (JSON.stringify(hit) === JSON.stringify(this.#pointed)) return;
    this.#pointed = hit;
    this.#canvas.style.cursor = hit === null ? 'grab' : 'pointer';
    this.#canvas.title = hit === null ? '' : this.#events.titleOf(hit);
    this.#draw();
  }
}

/** Resolves a CSS colour variable to `#rrggbb` under the current colour scheme. */
function colourOf(canvas: HTMLCanvasElement, name: string): string {
  const before = canvas.style.color;
  canvas.style.color = `var(--${name})`;
  const numbers = getComputedStyle(canvas).color.match(/\d+/g) ?? [];
  canvas.style.color = before;
  return `#${numbers
    .slice(0, 3)
    .map((each) => Number(each).toString(16).padStart(2, '0'))
    .join('')}`;
}
