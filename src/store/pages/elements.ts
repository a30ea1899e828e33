/** HTML elements that a member's own page shares with the console's pages. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';

/** On a narrow screen each row becomes a block. */
export const TABLE_STYLE = `
table { width: 100%; border-collapse: collapse; }
td, th { padding: 7px 16px 7px 0; border-bottom: 1px solid var(--line); text-align: left; vertical-align: baseline; overflow: clip; }
td:last-child, th:last-child { padding-right: 0; }
td:not(:has(.data)), th { white-space: nowrap; }
td:has(.data) { min-width: 130px; }
@media (max-width: 700px) {
  thead, td:empty { display: none; }
  tr { display: flex; flex-wrap: wrap; gap: 2px 14px; padding: 8px 0; border-bottom: 1px solid var(--line); }
  td, td:has(.data) { min-width: 0; padding: 0; border: 0; }
  td:first-child, td:has(.diff) { width: 100%; }
  td:not(:has(.data)) { white-space: normal; }
  td + td:not([data-label=""])::before { content: attr(data-label) " "; color: var(--quiet); font-size: 13px; }
}`;

/** Keeps Firefox from asking for /favicon.ico, which violates the pages' security policy. It needs `img-src data:`. */
export const NO_ICON = '<link rel="icon" href="data:,">\n';

/** The hint that follows the statement that a console is read-only. */
export const ALLOW_WRITES =
  'To allow writes, pass --console write, COTERIE_CONSOLE=write for coterie etcd, or the option allowWrites: true.';

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export function note(content: Content): Html {
  return html`<p class="quiet">${content}</p>`;
}

export function figures(all: Readonly<Record<string, Content>>): Html {
  const shown = Object.entries(all).filter(([, value]) => value !== null && value !== false);
  return html`<dl>${shown.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

export function formatTime(at: Date): string {
  return Number.isNaN(at.getTime()) ? 'invalid time' : `${at.toISOString().slice(0, 19).replace('T', ' ')} UTC`;
}
