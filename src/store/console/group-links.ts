/** Renders the links and the search form for the page of a queue's job group. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { link, url } from './html.ts';
import { URL_KEY_BYTES_MAX } from './key-links.ts';
import { inline } from './text.ts';

/** Returns a link to a group's page. A name that is too long for a URL is shown without a link. */
export function groupLink(name: string, group: string): Content {
  const fits = Buffer.byteLength(group) <= URL_KEY_BYTES_MAX;
  return fits ? link(url('group', { name, group }), inline(group)) : inline(group);
}

export function groupSearch(name: string): Html {
  return html`<form role="search" action="group"><input type="hidden" name="name" value="${name}"><input name="group" aria-label="Group" placeholder="Group" required> <button>Show group</button></form>`;
}
