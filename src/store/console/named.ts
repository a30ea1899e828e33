/** Pages through the queues, crons or indexed collections that a viewer may read. */

import { type Html, html } from '../../kernel/html/template.ts';
import { INDEXES_PREFIX } from '../api/index-keys.ts';
import { nameIn } from '../api/queue-keys.ts';
import { toText } from '../client/kv/bytes.ts';
import { note } from '../pages/elements.ts';
import { prefixOfMetadata } from '../recipes/collection/indexes/catalog.ts';
import { mayRead, orRefusal, type PageContext } from './context.ts';
import { pager, url } from './html.ts';
import { URL_KEY_BYTES_MAX } from './key-links.ts';
import { findSubprefixes, prefixSpan, readableParts, resolveTyped } from './key-scan.ts';
import { yieldIfDue } from './time-slice.ts';

const NAMES_PER_PAGE = 50;

/** The keys of each name start with `root`, the URL-encoded name and a slash. */
const LAYOUTS = {
  queue: { root: 'queue/', nameOf: (key: string) => nameIn('queue', key), plural: 'queues' },
  cron: { root: 'cron/', nameOf: (key: string) => nameIn('cron', key), plural: 'crons' },
  collection: { root: INDEXES_PREFIX, nameOf: prefixOfMetadata, plural: 'indexed collections' },
};

export interface NamedPage<Status> {
  readonly statuses: readonly Status[];
  /** The message for an empty list. It claims that nothing exists only if all names were examined. */
  readonly ifEmpty: string;
  /** The links to other pages, and a note if the viewer's roles hide names. */
  readonly pager: Html;
}

export function nameSearch(action: string, { query }: PageContext): Html {
  return html`<form role="search" action="${action}"><input name="prefix" aria-label="Name starts with" placeholder="Name starts with" value="${query.get('prefix') ?? ''}"> <button>Search</button></form>`;
}

/**
 * Reads one page of queues, crons or collections. It finds the names itself, because `store.queues()` and
 * `store.crons()` need permission for all names and have no cursor. Resolves with null if the viewer may read no name.
 */
export async function readNamedPage<Status>(
  context: PageContext,
  kind: 'queue' | 'cron' | 'collection',
  readStatus: (name: string) => Promise<Status | null>,
): Promise<NamedPage<Status> | null> {
  const [prefix, after] = [context.query.get('prefix') ?? '', context.query.get('after') ?? ''];
  const { root, nameOf, plural } = LAYOUTS[kind];
  const toPrefix = (start: Uint8Array): string => root + encodeURIComponent(toText(start));
  const keys = toPrefix(await resolveTyped(context, prefix, toPrefix));
  if (readableParts(context, keys).length === 0) return null;
  const { prefixes, next } = await findSubprefixes(context, keys, NAMES_PER_PAGE, fromCursor(after));
  const statuses: Status[] = [];
  let isRestricted = !mayRead(context, prefixSpan(keys));
  for (const name of prefixes.flatMap((each) => nameOf(each) ?? [])) {
    await yieldIfDue(context.store);
    const status = await orRefusal('permissionDenied', readStatus(name));
    if (status === 'permissionDenied') isRestricted = true;
    else if (status !== null) statuses.push(status);
  }
  const path = `${kind}s`;
  const links = pager(
    after === '' ? null : url(path, { prefix }),
    next && url(path, { prefix, after: toCursor(next) }),
  );
  return {
    statuses,
    ifEmpty: `No ${plural}${prefix === '' ? '' : ' with this prefix'}${isRestricted ? ' that your roles may read' : ''}${after === '' && next === null ? '' : ' on this page'}.`,
    pager: html`${isRestricted && note(`Only the ${plural} that your roles may read are shown.`)}${links}`,
  };
}

export function toCursor(key: string): string {
  return Buffer.from(key.slice(0, URL_KEY_BYTES_MAX), 'latin1').toString('base64url');
}

export function fromCursor(cursor: string): string {
  return Buffer.from(cursor, 'base64url').toString('latin1');
}
