import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { meaningOf } from '../../../protocols/property-meanings.ts';
import type { PropertyMoment } from '../../runs/run.ts';
import type { Session } from '../debugger/session.ts';
import { prose } from '../prose.ts';

const KINDS = {
  always: 'Must be true at every step',
  eventually: 'Must become true in every fair run',
  sometimes: 'Must become true in at least one run',
} as const;

/** The protocol's properties at the current step: which hold, why others are violated, and which goals are reached. */
export function Properties({ session }: { readonly session: Session }): VNode {
  // Violations come first, because the list may be longer than its panel.
  const properties = session.moment.value.properties.toSorted(
    (a, b) => Number(b.reason !== null) - Number(a.reason !== null),
  );
  const { subject } = session.branch.value.trace.header;
  const { nodes } = session.timeline.value;
  return html`<section class="properties" aria-label="Properties">
    <ul>${properties.map(
      (each) => html`<li key=${each.name} title=${`${KINDS[each.kind]}: ${statusOf(each)}`} class=${classOf(each)}>
      <span class="mark" aria-hidden="true">${markOf(each)}</span>
      <span><b>${each.name}</b> <span class=${each.reason === null ? 'unseen' : 'quiet'}>${statusOf(each)}</span>
        <span class="meaning">${prose(meaningOf(subject, each.name), nodes)}</span>${prose(each.reason ?? '', nodes)}</span>
    </li>`,
    )}</ul>
  </section>`;
}

function classOf({ holds, reason }: PropertyMoment): string {
  if (reason !== null) return 'broken';
  return holds ? 'holds' : 'open';
}

function markOf({ holds, reason }: PropertyMoment): string {
  if (reason !== null) return '✕';
  return holds ? '✓' : '○';
}

function statusOf({ kind, holds, reason }: PropertyMoment): string {
  if (reason !== null) return 'violated';
  if (kind === 'always') return 'holds';
  return holds ? 'reached' : 'not reached yet';
}
