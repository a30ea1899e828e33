/**
 * Serves a member's first page with the monitor's data: the cluster page, or the overview of a store without a cluster.
 * The cluster page draws each member as a timeline. The line is thick while the member is the leader. A cross marks
 * where it became unreachable, and the line is dotted from there.
 */

import { hash } from 'node:crypto';
import { renderPage } from '../../../kernel/html/page.ts';
import { Html, html } from '../../../kernel/html/template.ts';
import { NAVIGATION_STYLE, renderNavigation } from '../../api/console.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import { CLUSTER_STYLE, renderCluster } from '../../pages/cluster.ts';
import { ALLOW_WRITES, formatTime, NO_ICON, note, TABLE_STYLE } from '../../pages/elements.ts';
import { LIVE_STYLE, liveScript, liveStatus } from '../../pages/live-updates.ts';
import { type Activity, renderOverview } from '../../pages/overview.ts';
import type { DataProblems, FirstPage } from '../../pages/problems.ts';
import type { MemberConsole } from '../services/http/site.ts';
import type { HttpResponse } from '../transport/http/site.ts';
import type { Election, Monitor, Sample } from './monitor.ts';
import { SHARDS_STYLE, shardsSection } from './shards-section.ts';

const STYLE = `
body { max-width: 1000px; padding-top: 24px; font-variant-numeric: tabular-nums; }
h1 { font-size: 24px; }
h2 { color: var(--quiet); font-weight: 400; margin-top: 32px; }
ul { list-style: none; margin: 0; padding: 0; }
li { border-top: 1px solid var(--line); padding: 8px 0; }
dl { display: grid; grid-template-columns: repeat(4, 1fr); gap: 12px 8px; margin: 0; }
dt { color: var(--quiet); font-size: 13px; }
dd { margin: 0; white-space: nowrap; }
main > dl { grid-template-columns: repeat(auto-fit, minmax(96px, 1fr)); margin-top: 20px; padding: 12px 16px; border-radius: 6px; background: var(--raised); font-size: 18px; }
main > dl dd { white-space: normal; }
.lane { grid-column: 1 / -1; overflow: visible; }
.lane line { stroke: var(--line); stroke-width: 2; }
.lane .leader { stroke: var(--ink); stroke-width: 7; opacity: .4; }
.lane .down { stroke: var(--wrong); stroke-dasharray: 2 4; }
.lane text { fill: var(--wrong); font-weight: 700; text-anchor: middle; dominant-baseline: central; }
.lane path { fill: var(--blue); opacity: .45; }
.election { display: flex; flex-wrap: wrap; gap: 0 16px; justify-content: space-between; align-items: baseline; }
${LIVE_STYLE}${CLUSTER_STYLE}${SHARDS_STYLE}${NAVIGATION_STYLE}`;

/** Styles that make the overview look the same as in a mounted console. */
const OVERVIEW_STYLE = `${TABLE_STYLE}
h1 { margin-bottom: 12px; }
h2 { margin-top: 28px; }
main > dl { grid-template-columns: repeat(auto-fit, minmax(130px, 1fr)); margin: 12px 0; }
main a { text-decoration: none; }
th { color: var(--quiet); font-size: 13px; font-weight: 400; }
.data { font: 13px/1.5 ui-monospace, monospace; white-space: pre-wrap; overflow-wrap: anywhere; }
.escape { color: var(--purple); }
.empty { max-width: none; padding: 14px 16px; border-radius: 6px; background: var(--raised); }`;

const SCRIPT = liveScript({ intervalMsMin: 2_000, intervalMsMax: 2_000, timeoutMs: 6_000 });

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy': `default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${hash('sha256', SCRIPT, 'base64')}'; img-src data:; connect-src 'self'; frame-ancestors 'none'`,
};

const LOSS_REASONS: Readonly<Record<NonNullable<Election['loss']>['why'], string>> = {
  silence: 'stopped sending heartbeats',
  disconnected: 'disconnected',
  noQuorum: 'lost its quorum',
  outvoted: 'was preempted by a higher ballot',
  handedOver: 'transferred leadership',
  lagging: 'fell behind',
};

export function renderStatusPage(
  status: MemberStatus,
  monitor: Monitor,
  console: MemberConsole | undefined,
  data: DataProblems,
): HttpResponse {
  const isStandalone = console?.isStandalone ?? false;
  const { headline, content } = isStandalone
    ? renderOverview({ status, nowMs: Date.now(), data, activity: activityOf(monitor) })
    : renderMonitoredCluster(status, monitor, data);
  const lost = isStandalone
    ? 'The store is not responding, so this page is out of date.'
    : `${status.name} is not responding, so this page is out of date. Open another member's page.`;
  const { markup } = html`${console !== undefined && new Html(renderNavigation('Cluster', isStandalone))}
${console?.allowWrites === false && note(`Read-only. ${ALLOW_WRITES}`)}
${liveStatus(lost)}
<main>
${content}
</main>
<p class="quiet"><a href="metrics">metrics</a> · <a href="readyz?verbose">readiness</a> · <a href="version">version</a></p>
<script type="module">${new Html(SCRIPT)}</script>`;
  const body = NO_ICON + markup;
  const style = isStandalone ? STYLE + OVERVIEW_STYLE : STYLE;
  return { status: 200, headers: HEADERS, body: renderPage({ title: `${headline} · Coterie`, style, body }) };
}

function renderMonitoredCluster(status: MemberStatus, monitor: Monitor, data: DataProblems): FirstPage {
  const { samples, elections, sources } = monitor;
  const { overview } = sources.stats;
  const now = new Date();
  const peak = Math.max(0, ...samples.flatMap(loadReports).map(({ callsPerSecond }) => callsPerSecond));
  const { headline, content: cluster } = renderCluster({
    status,
    nowMs: now.getTime(),
    data,
    monitor: {
      ...activityOf(monitor),
      members: monitor.members,
      loads: samples.at(-1)?.members ?? new Map(),
      shards: overview !== null && shardsSection(overview, !sources.machine().auth.state.isEnabled),
      timeline: (name) => lane(name, samples, peak),
    },
  });
  const content = html`<p class="quiet">Coterie · cluster ${status.clusterId.toString(16)} · reported by <b>${status.name}</b> at ${formatTime(now)}</p>
${cluster}
<p class="quiet">Timelines cover the last ${samples.length} s. A thick line marks the leader, and a dotted line an unreachable member.
The blue area shows load (peak: ${peak} calls/s). ${status.groups ? 'Roles and elections refer to the core group.' : 'Lag is the number of revisions behind the most up-to-date member.'}</p>
<h2>Recent elections</h2>
<ul>${elections.length === 0 ? html`<li>None since this member started.</li>` : elections.toReversed().map(electionRow)}</ul>`;
  return { headline, content };
}

function activityOf({ samples, sources }: Monitor): Activity {
  const reports = samples.slice(-1).flatMap(loadReports);
  return {
    callsPerSecond: reports.reduce((sum, { callsPerSecond }) => sum + callsPerSecond, 0),
    keys: sources.stats.stats().keys,
    leases: sources.stats.leases,
    watchers: reports.reduce((sum, { watchers }) => sum + watchers, 0),
  };
}

/**
 * Draws a member's timeline. It bypasses the `html` tag, which would add thousands separators. That is safe because the
 * drawing holds only numbers.
 */
function lane(name: string, samples: readonly Sample[], peak: number): Html {
  const states = samples.map(({ members }) => members.get(name));
  const parts = states.map(
    (state, at) => state && (state === 'down' ? 'down' : samples[at]?.leader === name ? 'leader' : 'up'),
  );
  const begins = [...parts.keys()].filter((at) => parts[at] !== parts[at - 1]);
  const x = (at = samples.length): string => `${((100 * at) / samples.length).toFixed(2)}%`;
  const stretches = begins.map((at, index) => {
    const line = `<line class="${parts[at]}" x1="${x(at)}" x2="${x(begins[index + 1])}" y1="34" y2="34"/>`;
    return parts[at] === 'down' && at > 0 ? `${line}<text x="${x(at)}" y="34">✕</text>` : line;
  });
  const load = states.map((state) => `V${typeof state === 'object' ? -state.callsPerSecond : 0}h1`).join('');
  return new Html(`<svg class="lane" width="100%" height="38" aria-hidden="true">
<svg height="30" viewBox="0 ${-peak} ${samples.length} ${peak}" preserveAspectRatio="none"><path d="M0 0${load}V0"/></svg>${stretches.join('')}</svg>`);
}

function electionRow({ at, leader, round, loss }: Election): Html {
  const why = loss !== null && html`, after <b>${loss.before ?? ''}</b> ${LOSS_REASONS[loss.why]}`;
  return html`<li class="election"><span><b>${leader}</b> was elected in round ${String(round)}${why}</span> <span class="quiet">${formatTime(at)}</span></li>\n`;
}

function loadReports({ members }: Sample) {
  return [...members.values()].filter((state) => typeof state === 'object');
}
