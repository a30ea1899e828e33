import { formatDuration } from '../../../kernel/duration.ts';
import { escapeHtml, renderPage } from '../../../kernel/html/page.ts';
import { logarithm } from '../../../kernel/logarithm.ts';
import { counted, grouped } from '../../../runtimes/check/counted.ts';
import { DAY_MS } from './failures.ts';
import { FAILURES } from './scenario.ts';
import type { KindSummary, YearSummary } from './summary.ts';
import { formatDowntime, textReport } from './text-report.ts';
import type { Year } from './year.ts';

const TICKS_MAX = 12;

/** Ticks of the outage chart's duration axis, from bottom to top. */
const LENGTHS = [
  [1000, '1 s'],
  [10_000, '10 s'],
  [60_000, '1 min'],
  [600_000, '10 min'],
  [3_600_000, '1 h'],
  [36_000_000, '10 h'],
  [10 * DAY_MS, '10 days'],
  [400 * DAY_MS, '400 days'],
] as const;

/** Renders a self-contained HTML report of a year: the verdict, a chart of outages, and a timeline of failures. */
export function htmlReport(year: Year, summary: YearSummary): string {
  const { scenario, seed, endMs } = year;
  const { failure, groups, longest, availability } = summary;
  const [kind, sign, verdict] =
    failure === null
      ? ['right', '✓', `${grouped(summary.lostWrites)} acknowledged writes were lost`]
      : ['wrong', '✕', `the store violates ${failure.property}`];
  const overview =
    longest === null
      ? 'No failure caused an outage.'
      : `Mean availability per group was ${(100 * availability.mean).toFixed(4)}%; the longest outage lasted
${formatDowntime(longest.toMs - longest.fromMs)}, on day ${dayOf(longest.fromMs)} (${FAILURES[longest.cause]}).`;
  const about = scenario.about.charAt(0).toUpperCase() + scenario.about.slice(1);
  const failed = summary.kinds.filter(({ incidents }) => incidents > 0).sort((a, b) => b.downMs - a.downMs);
  const body = `<h1><span class="${kind}">${sign}</span> ${escapeHtml(about)}: ${escapeHtml(verdict)}</h1>
<p>${escapeHtml(failure === null ? overview : failure.what)}</p>
<h2>Outages of ${counted(groups.length, 'group')}, by duration</h2>
${outages(year, summary)}
<h2>Failures, and the outages they caused</h2>
${failed.map((each) => lane(year, each)).join('\n')}
<div class="lane"><span></span>${axis(endMs)}<span></span></div>
<p class="quiet">An outage lasts from a failure until the group acknowledges a write, if that takes longer than
${formatDuration(scenario.clients.slowMs, 1)}. Failures are sorted by total downtime. Seed ${seed}.</p>
<details><summary>All numbers</summary><pre>${escapeHtml(textReport(year, summary))}</pre></details>`;
  return renderPage({ title: scenario.about, style: STYLE, body });
}

/** Draws a scatter plot of the outages: start time against duration, on a logarithmic scale. */
function outages({ endMs }: Year, { groups, longest }: YearSummary): string {
  const longestMs = longest === null ? 0 : longest.toMs - longest.fromMs;
  const above = LENGTHS.findIndex(([ms]) => ms >= longestMs);
  const shown = LENGTHS.slice(0, Math.max(above, 3) + 1);
  const [topMs] = shown.at(-1) ?? LENGTHS[3];
  const up = (ms: number): number => 100 - (100 * logarithm(Math.max(ms, 1000) / 1000)) / logarithm(topMs / 1000);
  const dots = groups.flatMap((group) => {
    return group.outages.map(({ fromMs, toMs }) => `M${along(fromMs, endMs)} ${round(up(toMs - fromMs))}h0`);
  });
  const lines = shown.map(([ms]) => `M0 ${round(up(ms))}H1000`).join('');
  const names = shown.map(([ms, name]) => `<i style="top:${round(up(ms))}%">${name}</i>`).join('');
  return `<div class="outages"><div class="lengths">${names}</div>
<svg viewBox="0 0 1000 100" preserveAspectRatio="none" role="img" aria-label="outages over time, by duration">
<path class="line" d="${lines}"/><path class="dots${dots.length > 2000 ? ' many' : ''}" d="${dots.join('')}"/></svg>
${axis(endMs)}</div>`;
}

/** Draws the timeline of one kind of failure, with a bar for each incident. */
function lane({ endMs, incidents }: Year, { kind, outages: count, downMs }: KindSummary): string {
  const own = incidents.filter((incident) => incident.kind === kind);
  const d = own.map(({ fromMs, toMs }) => {
    return `M${along(fromMs, endMs)} 2v6h${along(toMs - fromMs, endMs)}v-6z`;
  });
  const impact =
    count === 0 ? 'no outage' : `${count === 1 ? '1 outage' : `${grouped(count)} outages`}, ${formatDowntime(downMs)}`;
  return `<div class="lane${count === 0 ? ' harmless' : ''}"><span>${FAILURES[kind]} <small>× ${grouped(own.length)}</small></span>
<svg viewBox="0 0 1000 10" preserveAspectRatio="none"><path${own.length > 200 ? ' class="many"' : ''} d="${d.join('')}"/></svg><span>${impact}</span></div>`;
}

function axis(endMs: number): string {
  const days = endMs / DAY_MS;
  const every = [1, 2, 5, 10, 30].find((step) => days / step <= TICKS_MAX) ?? 60;
  const ticks = Array.from({ length: Math.ceil((0.97 * days) / every) }, (_, index) => {
    return `<i style="left:${round((100 * index * every) / days)}%">day ${index * every + 1}</i>`;
  });
  return `<div class="days">${ticks.join('')}</div>`;
}

function dayOf(ms: number): number {
  return Math.floor(ms / DAY_MS) + 1;
}

function along(ms: number, endMs: number): number {
  return round((1000 * ms) / endMs);
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

const STYLE = `
h1 span { font-size: 24px; }
svg { display: block; width: 100%; overflow: visible; }
path { fill: none; vector-effect: non-scaling-stroke; }
.outages { display: grid; grid-template-columns: 60px 1fr; max-width: 1100px; }
.outages svg { height: 220px; }
.outages .line { stroke: var(--line); stroke-width: 1; }
.outages .dots { stroke: var(--wrong); stroke-width: 6; stroke-linecap: round; stroke-opacity: 0.7; }
.outages .many { stroke-width: 4; stroke-opacity: 0.45; }
.lengths { position: relative; font-size: 12px; color: var(--quiet); }
.lengths i { position: absolute; right: 8px; transform: translateY(-50%); font-style: normal; white-space: nowrap; }
.days { position: relative; grid-column: 2; height: 22px; font-size: 12px; color: var(--quiet); }
.days i { position: absolute; top: 2px; padding-left: 4px; border-left: 1px solid var(--quiet); font-style: normal; white-space: nowrap; }
.lane { display: grid; grid-template-columns: 230px 1fr 160px; gap: 12px; align-items: center; max-width: 1330px; font-size: 13px; }
.lane svg { height: 22px; border-bottom: 1px solid var(--line); }
.lane path { fill: var(--ink); stroke: var(--ink); stroke-width: 1.5; }
.lane .many { fill: none; stroke: var(--quiet); stroke-width: 1; stroke-opacity: 0.15; }
.lane small, .harmless { color: var(--quiet); }
@media (width < 700px) {
  .lane { grid-template-columns: 1fr auto; gap: 0 8px; margin-top: 4px; }
  .lane svg, .lane .days { grid-column: 1 / 3; grid-row: 2; }
  .days i:nth-child(3n + 2), .days i:nth-child(3n) { display: none; }
}
`;
