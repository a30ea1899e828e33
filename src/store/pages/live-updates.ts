/**
 * Keeps a page up to date by polling, so an update costs one page however fast the store changes, and the server keeps
 * no state per tab.
 *
 * An update replaces `main`. It is deferred while it would disturb the viewer: by removing the keyboard's focus, a
 * selection or typed text, or by moving a link or button while the pointer is in `main`. The page then shows its age.
 */
import { type Html, html } from '../../kernel/html/template.ts';

/** Limits of the polling interval, which grows for a slow page, and the timeout of each poll. */
interface Pace {
  readonly intervalMsMin: number;
  readonly intervalMsMax: number;
  readonly timeoutMs: number;
}

/**
 * The style of the connection status. It floats, so that showing it shifts no content, and the bottom padding keeps it
 * from covering the end of the page.
 */
export const LIVE_STYLE = `
body { padding-bottom: 80px; }
#updates { position: fixed; z-index: 1; inset: auto 16px 8px; pointer-events: none; }
#updates p { width: fit-content; margin: 0 auto 8px; padding: 6px 14px; border: 1px solid; border-radius: 6px; background: var(--paper); color: var(--wrong); }
#updates p:empty { display: none; }
#updates:has(#lost:not(:empty)) ~ main { opacity: .45; }`;

/**
 * Renders the connection status, which must precede `main`. The script treats a response without it as not being a
 * console page.
 * @param ifSilent  shown when the server does not respond
 */
export function liveStatus(ifSilent: string): Html {
  return html`<div id="updates"><p id="lost" role="alert" data-silent="${ifSilent}"></p><p id="age"></p></div>`;
}

/**
 * Returns the browser script for live updates. The page may have a checkbox `#live`, which turns updates off, and a
 * `#notice` about an action. After a few seconds, a notice is removed as soon as the page's links or buttons change,
 * because it may no longer be true.
 */
export function liveScript({ intervalMsMin, intervalMsMax, timeoutMs }: Pace): string {
  return `
const [main, lost, age] = ['main', '#lost', '#age'].map((selector) => document.querySelector(selector));
const address = location.origin + location.pathname + location.search;
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
let [shown, shownAtMs, isWaiting] = [main.innerHTML, Date.now(), false];

function showAge() {
  const seconds = Math.round((Date.now() - shownAtMs) / 1000);
  const since = 'Shown as of ' + (seconds < 120 ? seconds + ' s' : Math.round(seconds / 60) + ' min') + ' ago.';
  age.textContent = isWaiting ? 'Updates wait while the pointer or focus is in the page. ' + since : seconds < 5 ? '' : since;
}

function describeFailure(response) {
  if (response === null) return lost.dataset.silent;
  const isLogin = response.status < 400 || response.status === 401 || response.status === 403;
  const what = isLogin ? 'asks for a login' : 'responds with status ' + response.status;
  return 'The server ' + what + ', so this page is out of date. Reload the page.';
}

function controlsOf(root) {
  const origin = root.getBoundingClientRect();
  return [...root.querySelectorAll('a, button')].map((each) => {
    const { x, y } = each.getBoundingClientRect();
    const target = each.href ?? each.form.dataset.confirm ?? each.form.action;
    return [Math.round(x - origin.x), Math.round(y - origin.y), target].join(' ');
  });
}

function tryToShow(next) {
  const hasTypedText = [...main.querySelectorAll('input')].some((each) => each.value !== each.defaultValue);
  if (hasTypedText || !getSelection().isCollapsed || main.querySelector(':focus-visible, :active') !== null) return false;
  const markup = next.innerHTML;
  const opened = new Map([...main.querySelectorAll('details')].map((each) => [each.dataset.id, each.open]));
  for (const each of next.querySelectorAll('details')) each.open = opened.get(each.dataset.id) ?? each.open;
  main.after(next);
  const [before, after] = [controlsOf(main), controlsOf(next)];
  next.remove();
  const staleNotice = before.join() === after.join() ? null : document.getElementById('notice');
  const wouldMove = staleNotice !== null || before.some((each) => !after.includes(each));
  if (wouldMove && main.matches(':hover')) return false;
  staleNotice?.remove();
  const scrolled = [...main.querySelectorAll('pre, .entries')].map((each) => ({ top: each.scrollTop, left: each.scrollLeft }));
  main.replaceChildren(...next.childNodes);
  main.querySelectorAll('pre, .entries').forEach((each, at) => each.scrollTo(scrolled[at]));
  shown = markup;
  return true;
}

setInterval(showAge, 1000);
if (document.getElementById('notice') !== null) await sleep(2000);
for (let tookMs = 0; ; ) {
  await sleep(Math.min(${intervalMsMax}, Math.max(${intervalMsMin}, 10 * tookMs)));
  isWaiting &&= document.getElementById('live')?.checked !== false;
  if (document.hidden || document.getElementById('live')?.checked === false) continue;
  const startMs = performance.now();
  const options = { headers: { 'x-requested-with': 'XMLHttpRequest' }, redirect: 'manual', signal: AbortSignal.timeout(${timeoutMs}) };
  const received = await fetch(address, options).then(async (got) => [got, await got.text()]).catch(() => null);
  const [response, text] = received ?? [null, ''];
  tookMs = performance.now() - startMs;
  const page = new DOMParser().parseFromString(text, 'text/html');
  const next = page.querySelector('#updates ~ main');
  const failure = next === null ? '✕ ' + describeFailure(response) : '';
  if (lost.textContent !== failure) lost.textContent = failure;
  document.title = next === null ? 'Out of date · Coterie' : page.title;
  isWaiting = next !== null && next.innerHTML !== shown && !tryToShow(next);
  if (next !== null && !isWaiting) shownAtMs = Date.now();
  showAge();
  // Each further request would be a failed login.
  if (response?.status === 401) break;
}`;
}
