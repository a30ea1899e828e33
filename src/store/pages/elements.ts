/** What a member's own page shares with the pages of the console. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';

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
