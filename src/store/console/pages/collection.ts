/** Shows the indexes of a collection, and its entries as a table: all of them, or those that an index finds. */
import { isUtf8 } from 'node:buffer';
import { type Content, html } from '../../../kernel/html/template.ts';
import { toByteString } from '../../api/byte-string.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { note } from '../../pages/elements.ts';
import { type IndexedCollection, readCollection } from '../../recipes/collection/indexes/catalog.ts';
import type { IndexLayout } from '../../recipes/collection/indexes/layout.ts';
import { mayRead, orRefusal, type PageContext, requiredParameter } from '../context.ts';
import { entryTable } from '../entry-table.ts';
import type { View } from '../frame.ts';
import { link, type Parameters, pager, table, url } from '../html.ts';
import { ENTRIES_PER_PAGE, type EntryPage, lookUp, lookupForm, lookupValues, typedValues } from '../index-lookup.ts';
import { indexCells } from '../index-state.ts';
import { keyParameters, resolveStart } from '../key-links.ts';
import { countKeys, prefixSpan, readableParts, readValues, resolveTyped, scanKeys } from '../key-scan.ts';
import { inline } from '../text.ts';

export async function collectionPage(context: PageContext): Promise<View> {
  const { query, store } = context;
  const prefix = await resolveTyped(context, requiredParameter(query, 'prefix'));
  const frame = { title: 'Collection', header: html`<h1>Collection ${inline(prefix)}</h1>` };
  if (readableParts(context, toByteString(prefix)).length === 0)
    return { ...frame, status: 403, main: html`<p class="empty">Your roles do not allow reading these entries.</p>` };
  // A collection's prefix is always a string, so a non-UTF-8 prefix has no indexes.
  const stored = isUtf8(prefix)
    ? await orRefusal('permissionDenied', readCollection(store, Buffer.from(prefix).toString()))
    : null;
  const indexes = stored === null || stored === 'permissionDenied' ? [] : stored.indexes;
  const overview = await describeIndexes(context, stored);
  const name = query.get('index');
  if (name === null) return { ...frame, main: [overview, await entriesByKey(context, prefix, indexes)] };
  const index = indexes.find(({ definition }) => definition.name === name);
  if (index?.definition.state !== 'ready') {
    const all = link(url('collection', { prefix: query.get('prefix') ?? '' }), 'Show all entries');
    const problem = html`<p class="empty" role="alert">A lookup needs a ready index, and ${inline(name)} is ${index?.definition.state ?? 'not among the indexes'}. ${all}</p>`;
    return { ...frame, status: index === undefined ? 404 : 409, main: [overview, problem] };
  }
  const header = [frame.header, lookupForm(context, index)];
  try {
    return { ...frame, header, main: [overview, await entriesByIndex(context, prefix, index)] };
  } catch (error) {
    if (!(error instanceof InvalidArgumentError)) throw error;
    return {
      ...frame,
      header,
      status: 400,
      main: [overview, html`<p class="empty" role="alert">${error.message}</p>`],
    };
  }
}

async function describeIndexes(
  context: PageContext,
  stored: IndexedCollection | 'permissionDenied' | null,
): Promise<Content> {
  if (stored === 'permissionDenied') return note('Your roles do not allow reading the indexes of this prefix.');
  if (stored?.error) return html`<p class="warning">${stored.error.message}</p>`;
  if (stored === null || stored.indexes.length === 0)
    return note(
      "No indexes are defined on this prefix. Those of a namespace's collection are shown inside the namespace.",
    );
  const rows: Content[][] = [];
  for (const index of stored.indexes) rows.push(await indexCells(context, stored.prefix, index));
  const hasLookup = stored.indexes.some(({ definition }) => definition.state === 'ready');
  return [
    table(['Index', 'Fields', 'State'], rows, null),
    hasLookup && !context.query.has('index') && note('Choose an index to look up entries by it.'),
  ];
}

async function entriesByKey(
  context: PageContext,
  prefix: Uint8Array,
  indexes: readonly IndexLayout[],
): Promise<Content> {
  const keys = toByteString(prefix);
  const start = await resolveStart(context);
  const { found, last } = await scanKeys(context, { prefix: keys, start, foundMax: ENTRIES_PER_PAGE });
  const values = await readValues(
    context,
    found.map(({ key }) => key),
  );
  const page = {
    entries: values.filter((kv) => kv !== null),
    last: (values.length < found.length ? found[values.length - 1] : last)?.key ?? null,
  };
  const count = await countKeys(context, keys);
  const indexedFields = indexes.flatMap(({ definition }) => (definition.state === 'dropped' ? [] : definition.fields));
  return html`<h2>${count} ${count === 1 ? 'entry' : 'entries'}${!mayRead(context, prefixSpan(keys)) && ' that your roles may read'}</h2>
${entryTable(prefix, page.entries, indexedFields, start === '' ? 'No entries.' : 'No more entries.')}
${pageLinks(context, page, {})}`;
}

async function entriesByIndex(context: PageContext, prefix: Uint8Array, index: IndexLayout): Promise<Content> {
  const { name, fields, arrayField } = index.definition;
  const page = await lookUp(context, index, await resolveStart(context));
  const values = lookupValues(context, index);
  const conditions = values.map((value, at) => {
    const relation = fields[at] === arrayField && value !== null ? 'containing' : '=';
    return [at === 0 ? ' with ' : ' and ', inline(`${fields[at]} ${relation} ${JSON.stringify(value)}`)];
  });
  const mayRepeat = arrayField !== undefined && fields.indexOf(arrayField) >= values.length;
  const { staleRows } = page;
  const isWhole = page.last === null && !context.query.has('after');
  return html`<h2>Entries${conditions.length > 0 ? conditions : ' in the order of the index'}</h2>
${mayRepeat && note(html`An entry appears once for each element of ${inline(arrayField)}.`)}
${entryTable(prefix, page.entries, fields, isWhole ? 'No entry matches.' : 'No entry on this page matches.')}
${staleRows > 0 && note(html`Skipped ${staleRows} index ${staleRows === 1 ? 'row whose entry has' : 'rows whose entries have'} changed. If this stays, a write has bypassed the index: run <code>coterie collection repair</code>.`)}
${pageLinks(context, page, { index: name, ...typedValues(context, index) })}`;
}

function pageLinks({ query }: PageContext, { last }: EntryPage, lookup: Parameters): Content {
  const own = { prefix: query.get('prefix') ?? '', ...lookup };
  const next = last && url('collection', { ...own, ...keyParameters('after', last) });
  return pager(query.has('after') ? url('collection', own) : null, next);
}
