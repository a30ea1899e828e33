/**
 * Renders the cluster's status page. Each member is drawn as a timeline. The line is thick while the member is the
 * leader. A cross marks where it became unreachable, and the line is dotted from there.
 */
import { hash } from 'node:crypto';
import { escapeHtml, renderPage } from '../../../kernel/html/page.ts';
import {
  CORRUPTION_ADVICE,
  describeCorruption,
  describeExpiry,
  describeHistory,
  describeRetention,
  expiresSoon,
  expiryDate,
  isQuarantinedMember,
  RENEWAL_ADVICE,
} from '../../api/calls/member-warnings.ts';
import { NAVIGATION_STYLE, renderNavigation } from '../../api/console.ts';
import type { MemberDescription, MemberStatus } from '../../api/member-status.ts';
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
.member { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(100%, 340px), 1fr)); gap: 8px; padding: 14px 0; overflow-wrap: anywhere; }
.node { display: inline-block; min-width: 42px; margin-right: 6px; padding: 3px 12px; border: 1.5px solid var(--quiet); border-radius: 16px; text-align: center; }
.leader .node { border-color: var(--blue); background: var(--new); }
.down .node { border-style: dashed; color: var(--quiet); }
.lane { grid-column: 1 / -1; overflow: visible; }
.lane line { stroke: var(--line); stroke-width: 2; }
.lane .leader { stroke: var(--ink); stroke-width: 7; opacity: .4; }
.lane .down { stroke: var(--wrong); stroke-dasharray: 2 4; }
.lane text { fill: var(--wrong); font-weight: 700; text-anchor: middle; dominant-baseline: central; }
.lane path { fill: var(--blue); opacity: .45; }
.details { grid-column: 1 / -1; max-width: none; margin: 0; font-size: 13px; }
.warning { max-width: none; padding: 8px 12px; border-left: 3px solid var(--wrong); background: var(--raised); }
.election { display: flex; flex-wrap: wrap; gap: 0 16px; justify-content: space-between; align-items: baseline; }
#lost:not([hidden]) + main { opacity: .45; }
${SHARDS_STYLE}${NAVIGATION_STYLE}`;

/**
 * Refreshes the page every two seconds, unless it is hidden or text is selected. Shows a warning when the member stops
 * responding.
 */
const SCRIPT = `
for (;;) {
  await new Promise((resolve) => setTimeout(resolve, 2000));
  if (document.hidden || !getSelection().isCollapsed) continue;
  const text = await fetch(location.origin + location.pathname, { signal: AbortSignal.timeout(4000) }).then((got) => got.text()).catch(() => '');
  const next = new DOMParser().parseFromString(text, 'text/html');
  const main = next.querySelector('main');
  document.getElementById('lost').hidden = main !== null;
  document.title = next.title || 'Unreachable · Coterie';
  if (main !== null) document.querySelector('main').replaceWith(main);
}`;

const HEADERS = {
  'content-type': 'text/html; charset=utf-8',
  'content-security-policy': `default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${hash('sha256', SCRIPT, 'base64')}'; connect-src 'self'; frame-ancestors 'none'`,
};

const LOSS_REASONS: Readonly<Record<NonNullable<Election['loss']>['why'], string>> = {
  silence: 'stopped sending heartbeats',
  disconnected: 'disconnected',
  noQuorum: 'lost its quorum',
  outvoted: 'was preempted by a higher ballot',
  handedOver: 'transferred leadership',
  lagging: 'fell behind',
};

const RETENTION_ADVICE = `Unless programs read old revisions, set a retention period on every member:
<code>--keep-history 1h</code> for a server, or <code>keepHistory: '1h'</code> for <code>open()</code>.`;

const NUMBER = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export function renderStatusPage(status: MemberStatus, monitor: Monitor, hasConsole: boolean): HttpResponse {
  const { samples, elections, sources } = monitor;
  const { headline, advice } = summarize(status, samples.at(-1));
  const peak = Math.max(0, ...samples.flatMap(loadReports).map(({ callsPerSecond }) => callsPerSecond));
  const body = `${hasConsole ? renderNavigation('Cluster') : ''}
<p id="lost" class="wrong" role="alert" hidden>✕ ${escapeHtml(status.name)} is not responding, so this page is out of date. Open another member's page.</p>
<main>
<p class="quiet">Coterie · cluster ${status.clusterId.toString(16)} · reported by <b>${escapeHtml(status.name)}</b> at ${formatTime(new Date())}</p>
${advice === null ? `<h1><span class="right">✓</span> ${escapeHtml(headline)}</h1>` : `<h1 class="wrong">✕ ${escapeHtml(headline)}</h1><p>${advice}</p>`}
${warnings(status, samples.at(-1))}
${totals(status, monitor)}
${sources.stats.overview === null ? '' : shardsSection(sources.stats.overview, !sources.machine().auth.state.isEnabled)}
<h2>Members</h2>
<ul>${status.members.map((member) => memberRow(member, status, samples, peak)).join('\n')}</ul>
<p class="quiet">Timelines cover the last ${samples.length} s. A thick line marks the leader, and a dotted line an unreachable member.
The blue area shows load (peak: ${NUMBER.format(peak)} calls/s). ${status.groups ? 'Roles and elections refer to the core group.' : 'Lag is the number of revisions behind the most up-to-date member.'}</p>
<h2>Recent elections</h2>
<ul>${elections.toReversed().map(electionRow).join('\n') || '<li>None since this member started.</li>'}</ul>
</main>
<p class="quiet"><a href="metrics">metrics</a> · <a href="readyz?verbose">readiness</a> · <a href="version">version</a></p>
<script type="module">${SCRIPT}</script>`;
  return { status: 200, headers: HEADERS, body: renderPage({ title: `${headline} · Coterie`, style: STYLE, body }) };
}

/**
 * Returns a headline for the most serious problem, with advice as HTML. The advice is null if the cluster is healthy.
 */
function summarize(status: MemberStatus, now: Sample | undefined): { headline: string; advice: string | null } {
  const { leader, members, isFull, groups, leaderlessGroups } = status;
  const corruption = describeCorruption(status);
  if (corruption !== null)
    return { headline: 'Replicas differ', advice: escapeHtml(`CORRUPT alarm: ${corruption}. ${CORRUPTION_ADVICE}`) };
  const down = members.filter(({ name }) => now?.members.get(name) === 'down');
  const voters = members.filter(({ learner }) => !learner);
  const quorum = `${Math.floor(voters.length / 2) + 1} of the ${voters.length} voters`;
  if (leader === null)
    return {
      headline: 'No leader',
      advice: `This member cannot accept writes until ${quorum} are running and can reach each other.`,
    };
  if (leaderlessGroups)
    return {
      headline: `No leader in ${leaderlessGroups} of ${groups} groups`,
      advice:
        'The keys of these groups are unavailable until a majority of their replicas are running and can reach each other.',
    };
  if (isFull)
    return {
      headline: 'The store is full',
      advice:
        'Writes are rejected. Delete keys and compact, free disk space, or raise the quota. Then check <code>coterie alarm list</code>.',
    };
  if (down.length === 0)
    return {
      headline: groups ? `All ${groups} groups have leaders` : `Healthy: ${leader} is the leader`,
      advice: null,
    };
  const names = down.map(({ name }) => name).join(', ');
  return {
    headline: `${names} ${down.length === 1 ? 'is' : 'are'} unreachable`,
    advice: `${escapeHtml(leader)} is the leader. The store stays available while ${quorum} are up. Restart ${escapeHtml(names)}, or see <code>coterie member replace --help</code>.`,
  };
}

/** Lists what needs attention although the cluster works: too much history, and certificates that expire soon. */
function warnings(status: MemberStatus, now: Sample | undefined): string {
  const nowMs = Date.now();
  const warning = (what: string, advice: string): string =>
    `<p class="warning"><b>${escapeHtml(what.charAt(0).toUpperCase() + what.slice(1))}.</b> ${advice}</p>`;
  const leader = status.leader === null ? undefined : now?.members.get(status.leader);
  const leaderCompacts = typeof leader === 'object' && leader.details?.hasRetention;
  const history = status.isMostlyHistory && !leaderCompacts ? warning(describeHistory(status), RETENTION_ADVICE) : '';
  const expiring = status.members.flatMap(({ name }) => {
    const soon = (detailsOf(name, status, now)?.certificates ?? []).filter((each) => expiresSoon(each, nowMs));
    return soon.map((certificate) => ({ name, ...certificate }));
  });
  const [first] = expiring.sort((a, b) => a.expiresAtMs - b.expiresAtMs);
  if (first === undefined) return history;
  const others = expiring.length > 1 ? `Certificates that need renewal: ${expiring.length}, marked below. ` : '';
  return history + warning(describeExpiry(first.name, first, nowMs), others + RENEWAL_ADVICE);
}

/** Returns undefined for a member that is unreachable or runs release 0.2. */
function detailsOf(
  name: string,
  status: MemberStatus,
  now: Sample | undefined,
): Pick<MemberStatus, 'version' | 'certificates'> | undefined {
  if (name === status.name) return status;
  const state = now?.members.get(name);
  return typeof state === 'object' ? state.details : undefined;
}

function detailsRow(name: string, status: MemberStatus, now: Sample | undefined): string {
  const details = detailsOf(name, status, now);
  if (details === undefined && typeof now?.members.get(name) !== 'object') return '';
  const certificates = (details?.certificates ?? []).map((certificate) => {
    const text = `${certificate.kind === 'ca' ? 'CA' : certificate.kind} certificate until ${expiryDate(certificate)}`;
    return expiresSoon(certificate, Date.now()) ? `<b class="wrong">${text}</b>` : text;
  });
  const parts = [`version ${escapeHtml(details?.version ?? '0.2 or older')}`, ...certificates];
  return `<p class="details quiet">${parts.join(' · ')}</p>`;
}

function totals(
  { revision, storageBytes, storageBytesInUse, historyBytes = 0, keepHistory, groups }: MemberStatus,
  { samples, sources }: Monitor,
): string {
  const reports = samples.slice(-1).flatMap(loadReports);
  return figures({
    'calls/s': reports.reduce((sum, { callsPerSecond }) => sum + callsPerSecond, 0),
    revision,
    keys: sources.stats.stats().keys,
    size: `${NUMBER.format((groups ? storageBytesInUse : storageBytes) / 1e6)} MB`,
    history: `${NUMBER.format(historyBytes / 1e6)} MB`,
    ...(keepHistory && { retention: describeRetention(keepHistory).replace('revisions', 'rev.') }),
    ...(groups ? { groups } : { leases: sources.machine().leases.size }),
    watchers: reports.reduce((sum, { watchers }) => sum + watchers, 0),
  });
}

function memberRow(
  { name, learner, clientAddress }: MemberDescription,
  status: MemberStatus,
  samples: readonly Sample[],
  peak: number,
): string {
  const state = samples.at(-1)?.members.get(name);
  const voterRole = name === status.leader ? 'leader' : status.leader === null ? 'voter' : 'follower';
  const role = state === 'down' ? 'down' : learner ? 'learner' : voterRole;
  const furthest = Math.max(
    ...samples
      .slice(-1)
      .flatMap(loadReports)
      .map(({ revision }) => revision),
  );
  const described =
    typeof state === 'object' &&
    figures({
      ...(!status.groups && { lag: furthest - state.revision }),
      'calls/s': state.callsPerSecond,
      watchers: state.watchers,
      'round trip': name === status.name ? 'local' : `${NUMBER.format(state.roundTripMs)} ms`,
    });
  const trouble = role === 'down' ? 'unreachable' : isQuarantinedMember(status, name) && 'quarantined';
  const word = trouble === false ? role : `<span class="wrong">${trouble}</span>`;
  const where = `${escapeHtml(clientAddress)}${state === 'connected' ? ' · older version, no statistics' : ''}`;
  return `<li class="member ${role}"><div><b class="node">${escapeHtml(name)}</b> ${word} <span class="quiet">${where && `· ${where}`}</span></div>
${described || ''}${detailsRow(name, status, samples.at(-1))}${lane(name, samples, peak)}</li>`;
}

function lane(name: string, samples: readonly Sample[], peak: number): string {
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
  return `<svg class="lane" width="100%" height="38" aria-hidden="true">
<svg height="30" viewBox="0 ${-peak} ${samples.length} ${peak}" preserveAspectRatio="none"><path d="M0 0${load}V0"/></svg>${stretches.join('')}</svg>`;
}

function electionRow({ at, leader, round, loss }: Election): string {
  const why = loss === null ? '' : `, after <b>${escapeHtml(loss.before ?? '')}</b> ${LOSS_REASONS[loss.why]}`;
  return `<li class="election"><span><b>${escapeHtml(leader)}</b> was elected in round ${round}${why}</span> <span class="quiet">${formatTime(at)}</span></li>`;
}

function figures(all: Readonly<Record<string, number | string>>): string {
  const shown = (value: number | string): string => (typeof value === 'number' ? NUMBER.format(value) : value);
  const each = Object.entries(all).map(([name, value]) => `<div><dt>${name}</dt><dd>${shown(value)}</dd></div>`);
  return `<dl>${each.join('')}</dl>`;
}

function loadReports({ members }: Sample) {
  return [...members.values()].filter((state) => typeof state === 'object');
}

function formatTime(at: Date): string {
  return `${at.toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}
