/** Lists the collections that have indexes. The store has no record of the others, so the viewer types their prefix. */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { note } from '../../pages/elements.ts';
import { readCollection } from '../../recipes/collection/indexes/catalog.ts';
import type { PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { link, table } from '../html.ts';
import { collectionUrl, indexCells } from '../index-state.ts';
import { readNamedPage } from '../named.ts';
import { inline } from '../text.ts';

export function collectionsHeader({ query }: PageContext): Html {
  return html`<h1>Collections</h1>
<form role="search" action="collection"><input name="prefix" aria-label="Prefix" placeholder="Prefix, such as users/" value="${query.get('prefix') ?? ''}" required> <button>Show entries</button></form>`;
}

export async function collectionsPage(context: PageContext): Promise<View> {
  const frame = { title: 'Collections', header: collectionsHeader(context) };
  const page = await readNamedPage(context, 'collection', (prefix) => readRows(context, prefix));
  if (page === null) {
    const main = html`<p class="empty">Your roles do not allow reading index definitions. Enter a prefix that you may read.</p>`;
    return { ...frame, main };
  }
  const main = html`${table(['Collection', 'Index', 'Fields', 'State'], page.statuses.flat(), page.ifEmpty)}
${note('Only collections with indexes are listed. Enter a prefix to see the entries of any other.')}
${page.pager}`;
  return { ...frame, main };
}

/** Returns a row for each index, or null if the collection has no definitions. */
async function readRows(context: PageContext, prefix: string): Promise<Content[][] | null> {
  const { indexes, error } = await readCollection(context.store, prefix);
  const name = link(collectionUrl(prefix), inline(prefix));
  if (error !== null) return [[name, null, null, html`<span class="wrong">unreadable definitions</span>`]];
  const rows: Content[][] = [];
  for (const index of indexes) rows.push([rows.length === 0 && name, ...(await indexCells(context, prefix, index))]);
  return rows.length === 0 ? null : rows;
}
