/**
 * Looks up entries by an index. Unlike `index.page()`, a page here reads a bounded number of rows and bytes, however many
 * rows are stale.
 */
import { type Html, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import { InvalidArgumentError, RefusedError } from '../client/kv/errors.ts';
import { KeyValue } from '../client/kv/key-value.ts';
import { note } from '../pages/elements.ts';
import { encodeValue, INDEXABLE, type IndexValue, isIndexable } from '../recipes/collection/indexes/encoding.ts';
import type { IndexLayout } from '../recipes/collection/indexes/layout.ts';
import { canonicalSpelling } from '../recipes/collection/indexes/times.ts';
import { mayRead, type PageContext } from './context.ts';
import { link, url } from './html.ts';
import { prefixSpan, readSome, scanKeys } from './key-scan.ts';
import { inline } from './text.ts';

export interface EntryPage {
  readonly entries: readonly KeyValue[];
  /** The key after which the next page begins, or null if this is the last. */
  readonly last: Uint8Array | null;
}

export const ENTRIES_PER_PAGE = 50;

/** Returns what the viewer has typed for each field of the index, by the name of its parameter. */
export function typedValues({ query }: PageContext, { definition }: IndexLayout): Record<string, string> {
  return Object.fromEntries(definition.fields.map((_, at) => [`value${at}`, query.get(`value${at}`) ?? '']));
}

export function lookupForm(context: PageContext, index: IndexLayout): Html {
  const { name, fields, arrayField } = index.definition;
  const prefix = context.query.get('prefix') ?? '';
  const inputs = Object.entries(typedValues(context, index)).map(
    ([parameter, typed], at) =>
      html`<label>${inline(fields[at] ?? '')} <input name="${parameter}" placeholder="${fields[at] === arrayField ? 'One element' : 'Any'}" value="${typed}"></label> `,
  );
  return html`<form class="lookup" role="search" action="collection"><input type="hidden" name="prefix" value="${prefix}"><input type="hidden" name="index" value="${name}">${inputs}<button>Look up</button></form>
${note(html`By the index ${inline(name)}. Numbers, true, false and null are read as JSON: for such a string, type "42" with the quotes. ${link(url('collection', { prefix }), 'Show all entries')}`)}`;
}

/** Returns the values of the first fields of the index. */
export function lookupValues(context: PageContext, index: IndexLayout): (IndexValue | null)[] {
  const { fields, includeMissing } = index.definition;
  const typed = Object.values(typedValues(context, index));
  return typed.slice(0, typed.findLastIndex((text) => text !== '') + 1).map((text, at) => {
    if (text === '')
      throw new InvalidArgumentError(`a lookup needs the first fields of the index: enter a value for ${fields[at]}`);
    const value = parseValue(text);
    if (value === null && !includeMissing)
      throw new InvalidArgumentError(`${index.title} leaves out entries whose ${fields[at]} is null`);
    if (value !== null && !isIndexable(value)) throw new InvalidArgumentError(`${fields[at]} must be ${INDEXABLE}`);
    return value;
  });
}

export async function lookUp(
  context: PageContext,
  index: IndexLayout,
  start: string,
): Promise<EntryPage & { readonly staleRows: number }> {
  const values = (await withStoredSpelling(context, index, lookupValues(context, index))).map(encodeValue);
  const rowPrefix = toByteString(Buffer.from(index.rowPrefix + values.join('')));
  // Report missing permission explicitly: the scan would skip unreadable rows, and the page would claim that no entry
  // matches.
  if (!mayRead(context, prefixSpan(rowPrefix)))
    throw new RefusedError('permissionDenied', `your roles do not allow reading ${index.title}`);
  const scan = await scanKeys(context, { prefix: rowPrefix, start, foundMax: ENTRIES_PER_PAGE });
  const rows = (await context.store.getMany(scan.found.map(({ key }) => key))).filter((row) => row !== null);
  const resolve = (batch: readonly KeyValue[]) => index.resolve(context.store, batch);
  const resolved = await readSome(context, rows, resolve, ({ entry }) => entry);
  const entries = resolved.flatMap(({ entry, isStale }) => (isStale ? [] : [new KeyValue(entry)]));
  const last = resolved.length < rows.length ? resolved.at(-1)?.row : scan.last;
  return { entries, last: last?.key ?? null, staleRows: resolved.length - entries.length };
}

/**
 * Normalizes typed times to the format of `toISOString()`, unless older entries are indexed under the text as typed.
 */
async function withStoredSpelling(
  { store }: PageContext,
  index: IndexLayout,
  typed: (IndexValue | null)[],
): Promise<(IndexValue | null)[]> {
  const converted = typed.map((value) => canonicalSpelling(value) ?? value);
  if (converted.every((value, at) => value === typed[at])) return typed;
  return (await store.count({ prefix: index.rowPrefix + typed.map(encodeValue).join('') })) > 0 ? typed : converted;
}

function parseValue(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? text : value;
  } catch {
    return text;
  }
}
