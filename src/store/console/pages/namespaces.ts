/** Lets the viewer enter a namespace. The store keeps no list of them, so the viewer types the prefix. */
import { type Html, html } from '../../../kernel/html/template.ts';
import { CONSOLE_NAMESPACES } from '../../api/console.ts';
import { isInNamespace, type PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { link } from '../html.ts';
import { resolveTyped } from '../key-scan.ts';
import { enterUrl } from '../namespace-paths.ts';

export function namespacesHeader({ query }: PageContext): Html {
  return html`<h1>Namespaces</h1>
<form role="search" action="${CONSOLE_NAMESPACES}"><input name="prefix" aria-label="Namespace" placeholder="Prefix, such as tenants/acme/" value="${query.get('prefix') ?? ''}" required> <button>Enter</button></form>`;
}

/** Resolves with the URL of the namespace, if the form has been submitted. */
export async function namespacesPage(context: PageContext): Promise<View | string> {
  const prefix = context.query.get('prefix');
  if (prefix !== null) return enterUrl(context, await resolveTyped(context, prefix));
  const main = html`<p class="empty">A namespace is a key prefix that ends in <code>/</code>, with its own keys, queues, crons and locks.
${isInNamespace(context) && 'The prefix that you enter is nested in the current namespace.'}
You can also find one among the ${link('keys', 'keys')}.</p>`;
  return { title: 'Namespaces', header: namespacesHeader(context), main };
}
