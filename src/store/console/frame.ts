/** The document around every page: navigation, style, the script for live updates, and the security headers. */
import { hash } from 'node:crypto';
import { renderPage } from '../../kernel/html/page.ts';
import { type Content, Html, html } from '../../kernel/html/template.ts';
import { type ConsoleSection, NAVIGATION_STYLE, renderNavigation } from '../api/console.ts';
import { CLUSTER_STYLE } from '../pages/cluster.ts';
import { TABLE_STYLE } from '../pages/elements.ts';
import { link } from './html.ts';
import { QUEUE_STYLE } from './queue-style.ts';
import { escapeBytes, inline } from './text.ts';

export interface View {
  readonly title: string;
  /** The heading and search fields, which live updates leave alone. */
  readonly header: Content;
  readonly main: Content;
  /** Default: 200. */
  readonly status?: number;
  /** False for the response to a POST, which cannot be fetched again. Default: true. */
  readonly isLive?: boolean;
}

/** What surrounds a view. */
export interface Frame {
  readonly section: ConsoleSection;
  /** Says who is looking, and whether they may write. */
  readonly mode: Content;
  readonly notice: string | null;
  /** Whether the first page is an overview, and not the cluster page. */
  readonly hasOverview: boolean;
  /** Null outside a namespace. `leaveUrl` is null if the console is mounted on this one. */
  readonly namespace: { readonly prefix: Uint8Array; readonly leaveUrl: string | null } | null;
}

export interface ConsoleResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

const STYLE = `${NAVIGATION_STYLE}${CLUSTER_STYLE}
body { max-width: 1000px; padding-top: 24px; font-variant-numeric: tabular-nums; }
h1 { font-size: 24px; margin-bottom: 12px; }
h1 .data { font-size: 20px; }
h2 { color: var(--quiet); font-weight: 400; margin-top: 28px; }
a { text-decoration: none; }
main a:hover, header a:hover { text-decoration: underline; }
.namespace { display: flex; gap: 16px; justify-content: space-between; max-width: none; margin: 0 0 8px; padding: 8px 16px; border-left: 3px solid var(--blue); border-radius: 6px; background: var(--new); }
.namespace a { white-space: nowrap; }
.mode { display: flex; flex-wrap: wrap; gap: 0 8px; max-width: none; }
.mode label { margin-left: auto; }
.mode input { margin: 0; vertical-align: -2px; }
.data { font: 13px/1.5 ui-monospace, monospace; white-space: pre-wrap; overflow-wrap: anywhere; }
pre.data { max-height: 480px; padding: 10px 12px; border-radius: 6px; background: var(--raised); }
.escape { border-radius: 3px; background: var(--new); color: var(--purple); }
dl { display: grid; grid-template-columns: repeat(auto-fit, minmax(130px, 1fr)); gap: 12px 8px; margin: 12px 0; padding: 12px 16px; border-radius: 6px; background: var(--raised); }
dt, th { color: var(--quiet); font-size: 13px; font-weight: 400; }
dd { margin: 0; font-size: 18px; overflow-wrap: anywhere; }
${TABLE_STYLE}
tr:has(+ tr > [colspan]), tr:has(+ tr > [colspan]) td { border: 0; padding-bottom: 0; }
.crons table { table-layout: fixed; }
.crons th:nth-last-child(-n+2) { width: 80px; }
.crons td:not(:last-child) { white-space: normal; overflow-wrap: anywhere; }
form { display: inline-block; }
form[role=search] { display: flex; flex-wrap: wrap; gap: 8px; margin-bottom: 12px; }
[role=search] input { flex: 1 1 200px; min-width: 0; font-family: ui-monospace, monospace; }
[role=search] input, .actions input, button { padding: 5px 10px; border: 1px solid var(--line); border-radius: 6px; background: var(--paper); color: inherit; font-size: 13px; line-height: 1.5; }
button { background: var(--raised); font-family: inherit; cursor: pointer; }
button:hover { border-color: var(--blue); }
.chips { display: flex; flex-wrap: wrap; gap: 6px; align-items: baseline; max-width: none; }
.chips a { padding: 2px 10px; border: 1px solid var(--line); border-radius: 14px; }
.chips [aria-current] { border-color: var(--blue); background: var(--new); color: var(--ink); }
.job { padding: 12px 0; border-top: 1px solid var(--line); }
.job > div:first-child { display: flex; flex-wrap: wrap; gap: 4px 12px; align-items: baseline; }
.job p { margin: 4px 0; max-width: none; }
.actions { margin-left: auto; white-space: nowrap; }
summary { color: var(--quiet); font-size: 13px; }
.pager { display: flex; gap: 24px; margin-top: 12px; }
.empty, .notice { max-width: none; padding: 14px 16px; border-radius: 6px; background: var(--raised); }
.notice { padding: 8px 16px; background: var(--new); }
.edit { display: block; }
.edit textarea { width: 100%; margin-top: 12px; padding: 10px 12px; border: 1px solid var(--line); border-radius: 6px; background: var(--raised); color: inherit; resize: vertical; }
.edit button { margin-right: 12px; }
.diff { margin: 6px 0; padding: 4px 0; border-radius: 6px; background: var(--raised); }
.diff > * { display: block; position: relative; min-height: 1.5em; padding: 0 8px 0 22px; text-decoration: none; }
.diff del { background: color-mix(in srgb, var(--wrong) 16%, transparent); }
.diff ins { background: color-mix(in srgb, var(--green) 16%, transparent); }
.diff > ::before { position: absolute; left: 7px; }
.diff del::before { content: "−"; }
.diff ins::before { content: "+"; }
progress { width: 120px; vertical-align: -2px; accent-color: var(--blue); }
.lookup label { display: flex; flex: 1 1 200px; gap: 8px; align-items: baseline; min-width: 0; }
.lookup label input { flex-basis: 0; }
body:has(.entries .clipped) { max-width: 1400px; }
.entries { overflow-x: auto; }
@media (width > 700px) {
  .entries td:has(.data) { min-width: 0; white-space: nowrap; }
  .entries .data { white-space: pre; }
  .entries td:first-child { max-width: 340px; text-overflow: ellipsis; }
  .clipped { display: grid; grid-template-columns: minmax(90px, max-content); }
  .clipped > span { overflow: clip; text-overflow: ellipsis; }
}
${QUEUE_STYLE}
#lost:not([hidden]) ~ main { opacity: .45; }`;

/**
 * Live updates fetch the page again, so their cost is that of one page however fast the store changes, and the server
 * keeps nothing for a tab. A slow page is fetched less often. Nothing moves under a selection, the keyboard's focus or
 * a pointer that is about to click a button. The page then says how old it is. An answer that is not a page of the console,
 * such as an application's login page, counts as no answer.
 */
const SCRIPT = `
addEventListener('submit', (event) => {
  const question = event.target.dataset.confirm;
  if (question !== undefined && !confirm(question)) event.preventDefault();
});
const address = new URL(location.pathname + location.search, location.origin);
address.searchParams.delete('notice');
if (address.search !== location.search) history.replaceState(null, '', address.search || location.pathname);
const main = document.querySelector('main');
const lost = document.getElementById('lost');
const isPaused = () => document.hidden || !document.getElementById('live').checked || !getSelection().isCollapsed ||
  main.querySelector(':focus-visible, :active, button:hover') !== null;
let shown = main.innerHTML;
let shownAtMs = Date.now();
setInterval(() => {
  const seconds = Math.round((Date.now() - shownAtMs) / 1000);
  const age = seconds < 120 ? seconds + ' s' : Math.round(seconds / 60) + ' min';
  document.getElementById('age').textContent = seconds < 5 ? '' : 'Shown as of ' + age + ' ago';
}, 1000);
for (let tookMs = 0; ; ) {
  await new Promise((resolve) => setTimeout(resolve, Math.min(10000, Math.max(1000, 10 * tookMs))));
  if (isPaused()) continue;
  const startMs = performance.now();
  const text = await fetch(address, { signal: AbortSignal.timeout(15000) }).then((got) => got.text()).catch(() => '');
  tookMs = performance.now() - startMs;
  const next = new DOMParser().parseFromString(text, 'text/html').querySelector('#lost ~ main');
  lost.hidden = next !== null;
  if (next === null || (next.innerHTML !== shown && isPaused())) continue;
  shownAtMs = Date.now();
  if (next.innerHTML === shown) continue;
  shown = next.innerHTML;
  const opened = new Map([...main.querySelectorAll('details')].map((each) => [each.dataset.id, each.open]));
  for (const each of next.querySelectorAll('details')) each.open = opened.get(each.dataset.id) ?? each.open;
  const scrolled = [...main.querySelectorAll('pre, .entries')].map((each) => ({ top: each.scrollTop, left: each.scrollLeft }));
  main.replaceChildren(...next.childNodes);
  main.querySelectorAll('pre, .entries').forEach((each, at) => each.scrollTo(scrolled[at]));
}`;

/** Only the response to a POST has this script, so a link cannot start an action. */
const CONTINUE_SCRIPT = `document.querySelector('form[data-continue]')?.submit();`;

const [, FULL_STYLE = ''] = /<style>(.*)<\/style>/s.exec(renderPage({ title: '', style: STYLE, body: '' })) ?? [];
const allow = (source: string): string => `'sha256-${hash('sha256', source, 'base64')}'`;

export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': `default-src 'none'; style-src ${allow(FULL_STYLE)}; script-src ${allow(SCRIPT)} ${allow(CONTINUE_SCRIPT)}; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'`,
  'x-frame-options': 'DENY',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  // With `no-referrer`, a browser would send `Origin: null` with the console's own forms.
  'referrer-policy': 'same-origin',
};

export function renderView(view: View, { section, mode, notice, namespace, hasOverview }: Frame): ConsoleResponse {
  const { isLive = true } = view;
  const banner =
    namespace &&
    html`<p class="namespace"><span>Namespace <b>${inline(namespace.prefix)}</b></span> ${namespace.leaveUrl !== null && link(namespace.leaveUrl, 'Leave')}</p>`;
  const title = [view.title, ...(namespace === null ? [] : [escapeBytes(namespace.prefix)]), 'Coterie'].join(' · ');
  const { markup } = html`${banner}${new Html(renderNavigation(section, hasOverview))}
<p class="quiet mode"><span>${mode}</span> ${isLive && html`<span id="age" class="wrong"></span> <label><input type="checkbox" id="live" checked> Live updates</label>`}</p>
<p id="lost" class="wrong" role="alert" hidden>✕ The server is not responding, so this page is out of date.</p>
${notice !== null && html`<p class="notice" role="status">${notice}</p>`}
<header>${view.header}</header>
<main>${view.main}</main>`;
  const body = `${markup}\n<script type="module">${isLive ? SCRIPT : CONTINUE_SCRIPT}</script>`;
  return {
    status: view.status ?? 200,
    headers: { ...SECURITY_HEADERS, 'content-type': 'text/html; charset=utf-8' },
    body: renderPage({ title, style: STYLE, body }),
  };
}
