/** Edits a key's value, if the key has not changed since it was shown. The page is not live, so the text stays. */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../../api/console.ts';
import { note } from '../../pages/elements.ts';
import { type PageContext, requiredParameter } from '../context.ts';
import { renderDiff } from '../diff.ts';
import { fromEditable, parseStyle, type TextStyle, toEditable } from '../editable.ts';
import { type Form, valueIn } from '../form.ts';
import type { View } from '../frame.ts';
import { link, url } from '../html.ts';
import { keyParameters, requireKey } from '../key-links.ts';
import { writeKey } from '../key-write.ts';
import { inline, unescapeBytes } from '../text.ts';
import { describeFailure, describeIndexes, readTarget, shownRevision } from '../write-forms.ts';

interface Draft {
  readonly text: string;
  readonly style: TextStyle;
  /** The key's revision that the text replaces. */
  readonly revision: number;
}

const HINTS: Readonly<Record<TextStyle, string>> = {
  lf: '',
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
    form(context, { ...editable, revision: kv.modRevision }, 'Save'),
  ]);
}

/** Resolves with the URL of the key's page, or with a page that still has the user's text. */
export async function saveKey(context: PageContext, posted: Form): Promise<string | View> {
  const { query } = context;
  const style = parseStyle(requiredParameter(query, 'style'));
  const draft = { text: valueIn(posted), style, revision: shownRevision(context) };
  const named = unescapeBytes(requiredParameter(query, 'key'));
  const again = (status: number, why: Content, rest: Content): View =>
    view(named, status, html`<p class="warning" role="alert">${why}</p>${rest}`);
  try {
    const key = await requireKey(context);
    const value = fromEditable(draft.text, style);
    const outcome = await writeKey(context, key, value, draft.revision);
    if (outcome.type === 'written')
      return url('key', { ...keyParameters('key', key), notice: outcome.isChecked ? 'saved' : 'saved-unchecked' });
    const { current } = outcome;
    if (current === null)
      return again(
        409,
        'Not saved: the key was deleted after it was shown. Your text is below.',
        form(context, draft, null),
      );
    return again(409, 'Not saved: the key has changed since it was shown. Your text is below.', [
      html`<h2>What your text would change in the current value</h2>${renderDiff(current.value, value)}`,
      form(context, { ...draft, revision: current.modRevision }, 'Replace the current value'),
    ]);
  } catch (error) {
    const { status, isRefused, why } = describeFailure(error);
    const outcome = isRefused ? 'Not saved' : 'The value may not have been saved';
    return again(status, `${outcome}: ${why}. Your text is below.`, form(context, draft, 'Save'));
  }
}

function view(key: Uint8Array, status: number, main: Content): View {
  return { title: 'Edit key', header: html`<h1>Edit ${inline(key)}</h1>`, main, status, isLive: false };
}

/** @param label  of the button, or null if the text can only be copied */
function form({ query }: PageContext, { text, style, revision }: Draft, label: string | null): Html {
  const own = { key: query.get('key') ?? '', digest: query.get('digest') ?? '' };
  // The parser drops a newline that directly follows <textarea>.
  return html`<form class="edit" method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: 'save', ...own, revision, style })}">
<textarea class="data" name="value" aria-label="Value" rows="16" spellcheck="false" autocapitalize="off">\n${text}</textarea>
${label !== null && note(`The value is saved only if the key is still at revision ${revision}.${HINTS[style]}`)}
<p>${label !== null && html`<button>${label}</button>`} ${link(url('key', own), 'Cancel')}</p></form>`;
}
