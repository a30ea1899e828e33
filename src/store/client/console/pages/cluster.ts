/** The cluster page of a mounted console, from `store.status()`. A member serves the same page with its monitor's data. */
import { html } from '../../../../kernel/html/template.ts';
import { renderCluster } from '../../../pages/cluster.ts';
import { note } from '../../../pages/elements.ts';
import type { PageContext } from '../context.ts';
import type { View } from '../frame.ts';
import { findProblems } from '../problems.ts';
import { inline } from '../text.ts';

export async function clusterPage(context: PageContext): Promise<View> {
  const { store } = context;
  const before = await store.status();
  const data = await findProblems(context, before);
  // A check fails when the quorum has just been lost, which the earlier status does not show yet.
  const status = data.unchecked.length === 0 ? before : await store.status();
  const { content } = renderCluster({ status, data, nowMs: store.clock.date().getTime() });
  const main = html`${content}
${status.members.length > 1 && note(html`Reported by ${inline(status.name)}. For the versions and certificates of all members, open a member's own page or run coterie status.`)}`;
  return { title: 'Cluster', header: null, main };
}
