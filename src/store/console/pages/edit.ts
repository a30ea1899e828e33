/**
 * Edits a key's value, if the key has not changed since it was shown. The page does not refresh itself, so the typed
 * text is not lost.
 */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../../api/console.ts';
import { note } from '../../pages/elements.ts';
import { subjectOf } from '../actions.ts';
import { type PageContext, requiredParameter } from '../context.ts';
import { renderDiff } from '../diff.ts';
import { fromEditable, parseStyle, toEditable } from '../editable.ts';
import type { View } from '../frame.ts';
import { alert, link, type Parameters, pick, url } from '../html.ts';
import { keyParameters, requireKey } from '../key-links.ts';
import { writeKey } from '../key-write.ts';
import { type NoticeName, noticeParameters } from '../notices.ts';
import { inline } from '../text.ts';
import { describeIndexes, readTarget, shownRevision } from '../write-forms.ts';

const HINTS: Readonly<Record<string, string>> = {
  crlf: ' Line breaks are saved as CRLF.',
  escaped:
    ' It is not plain text, so it is written with escapes such as \\xff, \\r and \\u202e, and with \\\\ for a backslash.',
};

const NO_SCHEMA =
  "The console has no schema. It checks only that the value is JSON and fits the indexes, so your application's schema may still reject it.";

export async function editPage(context: PageContext): Promise<View> {
  const key = await requireKey(context);
  const target = await readTarget(context, key);
  if ('refusal' in target) return view(key, target.status, html`<p class="empty">${target.refusal}</p>`);
  const { kv, indexes } = target;
  const editable = toEditable(kv.value);
  if (editable === null) return view(key, 400, html`<p class="empty">This value is too large to edit here.</p>`);
  return view(key, 200, [
    describeIndexes(context, indexes, kv),
    indexes.collections.length > 0 && note(NO_SCHEMA),
    kv.lease !== 0n && note('The key keeps its lease, and expires with it.'),
    editForm({ ...keyParameters('key', key), revision: kv.modRevision, style: editable.style }, editable.text),
  ]);
}

/**
 * Saves the value, and resolves with the URL of the key's page. After a conflict, resolves with a page that keeps the
 * user's text.
 */
export async function saveKey(context: PageContext, text: string): Promise<string | View> {
  const { query } = context;
  const value = fromEditable(text, parseStyle(requiredParameter(query, 'style')));
  const key = await requireKey(context);
  const keyUrl = (notice: NoticeName): string =>
    url('key', { ...keyParameters('key', key), ...noticeParameters(notice, subjectOf(query)) });
  const outcome = await writeKey(context, key, value, shownRevision(context));
  if (outcome.type === 'written') return keyUrl(outcome.isChecked ? 'saved' : 'saved-unchecked');
  const { current } = outcome;
  const target = pick(query, 'key', 'digest', 'style');
  if (current === null)
    return view(key, 409, [
      alert('Not saved: the key was deleted after it was shown. Your text is below.'),
      editForm(target, text, null),
    ]);
  // The conflicting change may be this same form's, if it was submitted twice.
  if (Buffer.compare(current.value, value) === 0) return keyUrl('already-saved');
  return view(key, 409, [
    alert('Not saved: the key has changed since it was shown. Your text is below.'),
    html`<h2>What your text would change in the current value</h2>${renderDiff(current.value, value)}`,
    editForm({ ...target, revision: current.modRevision }, text, 'Replace the current value'),
  ]);
}

function view(key: Uint8Array, status: number, main: Content): View {
  return { title: 'Edit key', header: html`<h1>Edit ${inline(key)}</h1>`, main, status, isLive: false };
}

/**
 * Renders the edit form.
 * @param target  the key, the revision that the text replaces, and the text's style
 * @param label  the button's label, or null for no button, so that the text can only be copied
 */
export function editForm(target: Parameters, text: string, label: string | null = 'Save'): Html {
  const { key, digest, revision, style = '' } = target;
  // The parser drops a newline that directly follows <textarea>.
  return html`<form class="edit" method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: 'save', ...target })}">
<textarea class="data" name="value" aria-label="Value" rows="16" spellcheck="false" autocapitalize="off">\n${text}</textarea>
${revision !== undefined && note(`The value is saved only if the key is still at revision ${revision}.${HINTS[style] ?? ''}`)}
<p>${label !== null && html`<button>${label}</button>`} ${link(url('key', { key, digest }), 'Cancel')}</p></form>`;
}
