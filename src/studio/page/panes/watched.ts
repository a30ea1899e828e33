import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { print } from '../../../kernel/data/print.ts';
import { ABSENT, partAt } from '../../views/state-parts.ts';
import { type Field, nameOf, type Session } from '../debugger/session.ts';
import { icon } from '../graphics/signs.ts';

/** The values of the watched fields at the current step. */
export function WatchedFields({ session }: { readonly session: Session }): VNode | null {
  const watched = session.watched.value;
  if (watched.length === 0) return null;
  return html`<section class="watched" aria-label="Watched fields"><ul>${watched.map((each) => {
    const value = partNow(session, each);
    const name = nameOf(each);
    return html`<li key=${name}><span>${name}</span><code>${value === ABSENT ? '–' : print(value)}</code>
      <button type="button" class="icon" aria-label=${`Stop watching ${name}`} onClick=${() => session.watch(each)}>${icon('crash')}</button></li>`;
  })}</ul></section>`;
}

function partNow(session: Session, { node, process, path }: Field): unknown {
  const { nodes } = session.moment.value;
  const found = nodes.find((each) => each.node === node)?.processes.find(({ name }) => name === process);
  return found === undefined ? ABSENT : partAt(found.state, path);
}
