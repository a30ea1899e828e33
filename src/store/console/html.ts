/** The console's links and tables. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';

export type Parameters = Readonly<Record<string, string | number | undefined>>;

/** Returns a relative URL. Empty parameters are left out. */
export function url(path: string, parameters: Parameters = {}): string {
  const query = toQuery(parameters);
  return query.size === 0 ? path : `${path}?${query}`;
}

export function toQuery(parameters: Parameters): URLSearchParams {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  return new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]));
}

/** Returns some parameters of a request, to pass them on. */
export function pick(query: URLSearchParams, ...names: readonly string[]): Parameters {
  return Object.fromEntries(names.map((name) => [name, query.get(name) ?? undefined]));
}

/** Renders a warning that explains why an action was not performed. */
export function alert(message: Content): Html {
  return html`<p class="warning" role="alert">${message}</p>`;
}

export function link(href: string, content: Content): Html {
  return html`<a href="${href}">${content}</a>`;
}

/**
 * Renders a table. On a narrow screen each row becomes a block, in which the cells are labelled with their headings. A
 * row of one cell spans all columns.
 */
export function table(headings: readonly string[], rows: readonly (readonly Content[])[], ifEmpty: Content): Html {
  if (rows.length === 0) return html`<p class="empty">${ifEmpty}</p>`;
  const cell = (content: Content, at: number): Html => html`<td data-label="${headings[at] ?? ''}">${content}</td>`;
  const cells = (row: readonly Content[]): Content =>
    row.length === 1 && headings.length > 1 ? html`<td colspan="${headings.length}">${row}</td>` : row.map(cell);
  return html`<table><thead><tr>${headings.map((heading) => html`<th>${heading}</th>`)}</tr></thead>
<tbody>${rows.map((row) => html`<tr>${cells(row)}</tr>\n`)}</tbody></table>`;
}

/** Links to the first and the next page. Each is null where there is no such page. */
export function pager(first: string | null, next: string | null, nextLabel = 'Next page'): Html {
  return html`<p class="pager">${first !== null && link(first, 'First page')} ${next !== null && link(next, `${nextLabel} →`)}</p>`;
}
