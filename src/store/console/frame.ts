/** The document around every page: navigation, style, scripts, and the security headers. */

import { hash } from 'node:crypto';
import { renderPage } from '../../kernel/html/page.ts';
import { type Content, Html, html } from '../../kernel/html/template.ts';
import { CONSOLE_BODY_BYTES_MAX, type ConsoleSection, NAVIGATION_STYLE, renderNavigation } from '../api/console.ts';
import { CLUSTER_STYLE } from '../pages/cluster.ts';
import { NO_ICON, TABLE_STYLE } from '../pages/elements.ts';
import { LIVE_STYLE, liveScript, liveStatus } from '../pages/live-updates.ts';
import { TOO_LARGE } from './form.ts';
import { link } from './html.ts';
import { NOTICE_PARAMETERS } from './notices.ts';
import { QUEUE_STYLE } from './queue-style.ts';
import { escapeBytes, inline } from './text.ts';

export interface View {
  readonly title: string;
  /** The heading and search fields, which live updates do not replace. */
  readonly header: Content;
  readonly main: Content;
  /** Default: 200. */
  readonly status?: number;
  /**
   * Whether the page refreshes itself. False for the response to a POST, which cannot be fetched again. Default: true.
   */
  readonly isLive?: boolean;
}

/** The parts of a page around its view: navigation, user, notice and namespace banner. */
export interface Frame {
  readonly section: ConsoleSection;
  /** Shows the current user, and whether writes are allowed. */
  readonly mode: Content;
  /** The notice about the previous action, or false if there is none. */
  readonly notice: Content;
  /** Whether the first page is an overview, and not the cluster page. */
  readonly hasOverview: boolean;
  /** The current namespace, or null outside one. `leaveUrl` is null if the console is mounted on this namespace. */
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
.crons th:nth-last-child(2) { width: 80px; }
.crons th:last-child { width: 140px; }
.crons input { display: block; box-sizing: border-box; width: 100%; margin-bottom: 4px; }
.crons td:not(:last-child) { white-space: normal; overflow-wrap: anywhere; }
form { display: inline-block; }
form[role=search] { display: flex; flex-wrap: wrap; gap: 8px; margin-bottom: 12px; }
[role=search] input { flex: 1 1 200px; min-width: 0; font-family: ui-monospace, monospace; }
input:not([type]), button { padding: 5px 10px; border: 1px solid var(--line); border-radius: 6px; background: var(--paper); color: inherit; font-size: 13px; line-height: 1.5; }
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
${QUEUE_STYLE}${LIVE_STYLE}`;

/**
 * Browser script that prevents duplicate submissions of an action, without blocking a different action. It ignores the
 * second click of a double click, which may land on the next page's undo button. It does not submit a text that is too
 * large, because the server could not return that text to the form.
 */
const FORM_SCRIPT = `
let pending = null;
addEventListener('pageshow', () => (pending = null));
addEventListener('click', (event) => {
  if (event.detail > 1 && event.target.form?.method === 'post') event.preventDefault();
});
function maySend(form, text) {
  if (pending?.action === form.action && pending.text === text && Date.now() - pending.atMs < 10000) return false;
  if (new Blob(['value=', (text + '\\n').replaceAll('\\n', '\\r\\n')]).size <= ${CONSOLE_BODY_BYTES_MAX})
    return form.dataset.confirm === undefined || confirm(form.dataset.confirm);
  document.querySelector('main > [role=alert]')?.remove();
  const warning = { className: 'warning', role: 'alert', textContent: 'Not saved: ${TOO_LARGE}.' };
  document.querySelector('main').prepend(Object.assign(document.createElement('p'), warning));
  scrollTo(0, 0);
  return false;
}
addEventListener('submit', (event) => {
  const form = event.target;
  if (form.method !== 'post') return;
  const text = form.elements.value?.value ?? '';
  if (maySend(form, text)) pending = { action: form.action, text, atMs: Date.now() };
  else event.preventDefault();
});`;

const LIVE_SCRIPT = `${FORM_SCRIPT}
const query = new URLSearchParams(location.search);
if (query.has('notice')) {
  for (const name of ${JSON.stringify(NOTICE_PARAMETERS)}) query.delete(name);
  history.replaceState(null, '', query.size === 0 ? location.pathname : '?' + query);
}${liveScript({ intervalMsMin: 1_000, intervalMsMax: 10_000, timeoutMs: 15_000 })}`;

/**
 * Browser script that auto-submits the continuation form of a bulk action. Only the response to a POST has such a form,
 * so a link cannot start an action.
 */
const STATIC_SCRIPT = `${FORM_SCRIPT}
document.querySelector('form[data-continue]')?.requestSubmit();`;

const [, FULL_STYLE = ''] = /<style>(.*)<\/style>/s.exec(renderPage({ title: '', style: STYLE, body: '' })) ?? [];
const allow = (source: string): string => `'sha256-${hash('sha256', source, 'base64')}'`;

export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': `default-src 'none'; style-src ${allow(FULL_STYLE)}; script-src ${allow(LIVE_SCRIPT)} ${allow(STATIC_SCRIPT)}; img-src data:; connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'`,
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
<p class="quiet mode"><span>${mode}</span> ${isLive && html`<label><input type="checkbox" id="live" checked> Live updates</label>`}</p>
${isLive && liveStatus('The server is not responding, so this page is out of date.')}
${notice !== false && html`<p id="notice" class="notice" role="status">${notice}</p>`}
<header>${view.header}</header>
<main>${view.main}</main>`;
  const body = `${NO_ICON}${markup}\n<script type="module">${isLive ? LIVE_SCRIPT : STATIC_SCRIPT}</script>`;
  return {
    status: view.status ?? 200,
    headers: { ...SECURITY_HEADERS, 'content-type': 'text/html; charset=utf-8' },
    body: renderPage({ title, style: STYLE, body }),
  };
}
