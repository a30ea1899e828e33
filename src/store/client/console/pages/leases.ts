/** Lists leases, and shows one lease with its keys. */

import { formatDuration } from '../../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../../kernel/html/template.ts';
import { leaseDigits } from '../../../machine/lease/leases.ts';
import { figures, note } from '../../../pages/elements.ts';
import { type PageContext, requiredParameter } from '../context.ts';
import type { View } from '../frame.ts';
import { link, pager, table, url } from '../html.ts';
import { keyLink, leaseLink } from '../key-links.ts';
import { parseLeaseId, readLease, readLeasePage } from '../lease-reads.ts';

const LEASES_PER_PAGE = 50;
const KEYS_IN_LIST = 3;
const KEYS_OF_LEASE = 200;

export function leasesHeader(): Html {
  return html`<h1>Leases</h1>
<form role="search" action="lease"><input name="id" aria-label="Lease id" placeholder="Lease id, in hexadecimal" required> <button>Show</button></form>`;
}

export async function leasesPage(context: PageContext): Promise<View> {
  const { leases, total, last } = await readLeasePage(context, LEASES_PER_PAGE, KEYS_IN_LIST);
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
  const main = html`${note(html`${total} ${total === 1 ? 'lease' : 'leases'}.`)}
${table(['Lease', 'Expires in', 'TTL', 'Keys'], rows, 'No leases.')}
${pager(context.query.has('after') ? 'leases' : null, last === null ? null : url('leases', { after: leaseDigits(last) }))}`;
  return { title: 'Leases', header: leasesHeader(), main };
}

export async function leasePage({ store, query }: PageContext): Promise<View> {
  const id = parseLeaseId(requiredParameter(query, 'id').trim());
  const { ttlSeconds, grantedTtlSeconds, keys } = await readLease(store, id, KEYS_OF_LEASE);
  const frame = { title: 'Lease', header: html`<h1>Lease <span class="data">${leaseDigits(id)}</span></h1>` };
  if (ttlSeconds < 0) {
    const main = html`<p class="empty">This lease has expired, was revoked, or was never granted.</p>`;
    return { ...frame, main, status: 404 };
  }
  const hasMore = keys.length > KEYS_OF_LEASE;
  const rows = keys.slice(0, KEYS_OF_LEASE).map((key) => [keyLink(key)]);
  const main = html`${figures({
    'expires in': formatDuration(1_000 * ttlSeconds, 0),
    TTL: formatDuration(1_000 * grantedTtlSeconds, 0),
    keys: hasMore ? `more than ${KEYS_OF_LEASE}` : keys.length,
  })}
${table(['Key'], rows, 'No keys are attached to this lease.')}
${hasMore && note(`Only ${KEYS_OF_LEASE} of the keys are shown.`)}`;
  return { ...frame, main };
}
