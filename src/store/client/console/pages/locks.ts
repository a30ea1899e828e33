/**
 * Shows locks, semaphores and elections, which share one key layout (see `lock-keys.ts`). They have no index and no
 * common prefix, so they are found through the leases that their keys are attached to.
 */

import { type Content, type Html, html } from '../../../../kernel/html/template.ts';
import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import { isWaiter, SLASH, waiterPrefix } from '../../../api/lock-keys.ts';
import { leaseDigits } from '../../../machine/lease/leases.ts';
import { note } from '../../../pages/elements.ts';
import { orRefusal, type PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { link, pager, table, url } from '../html.ts';
import { keyParameters, leaseLink, resolveStart, URL_KEY_BYTES_MAX } from '../key-links.ts';
import { type Scan, scanKeys } from '../key-scan.ts';
import { readLeasePage } from '../lease-reads.ts';
import { escapeBytes, inline, unescapeBytes } from '../text.ts';

const LEASES_PER_PAGE = 200;
/** An etcd client may take several locks with one lease. */
const KEYS_PER_LEASE = 32;
/** Keys below a lock's name that are examined for its row in the list, and for its own page. */
const KEYS_IN_LIST = 200;
const KEYS_OF_LOCK = 10_000;
const WAITERS_SHOWN = 100;
const LOCKS_PER_SCAN = 50;
const PREVIEW_BYTES = 100;
/** The keys of a queue's or cron's workers look like those of a lock. */
const WORKERS = /^(?:queue|cron)\/[^/]+\/workers$/;
const SEMAPHORES =
  'Elections and semaphores are locks too. In a semaphore with N permits, the first N clients are holders.';

export function locksHeader({ query }: PageContext): Html {
  return html`<h1>Locks</h1>
<form role="search" action="locks"><input name="name" aria-label="Lock name" placeholder="Lock name" value="${query.get('name') ?? ''}"> <button>Show</button></form>`;
}

export async function locksPage(context: PageContext): Promise<View> {
  const name = unescapeBytes(context.query.get('name') ?? '');
  const main = name.length === 0 ? await listLocks(context) : await describeLock(context, name);
  return { title: 'Locks', header: locksHeader(context), main };
}

async function listLocks(context: PageContext): Promise<Content> {
  const { waiterKeys, next } = context.readable === null ? await findInLeases(context) : await findInKeys(context);
  const names = new Set(waiterKeys.map((key) => toByteString(key.subarray(0, key.lastIndexOf(SLASH)))));
  const rows: Content[][] = [];
  for (const name of [...names]
    .filter((each) => !WORKERS.test(each))
    .sort()
    .map(fromByteString)) {
    const scan = await orRefusal('permissionDenied', readWaiters(context, name, KEYS_IN_LIST));
    if (scan === 'permissionDenied' || scan.found[0] === undefined) continue;
    const { found, last } = scan;
    const title =
      name.length > URL_KEY_BYTES_MAX ? inline(name) : link(url('locks', { name: escapeBytes(name) }), inline(name));
    // Keys are not in the order of arrival, so the holder is known only if all of them were read.
    rows.push(
      last === null
        ? [title, leaseLink(scan.found[0].lease), scan.found[0].createRevision, found.length - 1]
        : [title, null, null, html`at least ${found.length - 1}`],
    );
  }
  const ifEmpty = next === null && !context.query.has('after') ? 'No lock is held.' : 'No lock was found on this page.';
  return [
    table(['Lock', "Holder's lease", 'Fencing token', 'Waiters'], rows, ifEmpty),
    pager(context.query.has('after') ? 'locks' : null, next, 'Look for more locks'),
    note(SEMAPHORES),
  ];
}

interface FoundWaiters {
  readonly waiterKeys: readonly Uint8Array[];
  /** The URL at which the search continues. */
  readonly next: string | null;
}

async function findInLeases(context: PageContext): Promise<FoundWaiters> {
  const { leases, last } = await readLeasePage(context, LEASES_PER_PAGE, KEYS_PER_LEASE);
  return {
    waiterKeys: leases.flatMap(({ id, keys }) => keys.filter((key) => isWaiter({ key, lease: id }))),
    next: last === null ? null : url('locks', { after: leaseDigits(last) }),
  };
}

/** For a user who may read only some keys, and so may not list leases. */
async function findInKeys(context: PageContext): Promise<FoundWaiters> {
  const { found, last } = await scanKeys(context, {
    prefix: '',
    start: await resolveStart(context),
    foundMax: LOCKS_PER_SCAN,
    examinedMax: KEYS_OF_LOCK,
    matches: (kv) => isWaiter(kv),
  });
  return { waiterKeys: found.map(({ key }) => key), next: last && url('locks', keyParameters('after', last.key)) };
}

/** Returns the holder and the waiters, in the order of arrival. */
async function readWaiters(context: PageContext, name: Uint8Array, keysMax: number): Promise<Scan> {
  const prefix = waiterPrefix(name);
  // Reading only a part of the queue could show a waiter as the holder, so the store must allow the whole prefix.
  const scan = await scanKeys(
    { ...context, readable: null },
    { prefix: toByteString(prefix), foundMax: keysMax, matches: (kv) => isWaiter(kv, prefix.length) },
  );
  return { ...scan, found: scan.found.toSorted((a, b) => a.createRevision - b.createRevision) };
}

async function describeLock(context: PageContext, name: Uint8Array): Promise<Content> {
  const { found, last } = await readWaiters(context, name, KEYS_OF_LOCK);
  const holder = last === null && found[0] !== undefined ? await context.store.get(found[0].key) : null;
  const rows = found
    .slice(0, WAITERS_SHOWN)
    .map(({ key, lease, createRevision }, at): Content[] => [
      last === null && link(url('key', keyParameters('key', key)), at === 0 ? html`<b>holder</b>` : `waiter ${at}`),
      leaseLink(lease),
      createRevision,
      at === 0 && holder !== null && holder.value.length > 0 && inline(holder.value, PREVIEW_BYTES),
    ]);
  return [
    html`<h2>${inline(name)}</h2>`,
    last !== null && note(html`More than ${KEYS_OF_LOCK} keys are below this name, so the holder is not known.`),
    table(
      ['Position', 'Lease', 'Fencing token', 'Value'],
      rows,
      last === null ? 'This lock is free.' : 'No waiter was found.',
    ),
    found.length > WAITERS_SHOWN && note(html`${found.length - WAITERS_SHOWN} more waiters are not shown.`),
    note(SEMAPHORES),
  ];
}
