import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { drawMap } from '../../diagram/map.ts';
import type { Session } from '../debugger/session.ts';

/** The node map. Clicking a message delivers it, and clicking a node selects it. */
export function NodeMap({ session }: { readonly session: Session }): VNode {
  const at = session.at.value;
  const roles = session.roles.value.filter(({ from, to }) => from <= at && at < to);
  const words = new Map(roles.map(({ node, name }) => [node, name]));
  const drawn = drawMap({ timeline: session.timeline.value, at, roles: words });
  const press = (target: EventTarget | null): void => {
    if (!(target instanceof Element)) return;
    const message = target.closest('[data-message]')?.getAttribute('data-message');
    const node = target.closest('[data-node]')?.getAttribute('data-node');
    const choice = session.choices.value.find((each) => each.type === 'deliver' && String(each.message) === message);
    if (choice !== undefined) session.take(choice);
    else if (typeof node === 'string') session.node.value = node;
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    press(event.target);
  };
  return html`<div class="map" dangerouslySetInnerHTML=${{ __html: drawn }}
    onClick=${({ target }: MouseEvent) => press(target)}
    onKeyDown=${onKeyDown}></div>`;
}
