/** Deletes a key after a confirmation, if the key has not changed since it was shown. */

import { type Content, html } from '../../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../../api/console.ts';
import { subjectOf } from '../actions.ts';
import type { PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { alert, link, url } from '../html.ts';
import { keyParameters, requireKey } from '../key-links.ts';
import { writeKey } from '../key-write.ts';
import { noticeParameters } from '../notices.ts';
import { inline, valueBlock } from '../text.ts';
import { describeIndexes, readTarget, shownRevision } from '../write-forms.ts';

const VALUE_BYTES_SHOWN = 8 << 10;

export async function deletePage(context: PageContext): Promise<View> {
  const key = await requireKey(context);
  const target = await readTarget(context, key);
  if ('refusal' in target) return view(key, target.status, html`<p class="empty">${target.refusal}</p>`);
  const { kv, indexes } = target;
  const own = keyParameters('key', key);
  const main = html`<p class="warning"><b>This deletes the key.</b> Its value stays in its history only until the next compaction.</p>
${describeIndexes(context, indexes, kv)}
${valueBlock(kv.value, VALUE_BYTES_SHOWN)}
<form class="edit" method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: 'delete', ...own, revision: kv.modRevision })}"><p><button class="wrong">Delete the key</button> ${link(url('key', own), 'Cancel')}</p></form>`;
  return view(key, 200, main);
}

/**
 * Deletes the key, and resolves with the URL to redirect to. If the key has changed, shows the confirmation page again.
 */
export async function deleteKey(context: PageContext): Promise<string | View> {
  const revision = shownRevision(context);
  const key = await requireKey(context);
  const outcome = await writeKey(context, key, null, revision);
  if (outcome.type === 'written') {
    const notice = noticeParameters(outcome.isChecked ? 'deleted' : 'deleted-unchecked', subjectOf(context.query));
    const own = keyParameters('key', key);
    // A long key's URL uses a digest, which cannot be resolved after the delete, so redirect to the list of keys.
    return own['digest'] === undefined ? url('key', { ...own, ...notice }) : url('keys', notice);
  }
  if (outcome.current === null) return view(key, 404, alert('This key no longer exists.'));
  const { main } = await deletePage(context);
  return view(key, 409, [alert('Not deleted: the key has changed since it was shown.'), main]);
}

function view(key: Uint8Array, status: number, main: Content): View {
  return { title: 'Delete key', header: html`<h1>Delete ${inline(key)}</h1>`, main, status, isLive: false };
}
