/** Lists leases, shows one lease with its keys, and revokes it. */

import { hash } from 'node:crypto';
import { formatDuration } from '../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../../api/console.ts';
import { LeaseRevokeRequest } from '../../api/lease_pb.ts';
import { isWaiter } from '../../api/lock-keys.ts';
import { leaseDigits } from '../../machine/lease/leases.ts';
import { figures, note } from '../../pages/elements.ts';
import { subjectOf } from '../actions.ts';
import { isInNamespace, mayWrite, orRefusal, type PageContext, requiredParameter } from '../context.ts';
import type { View } from '../frame.ts';
import { waiterReader } from '../holders.ts';
import { alert, link, pager, table, url } from '../html.ts';
import { keyLink, leaseLink } from '../key-links.ts';
import { keySpan } from '../key-scan.ts';
import { type ShownLease as Lease, parseLeaseId, readLeasePage, readShownLease } from '../lease-reads.ts';
import { noticeParameters } from '../notices.ts';
import { searchOn } from '../search-on.ts';

const LEASES_PER_PAGE = 50;
const KEYS_IN_LIST = 3;
const KEYS_OF_LEASE = 200;
const SHARED = 'This lease may have keys outside this namespace, so it cannot be revoked here.';
const DEADLINE = 'This is the deadline of keys with a TTL. It cannot be revoked: delete the keys instead.';

export function leasesHeader({ query }: PageContext): Html {
  return html`<h1>Leases</h1>
<form role="search" action="lease"><input name="id" aria-label="Lease id" placeholder="Lease id, in hexadecimal" value="${query.get('id') ?? ''}" required> <button>Show</button></form>`;
}

export async function leasesPage(context: PageContext): Promise<View> {
  const { leases, total, next } = await searchOn(
    context,
    (from) => readLeasePage(from, LEASES_PER_PAGE, KEYS_IN_LIST),
    (page) => page.leases.length > 0,
  );
  const rows = leases.map(({ id, ttlSeconds, grantedTtlSeconds, keys }): Content[] => [
    leaseLink(id),
    formatDuration(1_000 * ttlSeconds, 0),
    formatDuration(1_000 * grantedTtlSeconds, 0),
    [
      keys.length === 0 && html`<span class="quiet">none</span>`,
      keys.slice(0, KEYS_IN_LIST).map((key) => html`<div>${keyLink(key)}</div>`),
      keys.length > KEYS_IN_LIST && link(url('lease', { id: leaseDigits(id) }), 'more…'),
    ],
  ]);
  const summary = [
    total !== null && html`${total} ${total === 1 ? 'lease' : 'leases'}. `,
    isInNamespace(context) &&
      `Only leases with a key in this namespace${context.readable === null ? '' : ' that your roles may read'} are shown.`,
  ];
  let ifEmpty = context.query.has('after') ? 'No more leases.' : 'No leases.';
  if (next !== null) ifEmpty = 'The search for leases has not finished.';
  const main = html`${note(summary)}
${table(['Lease', 'Expires in', 'TTL', 'Keys'], rows, ifEmpty)}
${pager(context.query.has('after') ? 'leases' : null, next && url('leases', next))}`;
  return { title: 'Leases', header: leasesHeader(context), main };
}

export async function leasePage(context: PageContext): Promise<View> {
  const lease = await readRequested(context);
  if (lease.ttlSeconds < 0) return goneView(context, lease);
  const revoke =
    mayRevoke(context, lease) && note(link(url('revoke', { id: leaseDigits(lease.id) }), 'Revoke this lease…'));
  const [title, whyNot] = [lease.isDeadline ? 'Deadline' : 'Lease', whyIrrevocable(lease)];
  return {
    title,
    header: heading(title, lease),
    main: [await describeLease(context, lease), revoke, context.allowWrites && whyNot !== null && note(whyNot)],
  };
}

/**
 * Renders the confirmation page for a revocation. It does not refresh itself, so the keys that the user confirms stay
 * as they were shown.
 */
export async function revokePage(context: PageContext): Promise<View> {
  const lease = await readRequested(context);
  return lease.ttlSeconds < 0 ? goneView(context, lease) : confirmation(context, lease);
}

/**
 * Revokes the lease, and resolves with the URL of the lease list. If the lease's keys have changed, shows the
 * confirmation page again.
 */
export async function revokeLease(context: PageContext): Promise<string | View> {
  const confirmed = requiredParameter(context.query, 'keys');
  const lease = await readRequested(context);
  if (lease.ttlSeconds < 0) return goneView(context, lease);
  if (whyIrrevocable(lease) !== null) return confirmation(context, lease);
  if (confirmed !== digestOfKeys(lease)) {
    const view = await confirmation(context, lease);
    const changed = alert('Not revoked: the keys of this lease have changed since they were shown.');
    return { ...view, status: view.status ?? 409, main: [changed, view.main] };
  }
  const revoked = await orRefusal('leaseNotFound', context.store.queryLeases(LeaseRevokeRequest.of({ id: lease.id })));
  return revoked === 'leaseNotFound'
    ? goneView(context, lease)
    : url('leases', noticeParameters('revoked', subjectOf(context.query)));
}

async function confirmation(context: PageContext, lease: Lease): Promise<View> {
  const frame = { title: 'Revoke lease', header: heading('Revoke lease', lease), isLive: false };
  if (!mayRevoke(context, lease)) {
    const forbidden = whyIrrevocable(lease) ?? 'Your roles do not allow deleting all keys of this lease.';
    const why = context.allowWrites ? forbidden : 'This console is read-only.';
    return { ...frame, status: 403, main: html`<p class="empty">${why}</p>` };
  }
  const id = leaseDigits(lease.id);
  const { length } = lease.keys;
  const deleted =
    length === 1
      ? 'the key below'
      : `${length > KEYS_OF_LEASE ? `more than ${KEYS_OF_LEASE}` : `the ${length}`} keys${length > KEYS_OF_LEASE ? '' : ' below'}`;
  const main = html`<p class="warning"><b>Revoking this lease deletes ${length === 0 ? 'no keys' : deleted}, and cannot be undone.</b>
Its locks and jobs pass to other processes, although their holder may still be running. Keys that were written with a TTL may share a lease.</p>
${await describeLease(context, lease)}
<form class="edit" method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: 'revoke', id, keys: digestOfKeys(lease) })}"><p><button class="wrong">Revoke the lease</button> ${link(url('lease', { id }), 'Cancel')}</p></form>`;
  return { ...frame, main };
}

function readRequested(context: PageContext): Promise<Lease> {
  return readShownLease(context, parseLeaseId(requiredParameter(context.query, 'id').trim()), KEYS_OF_LEASE);
}

function whyIrrevocable({ isDeadline, mayBeShared }: Lease): string | null {
  if (isDeadline) return DEADLINE;
  return mayBeShared ? SHARED : null;
}

function mayRevoke(viewer: PageContext, lease: Lease): boolean {
  return (
    viewer.allowWrites && whyIrrevocable(lease) === null && lease.keys.every((key) => mayWrite(viewer, keySpan(key)))
  );
}

/**
 * Returns a digest of a lease's keys. For a lease with many keys the store returns an arbitrary subset, so the digest
 * is just "many".
 */
function digestOfKeys({ keys }: Lease): string {
  if (keys.length > KEYS_OF_LEASE) return 'many';
  const digests = keys.map((key) => hash('sha256', key)).sort();
  return hash('sha256', digests.join(), 'base64url');
}

function heading(title: string, { id }: Lease): Html {
  return html`<h1>${title} <span class="data">${leaseDigits(id)}</span></h1>`;
}

function goneView(context: PageContext, lease: Lease): View {
  const why = isInNamespace(context)
    ? 'has no keys in this namespace, or has ended'
    : 'has expired, was revoked, or was never granted';
  const main = html`<p class="empty">This lease ${why}.</p>`;
  return { title: 'Lease', header: heading('Lease', lease), main, status: 404 };
}

async function describeLease(
  { store }: PageContext,
  { id, ttlSeconds, grantedTtlSeconds, keys, isDeadline }: Lease,
): Promise<Html> {
  const hasMore = keys.length > KEYS_OF_LEASE;
  const rows = keys.slice(0, KEYS_OF_LEASE).map((key) => [keyLink(key)]);
  const key = keys.find((each) => isWaiter({ key: each, lease: id }));
  const waiter = key && (await waiterReader(store)({ key, lease: id }));
  return html`${figures({
    process: waiter?.holder ? waiter.process : null,
    'expires in': formatDuration(1_000 * ttlSeconds, 0),
    TTL: isDeadline ? null : formatDuration(1_000 * grantedTtlSeconds, 0),
    keys: hasMore ? `more than ${KEYS_OF_LEASE}` : keys.length,
  })}
${table(['Key'], rows, 'No keys are attached to this lease.')}
${hasMore && note(`Only ${KEYS_OF_LEASE} of the keys are shown.`)}`;
}
