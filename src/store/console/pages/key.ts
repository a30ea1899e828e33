/** Shows one key: its value, its lease and its history. */

import { type Content, html } from '../../../kernel/html/template.ts';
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
import { link, pager, table, url } from '../html.ts';
import { isIndexKey } from '../key-indexes.ts';
import { keyParameters, leaseLink, requireKey } from '../key-links.ts';
import { keySpan } from '../key-scan.ts';
import { inline, valueBlock } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';

const VALUE_BYTES_SHOWN = 32 << 10;
const KEY_BYTES_SHOWN = 600;
const PREVIEW_BYTES = 160;
const VERSIONS_PER_PAGE = 20;
/** A page of history ends once it has read this many bytes. */
const HISTORY_BYTES_MAX = 4 << 20;
/** Searches for a deletion on one page. Each takes a number of reads that is logarithmic in the store's revision. */
const SEARCHES_MAX = 4;

export async function keyPage(context: PageContext): Promise<View> {
  const { store, query } = context;
  const key = await requireKey(context);
  const asked = numberParameter(query, 'revision');
  const { revision: current, results } = await store.commit({ success: [op.get(key, { revision: asked })] });
  const [kv = null] = keysRead(results[0]);
  const own = keyParameters('key', key);
  const at = (revision: number): string => url('key', { ...own, revision });
  const { changes, next, isCompacted, older = null } = await readHistory(store, key, kv, asked || current);
  const diffs: Content[] = [];
  for (const [index, { kv: version }] of changes.entries()) {
    await yieldIfDue(store);
    const previous = index + 1 < changes.length ? changes[index + 1]?.kv : older;
    diffs.push(version && previous ? renderDiff(previous.value, version.value) : null);
  }
  const rows = changes.map(({ revision, kv: version }, index): Content[] =>
    version === null
      ? [revision, null, html`<span class="wrong">deleted</span>`, null]
      : [
          link(at(revision), revision),
          version.version,
          [inline(version.value, PREVIEW_BYTES), diffs[index] ?? null],
          formatBytes(version.value.length),
        ],
  );
  const writeLinks = ({ value }: KeyValue): Content => [
    ' · ',
    toEditable(value) === null ? 'The value is too large to edit here.' : link(url('edit', own), 'Edit the value'),
    ' · ',
    link(url('delete', own), 'Delete the key…'),
  ];
  const hidden = Object.entries(own).map(
    ([name, value]) => value !== undefined && html`<input type="hidden" name="${name}" value="${String(value)}">`,
  );
  const header = html`<h1>${inline(key, KEY_BYTES_SHOWN)}</h1>
<form role="search" action="key">${hidden}<input name="revision" inputmode="numeric" aria-label="Revision" placeholder="Revision (default: the latest)" value="${asked === 0 ? '' : String(asked)}"> <button>Show</button></form>`;
  const main = html`${asked > 0 && html`<p class="notice">As of revision ${asked}. ${link(url('key', own), 'Show the latest')}</p>`}
${kv === null ? html`<p class="empty">This key does not exist${asked > 0 && ' at that revision'}.</p>` : describeValue(kv)}
${kv !== null && note([link(url('value', { ...own, revision: asked || undefined }), 'Download the value'), asked === 0 && mayWrite(context, keySpan(key)) && !isIndexKey(context, key) && writeLinks(kv)])}
<h2>History</h2>
${table(['Revision', 'Version', 'Value', 'Size'], rows, 'No earlier version was found.')}
${isCompacted && note('Older history has been compacted.')}
${!isCompacted && next === null && note('Versions from before a deletion may be missing here. Enter a revision to read one.')}
${pager(null, next === null ? null : at(next), 'Older versions')}`;
  return { title: 'Key', header, main };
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

interface History {
  /** Newest first. `kv` is null for a deletion. */
  readonly changes: readonly { readonly revision: number; readonly kv: KeyValue | null }[];
  /** The revision at which the next page begins, or null if this is the last. */
  readonly next: number | null;
  readonly isCompacted: boolean;
  /** The key at `next`. */
  readonly older?: KeyValue | null;
}

/**
 * Walks back from `newest`, the key at `revision`, with one read per version. A watch from the oldest revision would be
 * exact across deletions, but it would scan the history of the whole store.
 */
async function readHistory(
  store: Namespace,
  key: Uint8Array,
  newest: KeyValue | null,
  revision: number,
): Promise<History> {
  const changes: History['changes'][number][] = [];
  let [at, bytes, searches] = [revision, 0, 0];
  let kv: KeyValue | null | 'compacted' = newest;
  while (kv !== 'compacted') {
    if (changes.length >= VERSIONS_PER_PAGE || bytes > HISTORY_BYTES_MAX || (kv === null && searches >= SEARCHES_MAX))
      return { changes, next: at, isCompacted: false, older: kv };
    if (kv === null) {
      searches += 1;
      const deletedAt = await findDeletion(store, key, at);
      if (typeof deletedAt !== 'number') return { changes, next: null, isCompacted: deletedAt === 'compacted' };
      changes.push({ revision: deletedAt, kv: null });
      at = deletedAt - 1;
    } else {
      changes.push({ revision: kv.modRevision, kv });
      bytes += kv.key.length + kv.value.length;
      at = kv.modRevision - 1;
    }
    if (at < 1) return { changes, next: null, isCompacted: false };
    await yieldIfDue(store);
    kv = await orRefusal('compacted', store.get(key, { revision: at }));
  }
  return { changes, next: null, isCompacted: true };
}

/**
 * Looks for a revision that deleted the key, which does not exist at `absentAt`. Probes backwards in growing steps until
 * the key exists or history ends, and then bisects. It can step over a key that existed only briefly.
 */
async function findDeletion(store: Namespace, key: Uint8Array, absentAt: number): Promise<number | null | 'compacted'> {
  const probe = async (revision: number): Promise<'present' | 'absent' | 'compacted'> => {
    await yieldIfDue(store);
    const read = await orRefusal('compacted', store.commit({ success: [op.get(key, { revision, keysOnly: true })] }));
    if (read === 'compacted') return read;
    return keysRead(read.results[0]).length > 0 ? 'present' : 'absent';
  };
  let [low, high] = [absentAt, absentAt];
  let atLow: Awaited<ReturnType<typeof probe>> = 'absent';
  while (atLow === 'absent') {
    if (low <= 1) return null;
    high = low;
    low = Math.max(1, low - Math.max(1, Math.floor((absentAt - low) / 2)));
    atLow = await probe(low);
  }
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2);
    const atMiddle = await probe(middle);
    if (atMiddle === 'absent') high = middle;
    else [low, atLow] = [middle, atMiddle];
  }
  return atLow === 'present' ? high : 'compacted';
}
