/** The first page of a mounted console, from `store.status()`. A member serves the same page with its monitor's data. */
import { html } from '../../../kernel/html/template.ts';
import { renderCluster } from '../../pages/cluster.ts';
import { note } from '../../pages/elements.ts';
import { renderOverview } from '../../pages/overview.ts';
import type { DataProblems } from '../../pages/problems.ts';
import { isInNamespace, type PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { link } from '../html.ts';
import { findProblems } from '../problems.ts';
import { inline } from '../text.ts';

export async function clusterPage(context: PageContext): Promise<View> {
  const { store } = context;
  const before = await store.status();
  const data = await findProblems(context, before);
  if (isInNamespace(context)) return namespaceOverview(data);
  // Fetch the status again if a check failed: the quorum may just have been lost, which the earlier status does not
  // show.
  const status = data.unchecked.length === 0 ? before : await store.status();
  const shown = { status, data, nowMs: store.clock.date().getTime() };
  if (context.isStandalone) return { title: 'Overview', header: null, main: renderOverview(shown).content };
  const main = html`${renderCluster(shown).content}
${status.members.length > 1 && note(html`Reported by ${inline(status.name)}. For the versions and certificates of all members, open a member's own page or run coterie status.`)}`;
  return { title: 'Cluster', header: null, main };
}

/** Renders a namespace's overview. It replaces the cluster page, whose members and totals belong to the whole store. */
function namespaceOverview({ found, unchecked }: DataProblems): View {
  const calm =
    unchecked.length === 0
      ? html`<h1><span class="right">✓</span> No queue or cron needs attention</h1>`
      : html`<h1>Not everything was checked</h1>`;
  const trouble = html`<h1 class="wrong">✕ Queues or crons need attention</h1>
<ul class="problems">${found.map((problem) => html`<li class="warning">${problem}</li>\n`)}</ul>`;
  const main = html`${found.length === 0 ? calm : trouble}
${unchecked.map((what) => html`<p class="warning unchecked">${what}</p>`)}
${note(html`These pages show only the ${link('keys', 'keys')} of this namespace, and its ${link('queues', 'queues')}, crons, locks and leases.`)}`;
  return { title: 'Overview', header: null, main };
}
