/** Builds markup in which every interpolated string is text. */
import { escapeHtml } from '../../../kernel/html/page.ts';

export class Html {
  readonly markup: string;

  /** @param markup  is trusted: use `html` for anything that comes from the store or from a request */
  constructor(markup: string) {
    this.markup = markup;
  }
}

/** False and null render as nothing, for conditions. */
export type Content = Html | string | number | false | null | readonly Content[];

const NUMBER = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

/** Attribute values must be in double quotes. Numbers get thousands separators. */
export function html(parts: TemplateStringsArray, ...values: readonly Content[]): Html {
  return new Html(parts.map((part, at) => part + render(values[at] ?? null)).join(''));
}

function render(content: Content): string {
  if (content === null || content === false) return '';
  if (content instanceof Html) return content.markup;
  if (typeof content === 'string') return escapeHtml(content);
  return typeof content === 'number' ? NUMBER.format(content) : content.map(render).join('');
}

export type Parameters = Readonly<Record<string, string | number | undefined>>;

/** Returns a relative URL. Empty parameters are left out. */
export function url(path: string, parameters: Parameters = {}): string {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  const query = new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]));
  return given.length === 0 ? path : `${path}?${query}`;
}

export function link(href: string, content: Content): Html {
  return html`<a href="${href}">${content}</a>`;
}

export function note(content: Content): Html {
  return html`<p class="quiet">${content}</p>`;
}

/** On a narrow screen each row becomes a block, in which the cells are labelled with their headings. */
export function table(headings: readonly string[], rows: readonly (readonly Content[])[], ifEmpty: Content): Html {
  if (rows.length === 0) return html`<p class="empty">${ifEmpty}</p>`;
  const cell = (content: Content, at: number): Html => html`<td data-label="${headings[at] ?? ''}">${content}</td>`;
  return html`<table><thead><tr>${headings.map((heading) => html`<th>${heading}</th>`)}</tr></thead>
<tbody>${rows.map((row) => html`<tr>${row.map(cell)}</tr>\n`)}</tbody></table>`;
}

export function figures(all: Readonly<Record<string, Content>>): Html {
  const shown = Object.entries(all).filter(([, value]) => value !== null && value !== false);
  return html`<dl>${shown.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

/** Links to the first and the next page. Each is null where there is no such page. */
export function pager(first: string | null, next: string | null, nextLabel = 'Next page'): Html {
  return html`<p class="pager">${first !== null && link(first, 'First page')} ${next !== null && link(next, `${nextLabel} →`)}</p>`;
}
