/**
 * Shows locks, semaphores and elections, which share one key layout (see `lock-keys.ts`). They have no index and no
 * common prefix, so they are found through the leases that their keys are attached to.
 */

import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { isWaiter, SLASH, waiterPrefix } from '../../api/lock-keys.ts';
import { note } from '../../pages/elements.ts';
import { CANDIDATES } from '../../recipes/lock/holder.ts';
import { isInNamespace, orRefusal, type PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { waiterReader } from '../holders.ts';
import { link, type Parameters, pager, table, url } from '../html.ts';
import { keyParameters, leaseLink, resolveStart, URL_KEY_BYTES_MAX } from '../key-links.ts';
import { resolveTyped, type Scan, scanKeys } from '../key-scan.ts';
import { readLeasePage } from '../lease-reads.ts';
import { searchOn } from '../search-on.ts';
import { escapeBytes, inline } from '../text.ts';

const LOCKS_PER_PAGE = 50;
const LEASES_PER_SCAN = 200;
/** Maximum number of keys examined per lease. An etcd client may take several locks with one lease. */
const KEYS_PER_LEASE = 32;
/** Maximum number of keys examined below a lock's name: for its row in the list, and for its own page. */
const KEYS_IN_LIST = 200;
const KEYS_OF_LOCK = 10_000;
const WAITERS_SHOWN = 100;
const LOCKS_PER_SCAN = 50;
const PREVIEW_BYTES = 100;
/**
 * Matches prefixes, in any namespace, whose keys look like a lock's but are not: the workers of queues and crons, and
 * the records of election candidates.
 */
const NOT_LOCKS = new RegExp(`(?:^|/)(?:(?:queue|cron)/[^/]+/workers|${CANDIDATES})$`);
const SEMAPHORES =
  'Elections and semaphores are locks too. Clients of etcd record neither their process nor the permits of a semaphore.';

export function locksHeader({ query }: PageContext): Html {
  return html`<h1>Locks</h1>
<form role="search" action="locks"><input name="name" aria-label="Lock name" placeholder="Lock name" value="${query.get('name') ?? ''}"> <button>Show</button></form>`;
}

export async function locksPage(context: PageContext): Promise<View> {
  const name = await resolveTyped(context, context.query.get('name') ?? '', (each) => toByteString(waiterPrefix(each)));
  const main = name.length === 0 ? await listLocks(context) : await describeLock(context, name);
  return { title: 'Locks', header: locksHeader(context), main };
}

async function listLocks(context: PageContext): Promise<Content> {
  const { names, next, isCut } = await findLocks(context);
  const readWaiter = waiterReader(context.store);
  const rows: Content[][] = [];
  let isRestricted = context.readable !== null;
  for (const text of [...names].sort()) {
    const name = fromByteString(text);
    const scan = await orRefusal('permissionDenied', readWaiters(context, name, KEYS_IN_LIST));
    if (scan === 'permissionDenied') {
      isRestricted = true;
      continue;
    }
    const { found, last } = scan;
    const [first] = found;
    const title =
      name.length > URL_KEY_BYTES_MAX ? inline(name) : link(url('locks', { name: escapeBytes(name) }), inline(name));
    // Keys are not in the order of arrival, so the holder is known only if all of them were read.
    if (last !== null)
      rows.push([title, null, null, html`at least ${Math.max(0, found.length - 1)}`, 'open the lock to see']);
    else if (first !== undefined) {
      const { holder, process } = await readWaiter(first);
      const holders = Math.min(found.length, holder?.permits ?? 1);
      const others = holders > 1 && html` <span class="quiet">and ${holders - 1} more</span>`;
      rows.push([title, leaseLink(first.lease), first.createRevision, found.length - holders, [process, others]]);
    }
  }
  const isWhole = next === null && !context.query.has('after') && !isCut;
  let ifEmpty = isWhole ? 'No lock is held.' : 'No lock was found on this page.';
  if (isRestricted && isWhole) ifEmpty = 'No lock was found among the keys that your roles may read.';
  if (next !== null) ifEmpty = 'The search for locks has not finished.';
  return [
    isRestricted && note('Only the locks that your roles may read are shown. Others may be held.'),
    isCut &&
      note(
        `Only ${KEYS_PER_LEASE} keys of each lease were examined, so locks may be missing. Enter a name to see its lock.`,
      ),
    table(['Lock', "Holder's lease", 'Fencing token', 'Waiters', 'Holder'], rows, ifEmpty),
    pager(context.query.has('after') ? 'locks' : null, next && url('locks', next), 'Look for more locks'),
    note(SEMAPHORES),
  ];
}

interface FoundWaiters {
  readonly waiterKeys: readonly Uint8Array[];
  /** The parameters with which the search continues. */
  readonly next: Parameters | null;
  /** Whether a lease has more keys than were examined. */
  readonly isCut: boolean;
}

/** Searches until it has a page of locks, has seen everything, or is out of time. The names are byte strings. */
async function findLocks(
  context: PageContext,
): Promise<Omit<FoundWaiters, 'waiterKeys'> & { readonly names: ReadonlySet<string> }> {
  const find = context.readable === null && !isInNamespace(context) ? findInLeases : findInKeys;
  const names = new Set<string>();
  let isCut = false;
  const step = async (from: PageContext): Promise<FoundWaiters> => {
    const found = await find(from);
    for (const key of found.waiterKeys) {
      const name = toByteString(key.subarray(0, key.lastIndexOf(SLASH)));
      if (!NOT_LOCKS.test(name)) names.add(name);
    }
    isCut ||= found.isCut;
    return found;
  };
  const { next } = await searchOn(context, step, () => names.size >= LOCKS_PER_PAGE);
  return { names, next, isCut };
}

async function findInLeases(context: PageContext): Promise<FoundWaiters> {
  const { leases, next } = await readLeasePage(context, LEASES_PER_SCAN, KEYS_PER_LEASE);
  return {
    waiterKeys: leases.flatMap(({ id, keys }) => keys.filter((key) => isWaiter({ key, lease: id }))),
    next,
    isCut: leases.some(({ keys }) => keys.length > KEYS_PER_LEASE),
  };
}

/**
 * Finds lock waiters by scanning keys. It is used in a namespace, and for a restricted user, who may not list leases.
 */
async function findInKeys(context: PageContext): Promise<FoundWaiters> {
  const { found, last } = await scanKeys(context, {
    prefix: '',
    start: await resolveStart(context),
    foundMax: LOCKS_PER_SCAN,
    examinedMax: KEYS_OF_LOCK,
    matches: (kv) => isWaiter(kv),
  });
  return {
    waiterKeys: found.map(({ key }) => key),
    next: last && keyParameters('after', last.key),
    isCut: false,
  };
}

/** Returns the holder and the waiters, in the order of arrival. */
async function readWaiters(context: PageContext, name: Uint8Array, keysMax: number): Promise<Scan> {
  const prefix = waiterPrefix(name);
  // Read the whole prefix regardless of the viewer's known permissions, and let the store reject it: a partial queue
  // could show a waiter as the holder.
  const scan = await scanKeys(
    { ...context, readable: null },
    { prefix: toByteString(prefix), foundMax: keysMax, matches: (kv) => isWaiter(kv, prefix.length) },
  );
  return { ...scan, found: scan.found.toSorted((a, b) => a.createRevision - b.createRevision) };
}

async function describeLock(context: PageContext, name: Uint8Array): Promise<Content> {
  const { found, last } = await readWaiters(context, name, KEYS_OF_LOCK);
  const readWaiter = waiterReader(context.store);
  const rows: Content[][] = [];
  let [permits, waiters] = [0, 0];
  for (const [at, kv] of found.slice(0, WAITERS_SHOWN).entries()) {
    const { holder, process, value } = await readWaiter(kv);
    // If a client has not recorded the number of permits, assume that of the clients before it.
    permits = holder?.permits ?? Math.max(1, permits);
    if (at >= permits) waiters += 1;
    rows.push([
      last === null &&
        link(url('key', keyParameters('key', kv.key)), at < permits ? html`<b>holder</b>` : `waiter ${waiters}`),
      leaseLink(kv.lease),
      process,
      kv.createRevision,
      value !== null && value.length > 0 && inline(value, PREVIEW_BYTES),
    ]);
  }
  return [
    html`<h2>${inline(name)}</h2>`,
    last !== null && note(html`More than ${KEYS_OF_LOCK} keys are below this name, so the holder is not known.`),
    table(
      ['Position', 'Lease', 'Process', 'Fencing token', 'Value'],
      rows,
      last === null ? 'This lock is free.' : 'No waiter was found.',
    ),
    found.length > WAITERS_SHOWN && note(html`${found.length - WAITERS_SHOWN} more waiters are not shown.`),
    note(SEMAPHORES),
  ];
}
