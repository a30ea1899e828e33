import { type Html, html } from '../../../kernel/html/template.ts';
import { formatBytes } from '../../../kernel/size.ts';
import type { GroupView, Overview } from '../../sharding/placement/messages.ts';
import {
  describeBusyShards,
  describeChanges,
  describeContents,
  groupsInOrder,
  LEGEND,
  replicaColumns,
  SIGNS,
} from '../describe-shards.ts';

const ROWS_MAX = 100;

export const SHARDS_STYLE = `
.shards { overflow-x: auto; }
.shards table { width: 100%; border-collapse: collapse; white-space: nowrap; }
.shards th { color: var(--quiet); font-size: 13px; font-weight: 400; }
.shards :is(td, th) { padding: 6px 8px; border-bottom: 1px solid var(--line); text-align: left; }
.shards .bar { width: 18%; background: linear-gradient(var(--blue) 0 0) no-repeat 8px 90% / calc(var(--share) * (100% - 16px)) 3px; }
.legend { white-space: pre-wrap; }
`;

/**
 * Renders the table of shards.
 * @param showsKeys  false while authentication is enabled: every user can open the page, and range bounds reveal other
 *   users' keys
 */
export function shardsSection(overview: Overview, showsKeys: boolean): Html {
  const groups = groupsInOrder(overview);
  const { headers, cellsFor } = replicaColumns(overview);
  const bar = (group: GroupView, of: 'bytes' | 'load', text: string) =>
    html`<td class="bar" style="--share: ${(group[of] / Math.max(1, ...groups.map((other) => other[of]))).toFixed(3)}">${text}`;
  const rows = groups.slice(0, ROWS_MAX).map((group) => {
    const contents =
      showsKeys || group.shard?.partition !== null ? describeContents(group, overview) : 'key range (hidden)';
    const signs = cellsFor(group).map((cell) =>
      cell.includes(SIGNS.unreachable) || cell.includes(SIGNS.quarantined)
        ? html`<td class="wrong">${cell}`
        : html`<td>${cell}`,
    );
    return html`<tr><td>${String(group.group)}<td>${contents}${signs}<td>${group.keys}
${bar(group, 'bytes', formatBytes(group.bytes))}${bar(group, 'load', `${Math.round(group.load)}/s`)}\n`;
  });
  const more = groups.length > ROWS_MAX && html`. <code>coterie shards</code> shows all ${groups.length} groups.`;
  const head = ['group', 'contents', ...headers, 'keys', 'size', 'load'].map((name) => html`<th>${name}`);
  return html`<h2>Shards</h2>
<div class="shards"><table><tr>${head}${rows}</table></div>
<p class="quiet legend">${LEGEND}${more}</p>
<ul>${overview.obstacles.map((one) => html`<li class="wrong">${one}</li>`)}
${[...describeChanges(overview), ...describeBusyShards(overview)].map((one) => html`<li>${one}</li>`)}</ul>`;
}
