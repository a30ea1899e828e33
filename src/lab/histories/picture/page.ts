import { escapeHtml, renderPage } from '../../../kernel/html/page.ts';
import { pluralize } from '../../../kernel/text/pluralize.ts';
import { type Bar, drawBars, type Lane, layOutLanes, px, TimeAxis } from './lanes.ts';
import { drawInstants, drawProof, type Proof, stepsDrawn } from './proof.ts';
import { SCRIPT, STYLE } from './style.ts';

export type { Bar, BarMark } from './lanes.ts';
export type { Proof } from './proof.ts';

/** The content that `historyPage` renders. */
export interface Page {
  readonly title: string;
  readonly verdict: 'holds' | 'violated' | 'unknown';
  /** The plain-text report. Its first line becomes the page's heading. */
  readonly text: string;
  readonly bars: readonly Bar[];
  readonly proof?: Proof;
}

/** Maximum number of bars in the detailed view, which has labels below the bars and the proof drawn between them. */
const EXPANDED_BARS_MAX = 40;
const SIGNS = { holds: ['right', '✓'], violated: ['wrong', '✕'], unknown: ['quiet', '?'] } as const;
const NO_PROOF: Proof = { conclusion: '', orders: [], stuck: null, steps: [] };

/**
 * Renders a history as a self-contained HTML page: the verdict, its proof, and a timeline with one lane per client and
 * one bar per operation. With more than 40 operations, the page shows those involved in the violation first and the
 * full history below.
 */
export function historyPage({ title, verdict, text, bars, proof = NO_PROOF }: Page): string {
  const [kind, sign] = SIGNS[verdict];
  const [headline = '', ...more] = text.split('\n');
  const inSteps = new Set(stepsDrawn(proof).flatMap(({ from, to }) => [from, to]));
  const concerned = bars.filter(({ id, mark }) => {
    return inSteps.size > 0 ? inSteps.has(id) : mark !== null && mark !== 'aside';
  });
  const isSmall = bars.length <= EXPANDED_BARS_MAX;
  const first = isSmall ? bars : concerned.slice(0, EXPANDED_BARS_MAX);
  const clients = new Set(bars.map(({ client }) => client)).size;
  const all = `${pluralize(bars.length, 'operation')} by ${pluralize(clients, 'client')}`;
  const body = `<h1><span class="${kind}">${sign}</span> ${escapeHtml(title)}: ${escapeHtml(headline.replace(/:$/, ''))}</h1>
<p>${linked(escapeHtml(proof.conclusion))}</p>
${first.length === 0 ? '' : picture(first, proof)}
${renderSteps(proof)}${renderLegend(first, proof)}
${isSmall ? '' : `<h2>All ${all}</h2>\n${overview(bars, proof)}`}
${more.length === 0 ? '' : `<details${proof.steps.length === 0 ? ' open' : ''}><summary>Text report</summary><pre>${linked(escapeHtml(more.join('\n')))}</pre></details>`}
<script>${SCRIPT}</script>`;
  return renderPage({ title: `${title}: ${verdict}`, style: STYLE, body });
}

function picture(bars: readonly Bar[], proof: Proof): string {
  const axis = new TimeAxis(bars);
  const lanes = layOutLanes(bars, axis);
  return drawBars(lanes, axis, { isExpanded: true, over: (rowPx, barAt) => drawProof(proof, lanes, rowPx, barAt) });
}

/** Renders the full history as a scrollable timeline with a minimap above it. */
function overview(bars: readonly Bar[], proof: Proof): string {
  const axis = new TimeAxis(bars);
  const lanes = layOutLanes(bars, axis);
  const over = (rowPx: number, barAt: number): string => drawInstants(proof, lanes, rowPx, barAt);
  return `${strip(lanes, axis)}\n${drawBars(lanes, axis, { isExpanded: false, over })}`;
}

/** Renders the minimap. Offending operations get full-height markers so that they stand out. */
function strip(lanes: readonly Lane[], axis: TimeAxis): string {
  const rows = lanes.flatMap((lane) => lane.rows);
  const strokes = rows.map((row, index) =>
    row.map(({ left, width }) => `M${px(left)} ${index + 0.5}h${px(width)}`).join(''),
  );
  const offending = rows.flat().filter(({ bar }) => bar.mark === 'offending');
  const posts = offending.map(({ left, width }) => `M${px(left + width / 2)} 0v${rows.length}`);
  return `<svg class="overview" viewBox="0 0 ${px(axis.width)} ${rows.length}" preserveAspectRatio="none">
<path class="all" d="${strokes.join('')}"/><path class="posts" d="${posts.join('')}"/><rect class="window" height="${rows.length}"/>
</svg>`;
}

function renderSteps(proof: Proof): string {
  const steps = stepsDrawn(proof);
  if (steps.length === 0) return '';
  return `<ol>${steps.map(({ why }) => `<li>${linked(escapeHtml(why))}</li>`).join('')}</ol>\n`;
}

/** Renders a legend of the styles that the page uses. */
function renderLegend(bars: readonly Bar[], { orders }: Proof): string {
  const signs: readonly (readonly [occurs: boolean, className: string, text: string])[] = [
    [bars.some(({ kind }) => kind === 'read'), 'read', 'reads'],
    [bars.some(({ kind }) => kind === 'write'), 'write', 'writes'],
    [bars.some(({ kind }) => kind === 'aborted'), 'aborted', 'aborted'],
    [bars.some(({ completeAt }) => completeAt === null), 'write unknown', 'outcome unknown'],
    [bars.some(({ mark }) => mark === 'offending'), 'read offending', 'part of the violation'],
    [bars.some(({ mark }) => mark === 'concurrent'), 'read concurrent', 'concurrent with the illegal operation'],
  ];
  const dot = bars.length === 0 ? '<i class="instant"></i>' : '<i class="dot">1</i>';
  const shown = signs
    .filter(([occurs]) => occurs)
    .map(([, name, text]) => `<span><i class="${name}"></i>${text}</span>`);
  if (orders.length > 0)
    shown.push(`<span>${dot}linearization points, in order${orders.length > 1 ? ' (per key)' : ''}</span>`);
  return `<p class="legend quiet">${shown.join(' ')} <span>Time runs left to right, in the history’s own units.</span></p>`;
}

/** Turns transaction names such as `T3` into links to their bars. */
function linked(text: string): string {
  return text.replaceAll(/\bT\d+\b/g, (name) => `<a href="#${name}">${name}</a>`);
}
