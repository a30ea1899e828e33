/** Shows one key: its value, its lease and its history. */

import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { formatBytes } from '../../../kernel/size.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { op } from '../../client/kv/operations.ts';
import { keysRead } from '../../client/kv/results.ts';
import type { Namespace } from '../../facade/store.ts';
import { figures, note } from '../../pages/elements.ts';
import { mayWrite, numberParameter, orRefusal, type PageContext } from '../context.ts';
import { renderDiff } from '../diff.ts';
import { toEditable } from '../editable.ts';
import { type ConsoleResponse, SECURITY_HEADERS, type View } from '../frame.ts';
import { link, type Parameters, pager, pick, table, url } from '../html.ts';
import { type History, readHistory } from '../key-history.ts';
import { isIndexKey } from '../key-indexes.ts';
import { keyParameters, leaseLink, requireKey, URL_KEY_BYTES_MAX } from '../key-links.ts';
import { keySpan } from '../key-scan.ts';
import { inline, unescapeBytes, valueBlock } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';

const VALUE_BYTES_SHOWN = 32 << 10;
const PREVIEW_BYTES = 160;

export function keyHeader({ query }: PageContext): Html {
  const hidden = Object.entries(pick(query, 'key', 'digest')).map(
    ([name, value]) => value !== undefined && html`<input type="hidden" name="${name}" value="${value}">`,
  );
  return html`<h1>${inline(unescapeBytes(query.get('key') ?? ''), URL_KEY_BYTES_MAX)}${query.has('digest') && '…'}</h1>
<form role="search" action="key">${hidden}<input name="revision" inputmode="numeric" aria-label="Revision" placeholder="Revision (default: the latest)" value="${query.get('revision') ?? ''}"> <button>Show</button></form>`;
}

export async function keyPage(context: PageContext): Promise<View> {
  const { store, query } = context;
  const key = await requireKey(context);
  const asked = numberParameter(query, 'revision');
  const own = keyParameters('key', key);
  const frame = { title: 'Key', header: keyHeader(context) };
  const latest = link(url('key', own), 'Show the latest');
  const { revision: current, results } = await store.commit({ success: [op.get(key)] });
  if (asked > current) {
    const main = html`<p class="empty" role="alert">Revision ${asked} does not exist yet: the store is at revision ${current}. ${latest}</p>`;
    return { ...frame, main, status: 400 };
  }
  const kv =
    asked === 0 ? (keysRead(results[0])[0] ?? null) : await orRefusal('compacted', store.get(key, { revision: asked }));
  if (kv === 'compacted') {
    const main = html`<p class="empty" role="alert">Revision ${asked} has been compacted. ${latest}</p>`;
    return { ...frame, main, status: 410 };
  }
  const writeLinks = ({ value }: KeyValue): Content => [
    ' · ',
    toEditable(value) === null ? 'The value is too large to edit here.' : link(url('edit', own), 'Edit the value'),
    ' · ',
    link(url('delete', own), 'Delete the key…'),
  ];
  const main = html`${asked > 0 && html`<p class="notice">As of revision ${asked}. ${latest}</p>`}
${kv === null ? html`<p class="empty">This key does not exist${asked > 0 && ' at that revision'}.</p>` : describeValue(kv)}
${kv !== null && note([link(url('value', { ...own, revision: asked || undefined }), 'Download the value'), asked === 0 && mayWrite(context, keySpan(key)) && !isIndexKey(context, key) && writeLinks(kv)])}
<h2>History</h2>
${await describeHistory(store, own, await readHistory(store, key, kv, asked || current))}`;
  return { ...frame, main };
}

/**
 * Renders a key's history.
 * @param key  the URL parameters that identify the key
 */
async function describeHistory(store: Namespace, key: Parameters, history: History): Promise<Html> {
  const { entries, next, isCompacted, older = null } = history;
  const at = (revision: number): string => url('key', { ...key, revision });
  const rows: Content[][] = [];
  for (const [index, entry] of entries.entries()) {
    await yieldIfDue(store);
    const { revision } = entry;
    if (entry.type === 'delete') rows.push([revision, null, html`<span class="wrong">deleted</span>`, null]);
    else if (entry.type === 'gap')
      rows.push([
        html`<span class="quiet">Versions before revision ${revision + 1} may be missing.</span> ${link(at(revision), 'Search for them →')}`,
      ]);
    else {
      const { version, value } = entry.kv;
      const before = entries[index + 1];
      const previous = before === undefined ? older : before.type === 'put' && before.kv;
      const diff = previous ? renderDiff(previous.value, value) : null;
      rows.push([
        link(at(revision), revision),
        version,
        [inline(value, PREVIEW_BYTES), diff],
        formatBytes(value.length),
      ]);
    }
  }
  return html`${table(['Revision', 'Version', 'Value', 'Size'], rows, 'The history has no earlier version of this key.')}
${isCompacted && note('Older history has been compacted.')}
${pager(null, next === null ? null : at(next), 'Older versions')}`;
}

export async function downloadValue(context: PageContext): Promise<ConsoleResponse> {
  const kv = await context.store.get(await requireKey(context), {
    revision: numberParameter(context.query, 'revision'),
  });
  if (kv === null) return { status: 404, headers: SECURITY_HEADERS, body: 'this key does not exist\n' };
  const headers = {
    'content-type': 'application/octet-stream',
    'content-disposition': 'attachment; filename="value.bin"',
  };
  return { status: 200, headers: { ...SECURITY_HEADERS, ...headers }, body: kv.value };
}

function describeValue({ value, version, createRevision, modRevision, lease }: KeyValue): Content {
  const facts = figures({
    size: formatBytes(value.length),
    version,
    'created at revision': createRevision,
    'written at revision': modRevision,
    lease: lease === 0n ? 'none' : leaseLink(lease),
  });
  return [facts, value.length === 0 ? note('The value is empty.') : valueBlock(value, VALUE_BYTES_SHOWN)];
}
