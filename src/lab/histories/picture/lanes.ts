import { escapeHtml } from '../../../kernel/html/page.ts';

/** One operation or transaction on the timeline of `historyPage`. */
export interface Bar {
  readonly id: string;
  readonly client: string;
  readonly invokeAt: number;
  /** Completion time, or null if the outcome is unknown. */
  readonly completeAt: number | null;
  readonly label: string;
  readonly kind: 'read' | 'write' | 'aborted';
  readonly mark: BarMark | null;
}

/**
 * How a bar is highlighted:
 *
 * - `offending`: part of the violation.
 * - `concurrent`: concurrent with the illegal operation.
 * - `last`: among the last operations of the longest linearizable prefix.
 * - `aside`: in another partition than the violation, and drawn faded.
 */
export type BarMark = 'offending' | 'concurrent' | 'last' | 'aside';

export interface PlacedBar {
  readonly bar: Bar;
  readonly left: number;
  readonly width: number;
  /** Maximum width of the label in pixels: the distance to the next bar in the row. */
  labelWidth: number;
}

/** One client's bars. Bars that overlap go in separate rows. */
export interface Lane {
  readonly client: string;
  readonly rows: readonly (readonly PlacedBar[])[];
}

const WIDTH_PX_MIN = 4;

/** Lays out one lane per client, sorted by name with numeric collation. */
export function layOutLanes(bars: readonly Bar[], axis: TimeAxis): Lane[] {
  return [...Map.groupBy(bars, ({ client }) => client)]
    .sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }))
    .map(([client, own]) => ({ client, rows: rowsOf(own, axis) }));
}

function rowsOf(own: readonly Bar[], axis: TimeAxis): PlacedBar[][] {
  const inOrder = [...own].sort((a, b) => a.invokeAt - b.invokeAt);
  const rows: PlacedBar[][] = [];
  inOrder.forEach((bar, index) => {
    const left = axis.position(bar.invokeAt);
    const next = inOrder[index + 1];
    // An indeterminate operation has no completion, so its bar extends to the client's next invocation.
    const end = bar.completeAt ?? next?.invokeAt ?? null;
    const right = end === null ? axis.width : axis.position(end);
    const placed = { bar, left, width: Math.max(right - left, WIDTH_PX_MIN), labelWidth: axis.width - left };
    const row = rows.find((others) => {
      const last = others.at(-1);
      return last === undefined || last.left + last.width <= left + WIDTH_PX_MIN;
    });
    const last = row?.at(-1);
    if (last !== undefined) last.labelWidth = left - last.left - WIDTH_PX_MIN;
    if (row === undefined) rows.push([placed]);
    else row.push(placed);
  });
  return rows;
}

/**
 * Bounds on the pixel width of an operation of median duration. The time scale is chosen so that such an operation fits
 * its label. Periods with no invocation or completion are drawn no wider than that operation.
 */
const TYPICAL_PX_MIN = 64;
const TYPICAL_PX_MAX = 180;
const LETTER_PX = 6.7;
const TICK_EVERY_PX = 140;

export interface Tick {
  readonly at: number;
  readonly time: number;
}

/**
 * Maps times to pixels. The scale is linear, except that long gaps with no invocation or completion are compressed,
 * which keeps operations readable in long or sparse histories.
 */
export class TimeAxis {
  readonly width: number;
  readonly ticks: readonly Tick[];
  readonly #places = new Map<number, number>();

  constructor(bars: readonly Bar[]) {
    const times = bars.flatMap(({ invokeAt, completeAt }) => [invokeAt, completeAt ?? invokeAt]);
    const sorted = [...new Set(times)].sort((a, b) => a - b);
    const letters = median(bars.map(({ label }) => label.length));
    const typical = Math.min(TYPICAL_PX_MAX, Math.max(TYPICAL_PX_MIN, letters * LETTER_PX));
    const scale = typical / typicalLength(bars);
    const ticks: Tick[] = [];
    let place = 0;
    sorted.forEach((time, index) => {
      place += Math.min((time - (sorted[index - 1] ?? time)) * scale, typical);
      this.#places.set(time, place);
      if (place >= (ticks.at(-1)?.at ?? -TICK_EVERY_PX) + TICK_EVERY_PX) ticks.push({ at: place, time });
    });
    this.ticks = ticks;
    this.width = place + typical;
  }

  /** Returns the pixel offset of an invocation or completion time. Throws `RangeError` for any other time. */
  position(time: number): number {
    const place = this.#places.get(time);
    if (place === undefined)
      throw new RangeError(
        `cannot place time ${time} on the timeline: no operation is invoked or completes at that time`,
      );
    return place;
  }
}

function typicalLength(bars: readonly Bar[]): number {
  const lengths = bars.map(({ invokeAt, completeAt }) => (completeAt ?? invokeAt) - invokeAt);
  return median(lengths.filter((length) => length > 0));
}

function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? 1;
}

const AXIS_PX = 24;
const EXPANDED = { rowPx: 46, barAt: 17 };
const COMPACT = { rowPx: 22, barAt: 10 };

export interface DrawOptions {
  /** True to put labels below the bars. False to put them inside the bars, truncated to fit. */
  readonly isExpanded: boolean;
  /** Returns an SVG overlay, given the row height and the offset of a bar from the top of its row. */
  over(rowPx: number, barAt: number): string;
}

/** Renders the lanes as HTML. The client names stay fixed while the bars scroll. */
export function drawBars(lanes: readonly Lane[], axis: TimeAxis, { isExpanded, over }: DrawOptions): string {
  const { rowPx, barAt } = isExpanded ? EXPANDED : COMPACT;
  const height = rowPx * lanes.reduce((sum, { rows }) => sum + rows.length, 0);
  const names = lanes.map(
    ({ client, rows }) => `<div style="height:${rows.length * rowPx}px">${escapeHtml(client)}</div>`,
  );
  const ticks = axis.ticks.map(({ at, time }) => `<i style="left:${px(at)}px">${formatTime(time)}</i>`);
  const width = px(axis.width);
  const signs = ['circle', 'step'].map((kind) => {
    return `<marker id="${kind}" class="${kind}" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="8" markerHeight="8" markerUnits="userSpaceOnUse" orient="auto"><path d="M0 0L8 4L0 8z"/></marker>`;
  });
  const drawn = over(rowPx, barAt);
  const svg = `<svg width="${width}" height="${height}" style="top:${AXIS_PX}px"><defs>${signs.join('')}</defs>${drawn}</svg>`;
  return `<main class="${isExpanded ? 'roomy' : 'tight'}">
<nav><div class="corner">client</div>${names.join('')}</nav>
<section tabindex="0" aria-label="operations by client, over time"><div class="field" style="width:${width}px">
<div class="axis">${ticks.join('')}</div>
${lanes.map((lane) => renderLane(lane, isExpanded)).join('\n')}
${drawn === '' ? '' : svg}
</div></section>
</main>`;
}

function renderLane({ rows }: Lane, isExpanded: boolean): string {
  const drawn = rows.map((row) => `<div class="row">${row.map((bar) => renderBar(bar, isExpanded)).join('')}</div>`);
  return `<div class="lane">${drawn.join('')}</div>`;
}

function renderBar({ bar, left, width, labelWidth }: PlacedBar, isExpanded: boolean): string {
  const { id, client, invokeAt, completeAt, label, kind, mark } = bar;
  const classes = [kind, completeAt === null ? 'unknown' : '', mark ?? ''].filter((name) => name !== '').join(' ');
  const title = escapeHtml(`${label}\nclient ${client}, ${invokeAt} to ${completeAt ?? '?'}`);
  const place = `left:${px(left)}px;width:${px(width)}px`;
  // Omit the label if not even one letter fits.
  const text = labelWidth < 12 ? '' : `<span style="width:${px(labelWidth)}px">${escapeHtml(label)}</span>`;
  return `<a id="${escapeHtml(isExpanded ? id : `all-${id}`)}" class="${classes}" style="${place}" title="${title}">${text}</a>`;
}

function formatTime(time: number): string {
  return time.toLocaleString('en', { maximumFractionDigits: 2 });
}

export function px(length: number): string {
  return String(Math.round(length * 10) / 10);
}
