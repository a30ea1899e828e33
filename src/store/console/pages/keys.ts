/** Lists keys by prefix, and searches their names. */

import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { formatBytes } from '../../../kernel/size.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { note } from '../../pages/elements.ts';
import type { PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { link, pager, table, url } from '../html.ts';
import { keyLink, keyParameters, resolveStart, URL_KEY_BYTES_MAX } from '../key-links.ts';
import { countKeys, findSubprefixes, hasKeys, readableParts, readValues, resolveTyped, scanKeys } from '../key-scan.ts';
import { canEnter, enterUrl } from '../namespace-paths.ts';
import { escapeBytes, inline, readingsOf } from '../text.ts';

const KEYS_PER_PAGE = 50;
/** Maximum number of keys that one request of a search examines. */
const SEARCHED_MAX = 10_000;
const SUBPREFIXES_MAX = 24;
const PREVIEW_BYTES = 100;

export function keysHeader({ query }: PageContext): Html {
  return html`<h1>Keys</h1>
<form role="search" action="keys"><input name="prefix" aria-label="Prefix" placeholder="Prefix" value="${query.get('prefix') ?? ''}">
<input name="contains" aria-label="Key contains" placeholder="Key contains" value="${query.get('contains') ?? ''}"> <button>Search</button></form>`;
}

export async function keysPage(context: PageContext): Promise<View> {
  const { query, readable } = context;
  const search = { prefix: query.get('prefix') ?? '', contains: query.get('contains') ?? '' };
  const prefixBytes = await resolveTyped(context, search.prefix);
  const prefix = toByteString(prefixBytes);
  const contains = readingsOf(search.contains);
  const frame = { title: 'Keys', header: keysHeader(context) };
  if (readableParts(context, prefix).length === 0) {
    const main = html`<p class="empty">Your roles do not allow reading ${prefix === '' ? 'any keys' : html`keys with this prefix. ${link('keys', 'Show your keys')}`}.</p>`;
    return { ...frame, main, status: 403 };
  }
  const isSearch = search.contains !== '';
  const start = await resolveStart(context);
  const { found, last, examined } = await scanKeys(context, {
    prefix,
    start,
    foundMax: KEYS_PER_PAGE,
    examinedMax: isSearch ? SEARCHED_MAX : KEYS_PER_PAGE,
    matches: ({ key }) => contains.some((part) => Buffer.from(key.buffer, key.byteOffset, key.length).includes(part)),
  });
  const count = await countKeys(context, prefix);
  const values = await readValues(
    context,
    found.map(({ key }) => key),
  );
  const rows = found.map(({ key, modRevision }, at): Content[] => {
    const value = values[at]?.value;
    const preview = value === undefined ? html`<span class="quiet">not loaded</span>` : inline(value, PREVIEW_BYTES);
    return [
      keyLink(key),
      preview,
      value !== undefined && formatBytes(value.length),
      values[at]?.modRevision ?? modRevision,
    ];
  });
  const next = last && url('keys', { ...search, ...keyParameters('after', last.key) });
  const ifEmpty = isSearch
    ? html`No match in ${last === null ? 'the' : 'these'} ${examined} keys searched.`
    : `No ${start === '' ? '' : 'more '}keys${readable === null ? '' : ' that your roles may read'}.`;
  const literal = Buffer.from(search.prefix);
  const isAmbiguous = !literal.equals(prefixBytes) && (await hasKeys(context, toByteString(literal)));
  const main = html`${isAmbiguous && note(html`The backslashes in this prefix were read as escapes. ${link(url('keys', { ...search, prefix: escapeBytes(literal) }), 'Show the keys that have backslashes there')}`)}
${!isSearch && (await prefixLinks(context, prefix))}
${note([
  html`${count} ${count === 1 ? 'key' : 'keys'}${prefix !== '' && ' with this prefix'}.`,
  isSearch && html` This page searched ${examined} of them.`,
  readable !== null && ' Only the keys that your roles may read are shown.',
  prefix !== '' && html` ${link(url('collection', { prefix: search.prefix }), 'Show as a table')}`,
  canEnter(context, prefixBytes) && html` · ${link(enterUrl(context, prefixBytes), 'Open as a namespace')}`,
])}
${table(['Key', 'Value', 'Size', 'Revision'], rows, ifEmpty)}
${pager(start === '' ? null : url('keys', search), next, isSearch ? 'Continue the search' : 'Next page')}`;
  return { ...frame, main };
}

/** Links to the prefix one level up, and to those one level down. */
async function prefixLinks(context: PageContext, prefix: string): Promise<Content> {
  const { prefixes, next } = await findSubprefixes(context, prefix, SUBPREFIXES_MAX);
  const to = (target: string): string => url('keys', { prefix: escapeBytes(fromByteString(target)) });
  const down = prefixes
    .filter((each) => each.length <= URL_KEY_BYTES_MAX)
    .map((each) => link(to(each), inline(fromByteString(each.slice(prefix.lastIndexOf('/') + 1)), 40)));
  const up = prefix !== '' && link(to(prefix.slice(0, prefix.slice(0, -1).lastIndexOf('/') + 1)), '↑ Up');
  return (up || down.length > 0) && html`<p class="chips">${up}${down}${next !== null && down.length > 0 && '…'}</p>`;
}
