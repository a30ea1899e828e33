/** Draws the jobs that ended in each minute as stacked bars. Labels are HTML, so they keep their size on any screen. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { note } from '../pages/elements.ts';
import { MINUTE_MS, type Throughput } from '../recipes/queue/records/throughput.ts';

const HEIGHT = 100;
const MINUTE_WIDTH = 10;
/** Minimum height of a bar, so that one failure among thousands of completions is still visible. */
const BAR_HEIGHT_MIN = 3;

/** Renders a chart with its scale, and its numbers as text. */
export function throughputChart(throughput: Throughput): Content {
  const { minutes, startMs, isCut } = throughput;
  const first = minutes.findIndex((counts) => counts !== null);
  if (first < 0) return note('No throughput is recorded.');
  const scale = scaleOf(throughput);
  const { completed, failed } = sum(throughput);
  const gap = isCut ? 'Earlier minutes are not shown.' : 'Nothing is recorded before that.';
  return html`<figure class="chart"><figcaption><span class="completed">■</span> ${completed} completed <span class="wrong">■</span> ${failed} failed <span class="quiet">since ${clockTime(startMs + first * MINUTE_MS)} UTC. Each bar is one minute. ${first > 0 && gap}</span></figcaption>
<div class="scale" aria-hidden="true"><span>${scale}</span><span>0</span></div>${bars(throughput, scale)}
<div class="times" aria-hidden="true"><span>${clockTime(startMs)}</span><span>${clockTime(startMs + (minutes.length / 2) * MINUTE_MS)}</span><span>now</span></div></figure>`;
}

/** Renders a chart for a table cell. */
export function smallThroughputChart(throughput: Throughput): Content {
  if (throughput.minutes.every((counts) => counts === null)) return html`<span class="quiet">not recorded</span>`;
  const peak = peakOf(throughput);
  return html`<span class="spark">${bars(throughput, Math.max(1, peak))}</span> <span class="quiet">peak ${peak}/min</span>`;
}

function bars(throughput: Throughput, scale: number): Html {
  const { minutes, startMs } = throughput;
  const unknown = minutes.filter((counts) => counts === null).length;
  const heightOf = (jobs: number): number => (jobs === 0 ? 0 : Math.max(BAR_HEIGHT_MIN, (jobs / scale) * HEIGHT));
  const columns = minutes.map((counts, at) => {
    if (counts === null || counts.completed + counts.failed === 0) return null;
    const failed = heightOf(counts.failed);
    const completed = Math.min(heightOf(counts.completed), Math.max(BAR_HEIGHT_MIN, HEIGHT - failed));
    const bar = (kind: string, top: number, height: number): Content =>
      height > 0 && rectangle(kind, at * MINUTE_WIDTH + 1, HEIGHT - top, MINUTE_WIDTH - 2, height);
    return html`<g><title>${clockTime(startMs + at * MINUTE_MS)} UTC: ${counts.completed} completed, ${counts.failed} failed</title>${bar('wrong', failed, failed)}${bar('completed', failed + completed, completed)}</g>`;
  });
  const { completed, failed } = sum(throughput);
  const label = html`${completed} completed and ${failed} failed in the last ${minutes.length - unknown} min, at most ${peakOf(throughput)} per minute`;
  const shade =
    unknown > 0 &&
    html`<g><title>Not recorded</title>${rectangle('unknown', 0, 0, unknown * MINUTE_WIDTH, HEIGHT)}</g>`;
  return html`<svg role="img" aria-label="${label}" viewBox="0 0 ${String(minutes.length * MINUTE_WIDTH)} ${HEIGHT}" preserveAspectRatio="none">${shade}${columns}</svg>`;
}

function rectangle(kind: string, ...box: readonly number[]): Html {
  const [x = '', y = '', width = '', height = ''] = box.map((each) => each.toFixed(1));
  return html`<rect class="${kind}" x="${x}" y="${y}" width="${width}" height="${height}"/>`;
}

function sum({ minutes }: Throughput): { readonly completed: number; readonly failed: number } {
  const total = (kind: 'completed' | 'failed'): number => minutes.reduce((all, each) => all + (each?.[kind] ?? 0), 0);
  return { completed: total('completed'), failed: total('failed') };
}

function peakOf({ minutes }: Throughput): number {
  return Math.max(...minutes.map((counts) => (counts === null ? 0 : counts.completed + counts.failed)));
}

/** Rounds the peak up to one significant digit. */
function scaleOf(throughput: Throughput): number {
  const peak = Math.max(1, peakOf(throughput));
  const step = 10 ** (String(peak).length - 1);
  return Math.ceil(peak / step) * step;
}

function clockTime(timeMs: number): string {
  return new Date(timeMs).toISOString().slice(11, 16);
}
